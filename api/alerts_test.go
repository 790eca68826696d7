package api

import "testing"

func TestAlertTextIsPunctuated(t *testing.T) {
	for action, want := range map[string]string{
		"":                            "it is down",
		"start it":                    "it is down; start it",
		"Add a third voter.":          "it is down. Add a third voter.",
		"`turnout status` shows why.": "it is down. `turnout status` shows why.",
	} {
		if got := (&Alert{Message: "it is down", Action: action}).Text(); got != want {
			t.Errorf("Text() = %q, want %q", got, want)
		}
	}
}
