package programs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// openSocket makes a call such as "GET /v1/kv" without the Go client, as a program in another language does.
func openSocket(a *harness.Agent, call, body string, header http.Header) *http.Response {
	a.T.Helper()
	method, target, _ := strings.Cut(call, " ")
	req, err := http.NewRequestWithContext(a.T.Context(), method, "http://edgeraft"+target, strings.NewReader(body))
	if err != nil {
		a.T.Fatal(err)
	}
	maps.Copy(req.Header, header)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(a.Dir, "s"))
	}
	plain := http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	answer, err := plain.Do(req)
	if err != nil {
		a.T.Fatal(err)
	}
	return answer
}

// askSocket is openSocket for a call that has to succeed.
func askSocket[T any](a *harness.Agent, call, body string) (value T) {
	a.T.Helper()
	answer := openSocket(a, call, body, nil)
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	if err != nil {
		a.T.Fatalf("%s: %v", call, err)
	}
	if answer.StatusCode != http.StatusOK {
		a.T.Fatalf("%s: %s", call, data)
	}
	if err := json.Unmarshal(data, &value); err != nil {
		a.T.Fatalf("%s: %v", call, err)
	}
	return value
}

// grant adds rights, and returns the device as the program of that grant sees it.
func grant(a *harness.Agent, name, options string) *harness.Agent {
	a.T.Helper()
	socket := a.Path("s-access/" + name + "/edgeraft.sock")
	answersWith(a, "access add "+name+" "+options, "EDGERAFT_SOCKET="+socket)
	limited := *a
	limited.Env = append(slices.Clone(a.Env), "EDGERAFT_SOCKET="+socket)
	limited.Client = client.New(socket)
	a.T.Cleanup(limited.Client.Close)
	return &limited
}

func answersWith(a *harness.Agent, line string, texts ...string) {
	a.T.Helper()
	out := a.Must(strings.Fields(line)...)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			a.T.Errorf("%s: want %q in: %s", line, text, out)
		}
	}
}

// numbers returns a line for each number.
func numbers(first, last int64) string {
	var lines strings.Builder
	for i := first; i <= last; i++ {
		fmt.Fprintln(&lines, i)
	}
	return lines.String()
}

func sendsLines(a *harness.Agent, input string, args ...string) {
	a.T.Helper()
	sent, err := a.CLI(input, append(args, "--lines")...)
	if want := strconv.Itoa(strings.Count(input, "\n")); err != nil || strings.TrimSpace(sent) != want {
		a.T.Fatalf("it has sent %q of %s lines: %v", sent, want, err)
	}
}

func mustKey(t *testing.T, a *harness.Agent) client.Key {
	t.Helper()
	key, err := a.Client.NewKey(t.Context())
	if err != nil || key.Since == 0 {
		t.Fatalf("a new key on %s: %+v, %v", a.Name(), key, err)
	}
	return key
}

// awaitPresence waits until a key is ephemeral and has this value.
func awaitPresence(a *harness.Agent, key, value string) {
	a.T.Helper()
	lab.Eventually(a.T, key+" is present", time.Minute*harness.Slowness, func() error {
		got, err := a.Client.Get(a.T.Context(), key, client.GetOptions{})
		return errors.Join(err, harness.Lacking(fmt.Sprintf("%s %v", got.Value, got.Ephemeral), value+" true"))
	})
}

func lacksKey(a *harness.Agent, key string) {
	a.T.Helper()
	if _, err := a.Client.Get(a.T.Context(), key, client.GetOptions{}); client.Code(err) != api.CodeNotFound {
		a.T.Errorf("get %s: %v, want %s", key, err, api.CodeNotFound)
	}
}

// awaitExpiry watches until a key expires, and returns the index.
func awaitExpiry(a *harness.Agent, key string, from uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second*harness.Slowness)
	defer cancel()
	var at uint64
	found := errors.New("found")
	err := a.Client.Watch(ctx, client.WatchOptions{From: from, Prefix: key}, func(e api.Event) error {
		if e.Kind != "expire" || e.Key != key {
			return nil
		}
		at = e.Index
		return found
	})
	if !errors.Is(err, found) {
		return 0, err
	}
	return at, nil
}
