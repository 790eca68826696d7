package browser

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

var shots = flag.String("shots", "", "`directory` for screenshots of every page that is checked for accessibility")

// The widths of the viewport in pixels.
const (
	desktopWidth = 1280
	tabletWidth  = 768
	phoneWidth   = 390
)

//go:embed find.js
var findScript string

// browser is the Chromium process that the tests share.
var browser context.Context

func chromiumOptions() []chromedp.ExecAllocatorOption {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.Flag("host-resolver-rules", "MAP *.example 127.0.0.1"), chromedp.Env("TZ=UTC"))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium's sandbox doesn't work for root.
	}
	if path, err := exec.LookPath("chromium"); err == nil {
		options = append(options, chromedp.ExecPath(path))
	}
	return options
}

func TestMain(m *testing.M) {
	allocator, cancel := chromedp.NewExecAllocator(context.Background(), chromiumOptions()...)
	defer cancel()
	browser, cancel = chromedp.NewContext(allocator)
	defer cancel()
	if err := chromedp.Do(browser); err != nil {
		panic(err)
	}
	m.Run()
}

// A page is a browser tab with cookies of its own.
type page struct {
	t     *testing.T
	ctx   context.Context
	width int64

	mu     sync.Mutex
	errors []string
}

// openPage opens an empty page. The test fails if the page throws an exception, violates its
// content security policy or opens one of the browser's own dialogs.
func openPage(t *testing.T) *page {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	return newPage(ctx, t, cancel)
}

// newPage is like openPage for the tab of ctx. It calls cancel when the test ends.
func newPage(ctx context.Context, t *testing.T, cancel func()) *page {
	t.Helper()
	p := &page{t: t, ctx: ctx}
	t.Cleanup(func() {
		if t.Failed() {
			text, _ := p.evaluate("return location.hash + '\\n' + document.body.innerText")
			t.Logf("the page shows %s", text)
		}
		cancel()
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, text := range p.errors {
			t.Errorf("the browser reports: %s", text)
		}
	})
	watch(p, log.EntryAdded, func(e log.EventEntryAdded) string {
		// The console handles the API's error responses, but its own files must exist.
		if e.Entry.Level != "error" || e.Entry.Source == "network" && !strings.Contains(strings.Replace(e.Entry.URL, "/_/console", "", 1), "/console/") {
			return ""
		}
		return e.Entry.Text + " " + e.Entry.URL
	})
	watch(p, runtime.ExceptionThrown, func(e runtime.EventExceptionThrown) string {
		return fmt.Sprintf("%s %+v", e.ExceptionDetails.Text, e.ExceptionDetails.Exception)
	})
	watch(p, cdppage.JavascriptDialogOpening, func(e cdppage.EventJavascriptDialogOpening) string { return "a dialog: " + e.Message })
	if _, err := chromedp.Call(ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: findScript}); err != nil {
		t.Fatal(err)
	}
	p.resize(desktopWidth)
	return p
}

// watch records the browser's events as errors. It ignores an event if describe returns "".
func watch[E any](p *page, event cdp.Event[E], describe func(E) string) {
	events := chromedp.Events(p.ctx, event)
	go func() {
		for e, err := range events {
			if err != nil {
				return // the page was closed
			}
			if text := describe(e); text != "" {
				p.mu.Lock()
				p.errors = append(p.errors, text)
				p.mu.Unlock()
			}
		}
	}()
}

func (p *page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, time.Duration(*wait))
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatal(err)
	}
}

func (p *page) resize(width int64) {
	p.t.Helper()
	p.width = width
	p.do(chromedp.EmulateViewport(width, 900))
}

// quoted returns text as a JavaScript string literal.
func quoted(text string) string {
	b, _ := json.Marshal(text) // strings always marshal
	return string(b)
}

// evaluate runs script as the body of an asynchronous function, and returns the result as a string.
func (p *page) evaluate(script string) (string, error) {
	ctx, cancel := context.WithTimeout(p.ctx, 3*time.Duration(*wait))
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[string]("(async () => {"+script+"\n})().then(String)", chromedp.EvalAwaitPromise))
}

// run is like evaluate, and fails the test on an error.
func (p *page) run(script string) string {
	p.t.Helper()
	result, err := p.evaluate(script)
	if err != nil {
		p.t.Fatalf("%.200s: %v", script, err)
	}
	return result
}

// retry calls a function of find.js until it succeeds, and returns its result as JSON.
func (p *page) retry(function string, args ...string) (result string) {
	p.t.Helper()
	encoded, _ := json.Marshal(append([]string{}, args...)) // strings always marshal
	wait.NoError(p.t, "find."+function+" succeeds", func() (err error) {
		result, err = p.evaluate(fmt.Sprintf("return JSON.stringify(await find.%s(...%s))", function, encoded))
		return err
	})
	return result
}

// waitFor waits until a JavaScript expression is true.
func (p *page) waitFor(expression string) {
	p.t.Helper()
	wait.NoError(p.t, "an expression is true", func() error {
		result, err := p.evaluate("return Boolean(" + expression + ")")
		if err == nil && result != "true" {
			err = errors.New("this is still false: " + expression)
		}
		return err
	})
}

// waitText waits until the page shows all the texts. A toast counts even after it has closed, until
// the next click or fill.
func (p *page) waitText(texts ...string) {
	p.t.Helper()
	encoded, _ := json.Marshal(append([]string{}, texts...)) // strings always marshal
	wait.NoError(p.t, "the page shows the texts", func() error {
		missing, err := p.evaluate(fmt.Sprintf("return JSON.stringify(find.missing(%s))", encoded))
		if err == nil && missing != "[]" {
			err = errors.New("the page doesn't show " + missing)
		}
		return err
	})
}

// waitGone waits until the page no longer shows the text.
func (p *page) waitGone(text string) {
	p.t.Helper()
	p.waitFor("!document.body.innerText.includes(" + quoted(text) + ")")
}

// waitLoaded waits until the page has a heading and all its data.
func (p *page) waitLoaded() {
	p.t.Helper()
	p.waitFor(`document.querySelector("h1") && !find.loading()`)
}

// signIn opens the console with the node's admin token.
func (p *page) signIn(n *node) {
	p.t.Helper()
	p.signInAs(n, n.token)
}

// signInAs opens the console with a token.
func (p *page) signInAs(n *node, token string) {
	p.t.Helper()
	p.do(chromedp.Navigate(n.console + "/"))
	p.fill("Access token", token)
	p.click("Sign in")
	p.waitFor(`document.querySelector("#main")`)
	p.waitLoaded()
}

// visit opens an address within the console, such as "links?tag=a", and waits until it has loaded
// and shows the texts.
func (p *page) visit(address string, texts ...string) {
	p.t.Helper()
	p.run(`(await find.module("lib/router.js")).navigate(` + quoted("#/"+address) + `)`)
	p.waitLoaded()
	p.waitText(texts...)
}

// followLink opens a sign-in link or an invitation, and accepts it.
func (p *page) followLink(address string) {
	p.t.Helper()
	p.do(chromedp.Navigate(address))
	p.acceptLink()
}

// acceptLink signs in with the link that the page has opened.
func (p *page) acceptLink() {
	p.t.Helper()
	const button = `document.querySelector(".link-prompt button.primary")`
	p.waitFor(button)
	p.run(button + ".click()")
	p.waitFor("!" + button)
}

// click clicks the button, link, checkbox or section with the given name. If within is given, the
// element must be in the row or card that contains that text.
func (p *page) click(name string, within ...string) {
	p.t.Helper()
	p.retry("click", append([]string{name}, within...)...)
}

// holdRequests delays the page's further requests until a script calls releaseRequests().
func (p *page) holdRequests() {
	p.t.Helper()
	p.run(`const send = fetch;
		const released = new Promise((resolve) => { globalThis.releaseRequests = resolve; });
		globalThis.fetch = (...args) => released.then(() => send(...args))`)
}

// closeWhileSending clicks the button that submits a dialog, and closes the dialog before the request
// reaches the node.
func (p *page) closeWhileSending(button string) {
	p.t.Helper()
	p.holdRequests()
	p.click(button)
	p.click("Close")
	p.waitFor(`!document.querySelector("dialog")`)
	p.run(`releaseRequests()`)
}

// fill types a value into the control with the given label, or selects the option with that text.
// within is as for click.
func (p *page) fill(label, value string, within ...string) {
	p.t.Helper()
	p.retry("fill", append([]string{label, value}, within...)...)
}

// value returns the value of the control with the given label.
func (p *page) value(label string) string {
	p.t.Helper()
	return decode[string](p, "value", label)
}

// upload chooses a file for the file input with the given label.
func (p *page) upload(label, name, content string) {
	p.t.Helper()
	p.retry("upload", label, name, content)
}

// decode calls a function of find.js until it succeeds, and decodes its result.
func decode[T any](p *page, function string, args ...string) (result T) {
	p.t.Helper()
	if err := json.Unmarshal([]byte(p.retry(function, args...)), &result); err != nil {
		p.t.Fatal(err)
	}
	return result
}

// table returns the rows of the table with the given label. Each maps the column titles to texts.
func (p *page) table(label string) []map[string]string {
	p.t.Helper()
	return decode[[]map[string]string](p, "table", label)
}

// term returns the value of a headline figure or a property. within is as for click.
func (p *page) term(label string, within ...string) string {
	p.t.Helper()
	return decode[string](p, "term", append([]string{label}, within...)...)
}

// A savedFile is a file that the page has offered for download.
type savedFile struct {
	Name    string
	Content []byte
}

// download waits for the next file that the page saves.
func (p *page) download() savedFile {
	p.t.Helper()
	return decode[savedFile](p, "download")
}

// screenshot saves the page at three widths and in both color schemes, if -shots is set.
func (p *page) screenshot(name string) {
	p.t.Helper()
	if *shots == "" {
		return
	}
	defer p.resize(p.width)
	for _, scheme := range []string{"dark", "light"} {
		p.setColorScheme(scheme)
		for _, width := range []int64{desktopWidth, tabletWidth, phoneWidth} {
			p.resize(width)
			b, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
			if err == nil {
				err = os.WriteFile(filepath.Join(*shots, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)), b, 0o666)
			}
			if err != nil {
				p.t.Fatal(err)
			}
		}
	}
}
