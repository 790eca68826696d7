package clicklog

import (
	"errors"
	"fmt"
	"io"
)

// A scanner reads the frames of a segment in order, skipping damaged data until it finds the next
// valid frame. Its memory use is limited to one buffer.
type scanner struct {
	src   *segmentFile
	pos   int64 // expected position of the next frame
	limit int64 // position at which scanning stops

	// next is the expected offset of the next frame. A frame with a higher offset is accepted only
	// if the skipped bytes could have held the records in between. A frame with any other offset is
	// ignored, even if its checksum is valid.
	next       uint64
	unanchored bool // the scan starts mid-segment, so the first offset may be far above next

	pinned bool // buf must not be refilled, because its frames are still in use

	start int64 // start of the last frame returned
	end   int64 // end of the last frame returned

	buf    []byte
	window []byte // the part of buf that holds segment data
	at     int64  // position of window[0] in the segment
}

const (
	scanBufferSize = 256 << 10

	// resyncStep is the alignment of frames, and thus the step size when searching for one.
	resyncStep = 8
)

func newScanner(src *segmentFile, pos, limit int64, next uint64) *scanner {
	return &scanner{src: src, pos: pos, limit: limit, end: pos, next: next}
}

// errBufferPinned means that the next frame is not buffered and the buffer can't be refilled.
var errBufferPinned = errors.New("the buffer is held")

// frame returns the next valid frame, or io.EOF if there are no more frames before the limit. The
// payload aliases the buffer, so a later call may overwrite it unless s.pinned is set. After
// errBufferPinned, the caller may clear s.pinned and call frame again.
func (s *scanner) frame() (frame, error) {
	for s.pos+frameHeader <= s.limit {
		f, size, err := parseFrame(s.buffered(), s.src.seed)
		if err == errShortFrame && s.needsMoreData() {
			if s.pinned {
				return frame{}, errBufferPinned
			}
			if err := s.fill(); err != nil {
				return frame{}, err
			}
			f, size, err = parseFrame(s.buffered(), s.src.seed)
		}
		if err == nil && s.plausible(f.offset) {
			s.start, s.end = s.pos, s.pos+int64(size)
			s.pos = s.end
			s.next = f.offset + 1
			s.unanchored = false
			return f, nil
		}
		s.pos += resyncStep
	}
	return frame{}, io.EOF
}

// needsMoreData reports whether the frame at s.pos may continue beyond the window. In a packed
// segment, frames never span blocks.
func (s *scanner) needsMoreData() bool {
	end := s.at + int64(len(s.window))
	return end < s.limit && (s.pos >= end || !s.src.packed)
}

// plausible reports whether a frame at s.pos can have the given offset.
func (s *scanner) plausible(offset uint64) bool {
	if offset < s.next {
		return false
	}
	maxSkipped := uint64(s.pos-s.end) / frameHeader
	if s.unanchored {
		maxSkipped = uint64(s.pos) / frameHeader
	}
	return offset-s.next <= maxSkipped
}

// unread pushes back the last frame returned, which must have the given offset.
func (s *scanner) unread(offset uint64) {
	s.pos = s.start
	s.end = s.start
	s.next = offset
}

// lastFrameBytes returns the encoding of the last frame returned, including padding.
func (s *scanner) lastFrameBytes() []byte { return s.window[s.start-s.at : s.end-s.at] }

// buffered returns the buffered data starting at s.pos.
func (s *scanner) buffered() []byte {
	if s.pos < s.at || s.pos > s.at+int64(len(s.window)) {
		return nil
	}
	return s.window[s.pos-s.at:]
}

// fill refills the buffer starting at s.pos, or at the next readable position after it.
func (s *scanner) fill() error {
	if s.buf == nil {
		s.buf = make([]byte, min(scanBufferSize, max(maxFrame, s.limit-s.pos)))
	}
	window, at, err := s.src.read(s.buf[:min(int64(len(s.buf)), s.limit-s.pos)], s.pos)
	if errors.Is(err, io.EOF) {
		s.limit = min(s.limit, max(s.pos, at+int64(len(window)))) // the file may be shorter than expected
	} else if err != nil {
		return fmt.Errorf("read segment at byte %d: %w", s.pos, err)
	}
	if len(window) > len(s.buf) {
		s.buf = window[:cap(window)] // read grew the buffer to fit a block
	}
	s.pos = max(s.pos, at)
	s.at, s.window = at, window[:max(0, min(int64(len(window)), s.limit-at))]
	return nil
}

// A span is an inclusive range of offsets.
type span struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

func (p span) count() uint64 { return p.To - p.From + 1 }

// A scanSummary is the result of scanning a segment.
type scanSummary struct {
	first, last uint64 // offsets of the first and last frames, or 0 if there are none
	count       uint64
	clicks      uint64 // click count of the last frame
	end         int64  // position after the last frame
	holes       []hole
}

// A hole is a position in a segment at which records are missing.
type hole struct {
	at      int64
	missing span
}

// maxHoles limits the number of holes recorded for a badly damaged segment.
const maxHoles = 10_000

// walk reads the remaining frames and calls fn, if not nil, for each one. If upTo is not 0, it
// stops after the frame with that offset.
func (s *scanner) walk(upTo uint64, fn func(frame) error) (scanSummary, error) {
	found := scanSummary{end: s.pos}
	for {
		want := s.next
		f, err := s.frame()
		if errors.Is(err, io.EOF) || (err == nil && upTo != 0 && f.offset > upTo) {
			return found, nil
		}
		if err != nil {
			return found, err
		}
		if f.offset > want && len(found.holes) < maxHoles {
			found.holes = append(found.holes, hole{found.end, span{want, f.offset - 1}})
		}
		if found.count == 0 {
			found.first = f.offset
		}
		found.last = f.offset
		found.clicks = f.clicks
		found.end = s.end
		found.count++
		if fn != nil {
			if err := fn(f); err != nil {
				return found, err
			}
		}
	}
}
