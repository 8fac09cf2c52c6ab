package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

// watchingDevice returns a device whose watch prints what the test writes to input.
func watchingDevice(t *testing.T) (a *demoDevice, input *os.File) {
	t.Helper()
	output, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		input.Close()
		output.Close()
	})
	return &demoDevice{name: "attic", watch: &demoWatch{pipe: output, lines: bufio.NewReader(output)}}, input
}

func TestDemoShowsOnlyWhatAWatchHasPrinted(t *testing.T) {
	committed := []string{"7  command  open", "9  command  close"}
	for name, c := range map[string]struct {
		printed string
		shown   int
	}{
		"all":           {"7  command  open\n9  command  close\n", 2},
		"a gap":         {"9  command  close\n", 0},
		"a repetition":  {"7  command  open\n7  command  open\n", 1},
		"another index": {"7  command  open\n8  command  close\n", 1},
		"an early end":  {"7  command  open\n", 1},
	} {
		a, input := watchingDevice(t)
		if _, err := input.WriteString(c.printed); err != nil {
			t.Fatal(err)
		}
		input.Close()
		var out strings.Builder
		d := &demo{out: &out, committed: committed}
		err := d.showWatches(t.Context(), a)
		if (err == nil) != (c.shown == len(committed)) || strings.Count(out.String(), "\n") != c.shown {
			t.Errorf("%s: %v, after:\n%s", name, err, &out)
		}
	}
}

func TestDemoGivesUpOnASilentWatch(t *testing.T) {
	a, _ := watchingDevice(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	d := &demo{out: io.Discard, committed: []string{"7  command  open"}}
	if err := d.showWatches(ctx, a); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}
