package clicks

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"
)

func FuzzCopyLines(f *testing.F) {
	f.Add([]byte("a\nb\n"), true)
	f.Add([]byte("a\nb"), false)
	f.Add([]byte(""), false)
	f.Add(bytes.Repeat([]byte("0123456789abcde\n"), 10_000), false)
	f.Add(append(bytes.Repeat([]byte("x"), MaxLineSize-1), '\n'), false)
	f.Add(append(bytes.Repeat([]byte("x"), MaxLineSize), '\n'), true)
	f.Fuzz(func(t *testing.T, in []byte, slow bool) {
		var from io.Reader = bytes.NewReader(in)
		if slow {
			from = iotest.OneByteReader(from)
		}
		var out wholeLines
		err := copyLines(&out, from)
		longest := 0
		for line := range bytes.Lines(in) {
			longest = max(longest, len(line))
		}
		whole := len(in) == 0 || in[len(in)-1] == '\n'
		if ok := whole && longest <= MaxLineSize; ok != (err == nil) {
			t.Fatalf("got %v, longest line %d, whole %v", err, longest, whole)
		}
		if err == nil && !bytes.Equal(out.b, in) {
			t.Errorf("got %q, want %q", out.b, in)
		}
		if out.torn || !bytes.HasPrefix(in, out.b) {
			t.Errorf("a line was torn or changed")
		}
	})
}

// wholeLines records whether any write ended within a line.
type wholeLines struct {
	b    []byte
	torn bool
}

func (w *wholeLines) Write(b []byte) (int, error) {
	w.b = append(w.b, b...)
	w.torn = w.torn || !bytes.HasSuffix(b, []byte("\n"))
	return len(b), nil
}
