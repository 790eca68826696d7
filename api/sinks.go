package api

import "errors"

// ErrUnknownSink indicates that no sink has the given name.
var ErrUnknownSink = errors.New("unknown sink")

// ErrSinkState indicates that a sink's state does not allow an operation. The text of an error that wraps
// it is shown to the operator. It occurs when rewinding to records that are no longer in the log, when
// forgetting a sink that is still configured, and for any other operation on a sink that is no longer
// configured.
var ErrSinkState = errors.New("sink cannot do this now")
