package alarm

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func script(t *testing.T, text string) string {
	program := filepath.Join(testenv.ShortDir(t), "tell")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n"+text+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return program
}

func TestWhatTheProgramGets(t *testing.T) {
	program := script(t, `echo "$1: $2 ($EDGERAFT_CODE on $EDGERAFT_DEVICE: $EDGERAFT_NEXT) $EDGERAFT_SERVICE/$EDGERAFT_SERVICES/$EDGERAFT_CAUSE/$EDGERAFT_SUBJECT"`)
	x := api.Finding{Code: "disk_full", Device: "attic", Text: "The disk of attic is full.", Detail: "Free 4 MiB.", Next: "df -h",
		Service: "a", Services: []string{"a", "b"}, Cause: "disk_full", Subject: "a1"}
	var d dispatcher
	for want, m := range map[string]message{
		"problem: The disk of attic is full. Free 4 MiB. (disk_full on attic: df -h) a/a b/disk_full/a1\n": {Finding: x},
		"over: The disk of attic is full. (disk_full on attic: ) a/a b/disk_full/a1\n":                     announced{Finding: x}.over(),
	} {
		if got, err := runProgram(t.Context(), program, m, d.text(m)); err != nil || got != want {
			t.Errorf("%q, %v", got, err)
		}
	}
}

func TestAnInterruptedScriptLeavesNoChild(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	program := script(t, "sleep 3600 >"+pipe+" | cat")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error)
	go func() {
		_, err := runProgram(ctx, program, message{}, "")
		ended <- err
	}()
	child, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer child.Close()
	interrupt()
	if _, err := io.ReadAll(child); err != nil || <-ended == nil { // the pipe ends with the child
		t.Errorf("the program has succeeded, or %v", err)
	}
}

func TestAProgramThatCannotStartIsAProblemAtOnce(t *testing.T) {
	n := New("/bin/echo --to me", filepath.Join(t.TempDir(), "alarms.json"), nil, slog.New(slog.DiscardHandler))
	if unstartable, refusal := n.Problems(); unstartable == "" || refusal != "" {
		t.Errorf("%q, %q", unstartable, refusal)
	}
}

func TestOutputHasALimit(t *testing.T) {
	var out head
	for range 3 {
		if n, err := out.Write(make([]byte, 400)); n != 400 || err != nil || len(out) > maxOutput {
			t.Errorf("wrote %d, %v, and has %d bytes", n, err, len(out))
		}
	}
}
