package main

import (
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func refusalOf(code string) string { return `409 {"error":{"code":"` + code + `","message":"no"}}` }

func TestLines(t *testing.T) {
	const ok = `{"index":7}`
	const put = "queue put --lines --outbox q"
	for name, c := range map[string]struct {
		line, stdin string
		answers     []string // to the batches, in order
		batches     []string
		code        int
		output      string
	}{
		"line ends":        {"propose --lines", "a\r\n\nb\n", []string{ok}, []string{"a b"}, 0, "2\n"},
		"one batch":        {put + " --json", "a\nb\nc\n", []string{ok}, []string{"a b c"}, 0, `{"lines":3}`},
		"no last line end": {"propose --lines", "a\nb", []string{ok}, []string{"a"}, 1, "line 2 has no line end"},
		"UTF-16":           {put, "\xff\xfea\x00\r\x00\n\x00b\x00\r\x00\n\x00", []string{ok}, []string{"a b"}, 0, "2\n"},
		"into the outbox":  {put, "a\n", []string{`{"outbox":true}`}, []string{"a"}, 0, "go into the outbox"},
		"no input":         {put, "", nil, nil, 0, "0\n"},
		"a full queue":     {"queue put --lines q", "a\nb\n", []string{refusalOf("queue_full"), ok}, []string{"a b", "a b"}, 0, "2\n"},
		"a full outbox":    {put + " --timeout 1s", "a\n", []string{refusalOf("outbox_full")}, []string{"a"}, 1, "0 lines are committed or in the outbox"},
		"a line beyond the agent's limit": {
			"propose --lines", "a\nb\n\nlong\nd\n", []string{refusalOf("too_large"), ok, refusalOf("too_large"), refusalOf("too_large")},
			[]string{"a b long d", "a b", "long d", "long"}, 1, "send line 4: no (too_large)\nedgeraft propose: the first 3 lines are committed\n",
		},
		"a line beyond any limit": {"propose --lines", "a\n" + strings.Repeat("x", maxInput+1), []string{ok}, []string{"a"}, 1, "line 2: the line is too long"},
		"an unknown outcome":      {"propose --lines", "a\nb\n", []string{refusalOf("key_forgotten")}, []string{"a b"}, 1, "the next 2 may be"},
		"a value":                 {put + " x", "a\n", nil, nil, 2, "reads standard input"},
		"a key":                   {put + " --idempotency-key k", "a\n", nil, nil, 2, "chooses an idempotency key"},
		"no value":                {"queue put q", "a\n", nil, nil, 2, "an argument is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			var calls atomic.Int32
			a := serveFake(t, "", func(w http.ResponseWriter, r *http.Request) {
				answer := status
				if r.Method == http.MethodPost {
					answer = c.answers[min(int(calls.Add(1)), len(c.answers))-1]
				}
				answers(map[string]string{r.Method + " " + r.URL.RequestURI(): answer})(w, r)
			})
			got := a.run(t, c.stdin, strings.Fields(c.line)...)
			var batches []string
			for _, request := range a.seen() {
				if _, values, isBatch := strings.Cut(request, `{"values":[{"value":"`); isBatch {
					values, _, _ = strings.Cut(values, `"}]} key `)
					batches = append(batches, strings.ReplaceAll(values, `"},{"value":"`, " "))
				}
			}
			if got.code != c.code || !strings.Contains(got.stdout+got.stderr, c.output) || !slices.Equal(batches, c.batches) {
				t.Errorf("%+v after the batches %q", got, batches)
			}
		})
	}
}

// readFunc is an input that does something at each read.
type readFunc func() (int, error)

func (f readFunc) Read([]byte) (int, error) { return f() }

func TestLinesWithoutAnAgentReadNothing(t *testing.T) {
	input := readFunc(func() (int, error) {
		t.Error("it reads")
		return 0, io.EOF
	})
	env := []string{"EDGERAFT_SOCKET=" + t.TempDir() + "/none", "EDGERAFT_CONFIG=" + os.DevNull}
	if code := run(t.Context(), []string{"propose", "--lines"}, input, io.Discard, io.Discard, env); code != exitUnreachable {
		t.Errorf("exit code %d", code)
	}
}

func TestLastLineNeedsNoLineEndOnlyInARegularFile(t *testing.T) {
	const text = "21.5\n21"
	path := t.TempDir() + "/readings"
	written := os.WriteFile(path, []byte(text), 0o600)
	file, opened := os.Open(path)
	pipe, producer, made := os.Pipe()
	_, sent := producer.WriteString(text)
	if err := errors.Join(written, opened, made, sent, producer.Close()); err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer pipe.Close()
	for input, want := range map[*os.File]int{file: exitDone, pipe: exitNo} {
		a := serveFake(t, "", answers(map[string]string{"GET /v1/status": status, "POST /v1/propose/batch": `{"index":7}`}))
		var stderr strings.Builder
		code := run(t.Context(), []string{"propose", "--lines"}, input, io.Discard, &stderr, []string{"EDGERAFT_SOCKET=" + a.socket, "EDGERAFT_CONFIG=" + os.DevNull})
		requests := strings.Join(a.seen(), "\n")
		if code != want || strings.Contains(requests, `"21"`) != (input == file) || (stderr.Len() == 0) != (input == file) {
			t.Errorf("%s: exit code %d and %q after %s", input.Name(), code, &stderr, requests)
		}
	}
}
