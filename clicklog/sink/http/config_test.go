package http_test

import (
	"strings"
	"testing"
)

func TestParameters(t *testing.T) {
	tests := []struct{ url, text, want string }{
		{"https://collector/in", "https://collector/in", ""},
		{"http://u:p@h:81/in?compress=zstd&key=abc#x", "http://***@h:81/in?compress=zstd&key=***", ""},
		{"http://token@h/?timeout=1m", "http://***@h/?timeout=1m", ""},
		{"http:///in", "", "want a host"},
		{"http://h:90000/in", "", `host "h:90000"`},
		{"http://h/?compress=brotli", "", `compress: "brotli", want gzip, zstd or none`},
		{"http://h/?timeout=5", "", `timeout: "5", want a duration`},
		{"http://h/?timeout=-5s", "", `timeout: "-5s", want a duration`},
		{"http://h/?timeout=1s&timeout=2s", "", "timeout is given twice"},
		{"http://h/?bearer_file=", "", "bearer_file: empty"},
		{"http://u:p@h/?bearer_file=/x", "", "either a user or bearer_file"},
		{"https://h/in?ca_file=/ca&cert_file=/c&key_file=/k&tls=on", "https://h/in?ca_file=/ca&cert_file=/c&key_file=/k&tls=***", ""},
		{"https://h/?ca_file=", "", "ca_file: empty"},
		{"https://h/?ca_file=/a&ca_file=/b", "", "ca_file is given twice"},
		{"https://h/?cert_file=/c", "", "client certificate: want both"},
		{"http://h/?ca_file=/ca", "", "want https instead of http"},
		{"http://h/?turnout.expect=202&expect=x", "http://h/?turnout.expect=202&expect=***", ""},
		{"http://h/?turnout.expect=", "", "turnout.expect: empty, want a status"},
		{"http://h/?turnout.expect=404", "", `turnout.expect: "404", want a status from 200 to 299`},
		{"http://h/?turnout.expected=202", "", `unknown parameter "turnout.expected", want turnout.expect`},
		{"http://h/?key=%zz", "", `parameter "key" is not percent-encoded`},
	}
	for _, tt := range tests {
		s, err := parse(tt.url)
		switch {
		case tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)):
			t.Errorf("%s: got %v, want an error with %q", tt.url, err, tt.want)
		case tt.want == "" && err != nil:
			t.Errorf("%s: %v", tt.url, err)
		case tt.want == "" && s.String() != tt.text:
			t.Errorf("%s: shown as %q, want %q", tt.url, s, tt.text)
		}
	}
}
