package runner

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestWatch(t *testing.T) {
	for _, c := range []struct {
		name string
		ok   func(i int) bool
		want time.Duration // time until the program counts as hanging
	}{
		{"never ready", func(int) bool { return false }, 127*firstCheck + 13*CheckEvery}, // 7 quick checks; the last 3 are after CheckGrace
		{"hangs later", func(i int) bool { return i <= 5 }, firstCheck + (4+CheckFailures)*CheckEvery},
		{"slow now and then", func(i int) bool { return i == 1 || i%CheckFailures == 0 || i > 100 }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				hangs, calls, began := make(chan error, 1), 0, time.Now()
				watch(ctx, CheckGrace, func(context.Context) error {
					if calls++; c.ok(calls) {
						return nil
					}
					return errors.New("no answer")
				}, hangs)
				took := time.Since(began)
				if c.want == 0 {
					took = 0
				}
				if len(hangs) > 0 != (c.want > 0) || took != c.want {
					t.Errorf("after %v the program counts as hanging %d times, want after %v", took, len(hangs), c.want)
				}
			})
		})
	}
}

// Background processes of a check end with the check.
func TestCheckLeavesNothing(t *testing.T) {
	held, closed := makeFifo(t), make(chan error)
	go func() {
		_, err := os.ReadFile(held) // returns when no process has the file open
		closed <- err
	}()
	o := Options{Check: "exec 3> " + held + "; sleep 1000 & exit 0"}
	if err := errors.Join(o.CheckOnce(t.Context(), 7), <-closed); err != nil {
		t.Error(err)
	}
}

func TestCheckIsInNoArgumentAndNoChildsEnvironment(t *testing.T) {
	seen := t.TempDir() + "/seen"
	o := Options{Check: "# MARKED\n{ cat /proc/$$/cmdline; env; } >" + seen + "; test \"$EDGERAFT_TOKEN\" = '7'"}
	err := o.CheckOnce(t.Context(), 7)
	if text, _ := os.ReadFile(seen); err != nil || !strings.HasPrefix(string(text), "sh\x00") || strings.Contains(string(text), "MARKED") {
		t.Errorf("%.200q, %v", text, err)
	}
}
