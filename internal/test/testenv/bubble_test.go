package testenv

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestBubbleEndsAnEndlessWait(t *testing.T) {
	const inChild = "EDGERAFT_TEST_ENDLESS_WAIT"
	if os.Getenv(inChild) != "" {
		Bubble(t, func(*testing.T) {
			for range time.Tick(time.Minute) {
			}
		})
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=1m")
	child.Env = append(child.Environ(), inChild+"=1")
	out, err := child.CombinedOutput()
	for _, want := range []string{t.Name() + " still runs after 24h", "bubble_test.go"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the child has ended with %v, and its output lacks %q:\n%s", err, want, out)
		}
	}
}
