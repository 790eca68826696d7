package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// chromiumTimeout limits all waits for a browser together, unless the deadline of its replies is extended.
const chromiumTimeout = time.Minute

// A chromium is a headless browser with one tab. It is controlled with the DevTools protocol over a
// pair of pipes, which needs neither a library nor a port in the browser's network namespace.
type chromium struct {
	cmd      *exec.Cmd
	commands *os.File
	replies  *os.File
	reader   *bufio.Reader // reads replies
	lastID   int
	session  string            // of the tab
	events   []devToolsMessage // received since the start of the latest navigation
}

// A devToolsMessage is the reply to a command, or an event if Method is set.
type devToolsMessage struct {
	ID             int
	Method         string
	Params, Result json.RawMessage
	Error          *struct{ Message string }
}

// A hop is one response in a chain of redirects.
type hop struct {
	URL      string
	Status   int
	Protocol string // such as "http/1.1", "h2" or "h3"
}

// startProcessGroup starts cmd in a process group of its own, which ends with this process.
func startProcessGroup(cmd *exec.Cmd) error {
	exitWithParent(cmd).SysProcAttr.Setpgid = true
	return cmd.Start()
}

// startChromium starts a browser with the given profile directory and additional flags. start must put it
// into a process group of its own.
func startChromium(start func(*exec.Cmd) error, profile string, flags ...string) (*chromium, error) {
	flags = append([]string{"--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--no-proxy-server", "--remote-debugging-pipe", "--user-data-dir=" + profile}, flags...)
	if os.Geteuid() == 0 {
		flags = append(flags, "--no-sandbox") // Chromium does not start as root without this flag
	}
	browserIn, commands, err1 := os.Pipe()
	replies, browserOut, err2 := os.Pipe()
	defer browserIn.Close()
	defer browserOut.Close()
	c := &chromium{cmd: exec.Command("chromium", append(flags, "about:blank")...), commands: commands, replies: replies, reader: bufio.NewReader(replies)}
	c.cmd.ExtraFiles = []*os.File{browserIn, browserOut}
	err := errors.Join(err1, err2)
	if err == nil {
		err = errors.Join(replies.SetReadDeadline(time.Now().Add(chromiumTimeout)), start(c.cmd))
	}
	if err == nil {
		err = c.openTab()
	}
	if err != nil {
		c.close()
		return nil, fmt.Errorf("start Chromium: %w", err)
	}
	return c, nil
}

func (c *chromium) openTab() error {
	var tab struct{ TargetID, SessionID string }
	if err := c.call("Target.createTarget", map[string]any{"url": "about:blank"}, &tab); err != nil {
		return err
	}
	if err := c.call("Target.attachToTarget", map[string]any{"targetId": tab.TargetID, "flatten": true}, &tab); err != nil {
		return err
	}
	c.session = tab.SessionID
	return c.call("Network.enable", nil, new(struct{}))
}

// call sends a command and decodes its reply into result. It collects the events that arrive first.
func (c *chromium) call(method string, params map[string]any, result any) error {
	c.lastID++
	b, err := json.Marshal(struct {
		ID      int            `json:"id"`
		Method  string         `json:"method"`
		Params  map[string]any `json:"params,omitempty"`
		Session string         `json:"sessionId,omitempty"`
	}{c.lastID, method, params, c.session})
	if err != nil {
		return err
	}
	if _, err := c.commands.Write(append(b, 0)); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	for {
		m, err := c.read()
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", method, err)
		case m.ID != c.lastID:
		case m.Error != nil:
			return fmt.Errorf("%s: %s", method, m.Error.Message)
		default:
			return json.Unmarshal(m.Result, result)
		}
	}
}

// read returns the next message, and adds it to c.events if it is an event.
func (c *chromium) read() (m devToolsMessage, err error) {
	b, err := c.reader.ReadBytes(0)
	if err != nil {
		return m, err
	}
	err = json.Unmarshal(b[:len(b)-1], &m)
	if m.Method != "" {
		c.events = append(c.events, m)
	}
	return m, err
}

// navigate follows a link to url, waits until the page has been received, and returns the redirects
// that led to the page.
func (c *chromium) navigate(url string) (redirects []hop, err error) {
	c.events = nil
	var result struct{ LoaderID, ErrorText string }
	if err := c.call("Page.navigate", map[string]any{"url": url, "transitionType": "link"}, &result); err != nil {
		return nil, err
	}
	if result.ErrorText != "" {
		return nil, fmt.Errorf("%s: %s", url, result.ErrorText)
	}
	for i := 0; ; i++ {
		for i == len(c.events) {
			if _, err := c.read(); err != nil {
				return nil, fmt.Errorf("%s: %w", url, err)
			}
		}
		var params struct {
			RequestID        string
			RedirectResponse *hop
		}
		if err := json.Unmarshal(c.events[i].Params, &params); err != nil {
			return nil, err
		}
		switch {
		case params.RequestID != result.LoaderID: // not the request for the page itself
		case params.RedirectResponse != nil:
			redirects = append(redirects, *params.RedirectResponse)
		case c.events[i].Method == "Network.loadingFinished":
			return redirects, nil
		}
	}
}

// close shuts the browser down cleanly, so that it saves its profile. If the browser does not exit
// in time, close kills it.
func (c *chromium) close() {
	if started(c.cmd) {
		c.session = ""
		_ = c.call("Browser.close", nil, new(struct{})) // the browser may exit before it replies
		timer := time.AfterFunc(10*time.Second, func() { syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL) })
		c.cmd.Wait()
		timer.Stop()
	}
	c.commands.Close()
	c.replies.Close()
}
