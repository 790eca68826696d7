package collection

import (
	"bytes"
	"encoding/json"

	"turnout/raftstore/state/history"
)

// The history has these values in place of those of [Type.Private] fields.
const (
	hiddenValue  = `"(hidden)"`
	changedValue = `"(changed)"`
)

// fieldsOf returns the fields of an object that this package has encoded, or nil if object is empty.
func fieldsOf(object []byte) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal(object, &fields) // It fails only for an empty object.
	return fields
}

// hide returns object with placeholders for its private fields. They show which fields had another value in
// earlier. An object without private fields is returned as it is.
func (t *Type[T]) hide(object, earlier []byte) []byte {
	fields, old := fieldsOf(object), fieldsOf(earlier)
	for _, name := range t.Private {
		value := fields[name]
		if value == nil {
			continue
		}
		fields[name] = json.RawMessage(hiddenValue)
		if old[name] != nil && !bytes.Equal(old[name], value) {
			fields[name] = json.RawMessage(changedValue)
		}
		object = jsonOf(&fields)
	}
	return object
}

// withoutPrivate returns object without its private fields, and whether it had any.
func (t *Type[T]) withoutPrivate(object []byte) (rest []byte, found bool) {
	fields := fieldsOf(object)
	n := len(fields)
	for _, name := range t.Private {
		delete(fields, name)
	}
	if len(fields) == n {
		return object, false
	}
	return jsonOf(&fields), true
}

// editsPrivate reports whether o changes a private field of an existing object, and so can't be undone.
func (t *Type[T]) editsPrivate(o history.ObjectDiff) bool {
	_, had := t.withoutPrivate(o.Before)
	_, has := t.withoutPrivate(o.After)
	return len(o.Before) > 0 && len(o.After) > 0 && (had || has)
}
