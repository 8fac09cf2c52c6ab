package archtest

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// CI trusts the exit code of scripts/test.sh, so a failure must survive its parallel steps.
func TestFailedStepFailsTheRun(t *testing.T) {
	const script = `
		source scripts/steps.sh
		step_first() { $command | cat; echo "first went on"; }
		step_second() { true; }
		step_beside() { true; }
		left() { step first; step second; }
		right() { step beside; }
		side_by_side left right
		summary`
	for command, passes := range map[string]bool{"true": true, "false": false} {
		cmd := exec.Command("bash", "-uc", script)
		cmd.Dir = root
		cmd.Env = append(cmd.Environ(), "command="+command)
		out, err := cmd.CombinedOutput()
		if (err == nil) != passes || strings.Contains(string(out), "first went on") != passes {
			t.Errorf("a step that runs %s: %v\n%s", command, err, out)
		}
		for _, name := range []string{"second", "beside"} {
			if !regexp.MustCompile(name + ` +\d+:\d\d  ok`).Match(out) {
				t.Errorf("step %s did not pass:\n%s", name, out)
			}
		}
	}
}
