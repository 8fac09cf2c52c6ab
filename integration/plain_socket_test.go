package integration

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"time"
)

// openSocket makes a call such as "GET /v1/kv" without the Go client, as a program in another language does.
func (a *agent) openSocket(call, body string, header http.Header) *http.Response {
	a.t.Helper()
	method, target, _ := strings.Cut(call, " ")
	req, err := http.NewRequestWithContext(a.t.Context(), method, "http://edgeraft"+target, strings.NewReader(body))
	if err != nil {
		a.t.Fatal(err)
	}
	maps.Copy(req.Header, header)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(a.dir, "s"))
	}
	plain := http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	answer, err := plain.Do(req)
	if err != nil {
		a.t.Fatal(err)
	}
	return answer
}

// askSocket is openSocket for a call that has to succeed.
func askSocket[T any](a *agent, call, body string) (value T) {
	a.t.Helper()
	answer := a.openSocket(call, body, nil)
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		a.t.Fatalf("%s: %v", call, err)
	}
	if answer.StatusCode != http.StatusOK {
		a.t.Fatalf("%s: %s", call, data)
	}
	if err := json.Unmarshal(data, &value); err != nil {
		a.t.Fatalf("%s: %v", call, err)
	}
	return value
}
