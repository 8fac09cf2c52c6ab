// Package browser drives a headless Chromium for tests of the web page. It speaks the
// Chrome DevTools Protocol over two pipes.
package browser

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// answerIn is how long the browser may take for one call on a busy machine.
const answerIn = 90 * time.Second

// Page is one tab of a browser. Its methods are for the goroutine of the test.
type Page struct {
	t       testing.TB
	to      *os.File
	session string

	loaded chan struct{} // takes one

	mu      sync.Mutex
	next    int
	waiting map[int]chan message
	faults  []string
}

// message is one of the protocol, in either direction.
type message struct {
	ID      int             `json:"id,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   json.RawMessage `json:"error,omitempty"`
}

// Open starts a browser with an empty page, and ends it with the test. Prefix begins the
// command, as with "ip netns exec NAME".
func Open(t testing.TB, prefix ...string) *Page {
	t.Helper()
	testenv.Command(t, "chromium", "chromium")
	in, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	args := append(prefix, "chromium", "--headless=new", "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
		"--hide-scrollbars", "--no-first-run", "--disable-extensions", "--disable-background-networking", "--disable-component-update", "--user-data-dir="+t.TempDir())
	cmd := exec.Command(args[0], args[1:]...)
	cmd.ExtraFiles = []*os.File{in, out}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	out.Close()
	p := &Page{t: t, to: to, waiting: map[int]chan message{}, loaded: make(chan struct{}, 1)}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.read(bufio.NewReader(from))
	}()
	t.Cleanup(func() {
		_ = p.write(message{ID: -1, Method: "Browser.close"})
		kill := time.AfterFunc(answerIn/4, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		_ = cmd.Wait()
		to.Close()
		<-ended
		from.Close()
	})
	var target struct{ TargetID, SessionID string }
	p.call("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	p.call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &target)
	p.session = target.SessionID
	for _, domain := range []string{"Page", "Runtime", "Network", "Log"} {
		p.call(domain+".enable", nil, nil)
	}
	return p
}

func (p *Page) write(m message) error {
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	_, err = p.to.Write(append(data, 0))
	return err
}

// call makes one call and reads its result into a struct, unless that is nil.
func (p *Page) call(method string, params any, result any) {
	p.t.Helper()
	data, err := json.Marshal(params)
	if err != nil {
		p.t.Fatal(err)
	}
	answer := make(chan message, 1)
	p.mu.Lock()
	p.next++
	m := message{ID: p.next, Session: p.session, Method: method, Params: data}
	p.waiting[m.ID] = answer
	p.mu.Unlock()
	if err := p.write(m); err != nil {
		p.t.Fatalf("%s: %v", method, err)
	}
	select {
	case m = <-answer:
	case <-time.After(answerIn):
		p.t.Fatalf("%s: the browser does not answer", method)
	}
	if m.Error != nil {
		p.t.Fatalf("%s: %s", method, m.Error)
	}
	if result != nil {
		if err := json.Unmarshal(m.Result, result); err != nil {
			p.t.Fatalf("%s: %v", method, err)
		}
	}
}

// read takes answers and events until the browser ends.
func (p *Page) read(from *bufio.Reader) {
	for {
		data, err := from.ReadBytes(0)
		if err != nil {
			return
		}
		var m message
		if json.Unmarshal(data[:len(data)-1], &m) != nil {
			continue
		}
		if m.Method == "Page.loadEventFired" {
			select {
			case p.loaded <- struct{}{}:
			default:
			}
		}
		p.mu.Lock()
		if answer := p.waiting[m.ID]; answer != nil {
			delete(p.waiting, m.ID)
			answer <- m
		} else if fault := faultOf(m); fault != "" {
			p.faults = append(p.faults, fault)
		}
		p.mu.Unlock()
	}
}

// faultOf describes an event that a sound page does not cause.
func faultOf(m message) string {
	var e struct {
		Type, ErrorText string
		Entry           struct{ Level, Text string }
		Canceled        bool
		Response        struct {
			Status int
			URL    string
		}
	}
	_ = json.Unmarshal(m.Params, &e) // other events have other fields
	switch {
	case m.Method == "Runtime.exceptionThrown",
		m.Method == "Runtime.consoleAPICalled" && e.Type == "error",
		m.Method == "Log.entryAdded" && e.Entry.Level == "error",
		m.Method == "Network.loadingFailed" && !e.Canceled,
		m.Method == "Network.responseReceived" && e.Response.Status >= 400:
		return fmt.Sprintf("%s %s", m.Method, m.Params)
	}
	return ""
}

// Faults returns the errors of the page and its failed requests since the last call.
func (p *Page) Faults() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	faults := p.faults
	p.faults = nil
	return faults
}

// Look sets the width of the page, and whether the reader wants it dark.
func (p *Page) Look(width int, dark bool) {
	p.t.Helper()
	scheme := map[bool]string{false: "light", true: "dark"}[dark]
	p.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 700}, nil)
	p.call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// Visit opens an address and waits until the page is loaded.
func (p *Page) Visit(url string) {
	p.t.Helper()
	for _, url := range []string{"about:blank", url} { // a new fragment alone would load nothing
		select {
		case <-p.loaded:
		default:
		}
		p.call("Page.navigate", map[string]any{"url": url}, nil)
		select {
		case <-p.loaded:
		case <-time.After(answerIn):
			p.t.Fatalf("%s does not load", url)
		}
	}
}

// Eval returns the value of an expression as text.
func (p *Page) Eval(expression string) string {
	p.t.Helper()
	var out struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	p.call("Runtime.evaluate", map[string]any{"expression": expression, "returnByValue": true, "awaitPromise": true}, &out)
	if out.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", expression, out.ExceptionDetails)
	}
	return fmt.Sprint(out.Result.Value)
}

// Await waits until the text of the page has some words, and returns when it had.
func (p *Page) Await(within time.Duration, words string) time.Time {
	p.t.Helper()
	quoted, _ := json.Marshal(words) // a text
	found := p.Eval(fmt.Sprintf(`new Promise(done => {
		const end = setTimeout(() => done(false), %d);
		const look = () => { if (!document.body || !document.body.innerText.includes(%s)) return false; clearTimeout(end); done(true); return true; };
		if (!look()) { const o = new MutationObserver(() => look() && o.disconnect()); o.observe(document, {subtree: true, childList: true, characterData: true, attributes: true}); }
	})`, within.Milliseconds(), quoted))
	if found != "true" {
		p.t.Fatalf("the page does not say %q within %v, but: %s", words, within, strings.Join(strings.Fields(p.Eval("document.body.innerText")), " "))
	}
	return time.Now()
}

// Picture returns the whole page as PNG.
func (p *Page) Picture() []byte {
	p.t.Helper()
	var out struct{ Data string }
	p.call("Page.captureScreenshot", map[string]any{"captureBeyondViewport": true}, &out)
	png, err := base64.StdEncoding.DecodeString(out.Data)
	if err != nil {
		p.t.Fatal(err)
	}
	return png
}
