package api

import "time"

// A SessionList has the browsers in which the caller is signed in, with the most recently used first.
type SessionList struct {
	Sessions []Session `json:"sessions"`
}

// A Session is a browser that is signed in to the console.
type Session struct {
	ID         string    `json:"id"`
	Device     string    `json:"device"`
	CreatedAt  time.Time `json:"created_at"`
	LastUsedAt time.Time `json:"last_used_at"`
	Current    bool      `json:"current"` // the request was made with this session
}

// A SignInLink signs one browser in to the console.
type SignInLink struct {
	Token     string    `json:"token"`
	URL       string    `json:"url,omitempty"` // empty unless the console is public
	ExpiresAt time.Time `json:"expires_at"`
}

// SignInURL returns the link for a token and the address of a console, which ends with a slash. The token is in
// the fragment, which browsers don't send, so that it can't appear in the log of a server or proxy.
func SignInURL(console, token string) string { return console + "#login=" + token }
