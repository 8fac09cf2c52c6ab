package runner

import (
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
