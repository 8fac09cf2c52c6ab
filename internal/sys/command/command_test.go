package command

import (
	"strings"
	"testing"
	"time"
)

func TestLimitsStopAProgram(t *testing.T) {
	for _, c := range []struct {
		script string
		limits Limits
		want   string
	}{
		{"head -c 1048577 /dev/zero", Limits{}, "prints more than 1 MiB"},
		{"head -c 1048577 /dev/zero >&2", Limits{}, "prints more than 1 MiB"},
		{"yes; sleep 600", Limits{OutputMiB: 2}, "prints more than 2 MiB"},
		{"dd if=/dev/zero bs=16M count=1 | sleep 600", Limits{MemoryMiB: 8}, "8 MiB of memory"},
		{"yes >/dev/null & wait", Limits{Processor: 20 * time.Millisecond}, "0.02 s of processor time"},
		{"echo half; sleep 600", Limits{Time: time.Millisecond}, "takes more than 0.001 s"},
	} {
		stdout, stderr, err := With{Limits: c.limits}.Run(t.Context(), "sh", "-c", c.script)
		if !Exceeded(err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.script, err, c.want)
		}
		if len(stdout)+len(stderr) > 0 {
			t.Errorf("%s: a part of the output is returned", c.script)
		}
	}
}

func TestOutputAtTheLimitIsWhole(t *testing.T) {
	out, err := Output(t.Context(), "head", "-c", "1048576", "/dev/zero")
	if err != nil || len(out) != 1<<20 {
		t.Errorf("got %d bytes, %v", len(out), err)
	}
}

func TestTailKeepsTheEnd(t *testing.T) {
	out, err := Tail(t.Context(), "sh", "-c", "yes | head -n 2000000; echo end >&2")
	if err != nil {
		t.Fatal(err)
	}
	if len(out) != maxTailBytes || LastLine(out) != "end" {
		t.Errorf("got %d bytes that end with %q", len(out), LastLine(out))
	}
}
