package harness

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// Report is the output of doctor.
type Report struct {
	Well     bool
	Findings []struct{ Group, Check, Level, Text, Remedy, Command string }
	Exit     int
	Took     time.Duration
}

// Doctor runs `edgeraft doctor` in the network of the device. by is an optional command that runs
// it.
func (a *Agent) Doctor(by ...string) Report {
	a.T.Helper()
	argv := slices.Concat([]string{"ip", "netns", "exec", a.Net.Namespace(a.Number)}, by, Program, []string{"doctor", "--json"})
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "EDGERAFT_") }), a.Env...)
	began := time.Now()
	out, err := cmd.Output()
	r := Report{Exit: ExitCodeOf(err), Took: time.Since(began)}
	if e := json.Unmarshal(out, &r); e != nil {
		a.T.Errorf("doctor on %s: %v: %q (%v)", a.Name(), e, out, err)
	}
	return r
}

func (r Report) String() string {
	var b strings.Builder
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "\n%-7s %s: %s -> %s $ %s", f.Level, f.Check, f.Text, f.Remedy, f.Command)
	}
	return b.String()
}

// Lacks returns nil if a check has a finding with these words at this level.
func (r Report) Lacks(check, level, words string) error {
	for _, f := range r.Findings {
		if f.Check == check && f.Level == level && strings.Contains(f.Text+" -> "+f.Remedy+" $ "+f.Command, words) {
			return nil
		}
	}
	return fmt.Errorf("no %s of %q with %q among:%s", level, check, words, r)
}

func (r Report) Must(t *testing.T, check, level, words string) {
	t.Helper()
	if err := r.Lacks(check, level, words); err != nil {
		t.Error(err)
	}
}

// Complaints returns the checks with warnings or errors.
func (r Report) Complaints() (out []string) {
	for _, f := range r.Findings {
		if f.Level == "warning" || f.Level == "error" {
			out = append(out, f.Check)
		}
	}
	return out
}
