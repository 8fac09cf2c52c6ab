package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/integration/browser"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// flaky lets the requests for some paths fail.
type flaky struct {
	http.Handler
	failing sync.Map
}

func (f *flaky) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, fails := f.failing.Load(r.URL.Path); fails {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	f.Handler.ServeHTTP(w, r)
}

func mustHold(t *testing.T, p *browser.Page, claims ...string) {
	t.Helper()
	for _, claim := range claims {
		if p.Eval(claim) != "true" {
			t.Errorf("not true: %s\n%s", claim, p.Eval("document.body.innerText"))
		}
	}
}

// allOld claims that a list has rows, and that each is marked as old.
func allOld(list string) string {
	return fmt.Sprintf(`(rows => rows.length > 0 && rows.every(row => row.querySelector('.old')))([...document.querySelectorAll('#%s li')])`, list)
}

func TestPageMarksWhatItCannotConfirm(t *testing.T) {
	const noneOld = `!document.querySelector('.old')`
	source, handler := newTestServer(t)
	network := &flaky{Handler: handler}
	server := httptest.NewServer(network)
	defer server.Close()
	defer server.CloseClientConnections()
	p := browser.Open(t)
	p.Look(390, false)

	network.failing.Store("/v1/view", true)
	p.Visit(server.URL + "/#secret")
	p.Await(testTimeout, "No answer from this device.")
	network.failing.Clear()
	p.Await(testTimeout, "house/door\nclosed")
	mustHold(t, p, noneOld)

	network.failing.Store("/v1/values", true)
	source.put(t, "house/door", "open")
	p.Await(testTimeout, "house/door old\nclosed")
	network.failing.Clear()
	p.Await(testTimeout, "house/door\nopen")

	source.cutOff.Store(true)
	p.Await(testTimeout, "The cluster has not confirmed them since")
	mustHold(t, p, allOld("keys"))
	source.cutOff.Store(false)
	p.Await(testTimeout, "house/door\nopen")

	// The clock jumps as it does for a phone that wakes up.
	mustHold(t, p, noneOld, `heard -= 60000, soon(), /^Waiting for kitchen/.test($('say').innerText) && `+allOld("services"))

	source.set(badNight())
	p.Await(testTimeout, "camera-0")
	network.failing.Store("/v1/view", true)
	server.CloseClientConnections() // a request may be waiting already
	p.Await(testTimeout, "No answer from kitchen.")
	mustHold(t, p, `$('earlier').click(), /^No answer/.test($('say').innerText)`, allOld("services"), allOld("devices"), allOld("queues"), allOld("keys"))
}

func TestPhoneFindsAndOpensValuesUntilThePageIsClosed(t *testing.T) {
	source, server := newTestServer(t)
	for i := range 2000 {
		source.put(t, fmt.Sprintf("house/sensor/%04d", i), "dry")
	}
	beginning := strings.Repeat("x", previewRunes-1) + "💧"
	source.put(t, "house/zone/\"<b>", beginning+" is Leaking")
	port := testenv.Port(t)
	if err := server.Listen(port); err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	p := browser.Open(t)
	p.Look(390, false)
	p.Visit(fmt.Sprintf("http://127.0.0.1:%d/#secret", port))
	p.Await(testTimeout, "There are more.")
	p.Eval(`$('filter').value = 'leaking', $('filter').dispatchEvent(new Event('input'))`)
	p.Await(testTimeout, beginning+"…")
	p.Eval(`document.querySelector('#keys button').click()`)
	p.Await(testTimeout, beginning+" is Leaking")
	mustHold(t, p, `document.documentElement.scrollWidth === 390`, `document.querySelectorAll('#keys li').length === 1`)

	if err := server.Listen(0); err != nil {
		t.Fatal(err)
	}
	p.Await(testTimeout, "was closed") // as a fact or as one possible cause, by whether a request was waiting
}
