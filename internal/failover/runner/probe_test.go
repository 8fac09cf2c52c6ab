package runner

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProbes(t *testing.T) {
	pages := http.NewServeMux()
	pages.Handle("/login", http.RedirectHandler("/missing", http.StatusFound))
	server := httptest.NewServer(pages)
	port := strings.Replace(server.URL, "http", "tcp", 1)
	for check, passes := range map[string]bool{server.URL + "/login": true, server.URL + "/missing": false, port: true, "echo http://x": true} {
		if err := (Options{Check: check}).CheckOnce(t.Context(), 1); (err == nil) != passes {
			t.Errorf("%s: %v", check, err)
		}
	}
	server.Close()
	if probe(t.Context(), "tcp://127.0.0.1:0") == nil {
		t.Error("a closed port passes")
	}
}

func TestFailedProbeDoesNotQuoteItsURL(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, map[string]string{
			"/status":   "HTTP/1.1 403 " + r.RequestURI + "\r\n\r\n",
			"/echo":     "GET " + r.RequestURI + " HTTP/1.1\r\n\r\n",
			"/redirect": "HTTP/1.1 302 Found\r\nLocation: /%zz" + r.RequestURI + "\r\n\r\n",
		}[r.URL.Path])
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	for place, says := range map[string]string{
		host + "/status": "answers 403 Forbidden", host + "/echo": "no valid HTTP", host + "/redirect": "no valid HTTP", host + "/nothing": "no valid HTTP",
		"127.0.0.1:0/": "dial tcp",
	} {
		err := probe(t.Context(), "http://MARKED:MARKED@"+place+"?token=MARKED")
		if err == nil || strings.Contains(err.Error(), "MARKED") || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", place, err)
		}
	}
}
