package agent

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// whyFault is one fault of a device or its cluster, with the expected answer of `edgeraft why` on
// one device.
type whyFault struct {
	fault string
	do    func() // causes the fault; nil: the fault exists already
	asked *harness.Agent
	code  string
	says  []string // parts of the first line
	next  string   // the beginning of the command on the second line
	// mend follows the advice of the second line. Then the device must be healthy. nil: the next
	// fault builds on this one.
	mend func(next string)
	by   func(stdin string, args ...string) (string, error) // runs the command line; nil: asked.CLI
}

// whyScenes are groups of faults with real processes. Each group has its own network.
var whyScenes = []struct {
	about  string
	faults func(*testing.T) []whyFault
}{
	{"one device", oneDevice},
	{"no room for a database", noRoomToStart},
	{"several found together", foundingTogether},
	{"a member's storage", storageOfAMember},
	{"the network", networkFaults},
	{"one way", oneWayOut},
	{"wrong keys and names", wrongKeysAndNames},
	{"admission", admission},
	{"a broker", brokerFaults},
	{"full disks", fullDisks},
	{"stuck disks", stuckDisks},
	{"given up for lost", givenUp},
}

// For each fault, the first line of `edgeraft why` names the true cause, and the second line has
// the next command. If a test can run that command, it does, and the device is healthy again.
func TestWhyNamesTheCause(t *testing.T) {
	t.Parallel()
	w := &whyTally{}
	var together sync.WaitGroup // the scenes mostly wait, so they run in parallel
	for _, s := range whyScenes {
		together.Go(func() {
			t.Run(s.about, func(t *testing.T) {
				w.scenes.Add(1)
				w.play(t, s.faults(t))
			})
		})
	}
	together.Wait()
	t.Logf("%d of %d causes named; %d times a device that hears the leader said the same as the others", w.named.Load(), w.faults.Load(), w.agreed.Load())
	if n := w.named.Load(); n < 20 && int(w.scenes.Load()) == len(whyScenes) { // otherwise -run selected only some scenes
		t.Errorf("%d faults are too few", n)
	}
}

// whyTally counts the scenes, their faults, the correctly named causes, and the devices with equal
// answers.
type whyTally struct{ scenes, faults, named, agreed atomic.Int32 }

func (w *whyTally) play(t *testing.T, faults []whyFault) {
	w.faults.Add(int32(len(faults)))
	for _, f := range faults {
		if f.do != nil {
			f.do()
		}
		first, next := f.await(t)
		w.named.Add(1)
		w.agreed.Add(int32(awaitOneTruth(t, f.asked.Net, f.fault)))
		t.Logf("%s\n\t%s\n\tNext: %s", f.fault, first, next)
		if f.mend != nil {
			f.mend(next)
			awaitWell(t, f.asked, "after "+f.fault)
		}
	}
}

// await waits until the command names the cause. The exit code is 1 if a person has to act.
func (f whyFault) await(t *testing.T) (first, next string) {
	t.Helper()
	ask := f.by
	if ask == nil {
		ask = f.asked.CLI
	}
	lab.Eventually(t, "why names the cause of: "+f.fault, 60*time.Second*harness.Slowness, func() error {
		out, err := ask("", "why", "--json")
		var found api.Finding
		if json.Unmarshal([]byte(out), &found) != nil || found.Code != f.code {
			return fmt.Errorf("it says %s (%v), want the code %s", out, err, f.code)
		}
		code := 0
		if (api.Answer{Level: found.Level}).NeedsPerson() {
			code = 1
		}
		out, err = ask("", "why")
		wrong := fmt.Errorf("it says %q (%v), want %q, %q and Next: %s", out, err, f.code, f.says, f.next)
		var lines []string
		if lines = strings.Split(out, "\n"); harness.ExitCodeOf(err) != code || len(lines) != 3 {
			return wrong
		}
		for _, part := range f.says {
			if !strings.Contains(lines[0], part) {
				return wrong
			}
		}
		var ok bool
		first = lines[0]
		if next, ok = strings.CutPrefix(lines[1], "Next: "); !ok || !strings.HasPrefix(next, f.next) {
			return wrong
		}
		return nil
	})
	return first, next
}

// awaitOneTruth waits until all devices that hear the same leader have the same answer and the same
// first finding. It returns the number of these devices.
func awaitOneTruth(t *testing.T, net *lab.Network, fault string) (devices int) {
	t.Helper()
	lab.Eventually(t, "all devices say the same of: "+fault, 30*time.Second*harness.Slowness, func() error {
		devices = 0
		said := map[string]string{} // by cluster ID
		for _, a := range harness.AgentsOn(net) {
			st, err := a.Status()
			if err != nil || st.Cluster.Leader == "" {
				continue // the agent is stopped or isolated
			}
			devices++
			text := st.Answer.Level + ": " + st.Answer.Text
			if len(st.Findings) > 0 {
				text += " " + st.Findings[0].Code + ": " + st.Findings[0].Text
			}
			if other, ok := said[st.Cluster.ID]; ok && other != text {
				return fmt.Errorf("%s says %q, another device %q", a.Name(), text, other)
			}
			said[st.Cluster.ID] = text
		}
		return nil
	})
	return devices
}

// awaitWell waits until `edgeraft why` reports a healthy device, with the given words.
func awaitWell(t *testing.T, a *harness.Agent, when string, words ...string) {
	t.Helper()
	// The finding about a second cluster takes the longest: it stays for two minutes after the last
	// contact.
	lab.Eventually(t, a.Name()+" is well "+when, 3*time.Minute*harness.Slowness, func() error {
		status, err := a.Status()
		if err != nil {
			return err
		}
		verdict := "Everything is fine."
		if len(status.Members) < 3 {
			verdict = "The cluster works."
		}
		out, err := a.CLI("", "why")
		for _, word := range append([]string{verdict}, words...) {
			if err == nil && !strings.Contains(out, word) {
				err = fmt.Errorf("it does not say %q", word)
			}
		}
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// typed runs the recommended command without the remark in brackets. It gives the key on standard
// input.
func typed(a *harness.Agent, key string, more ...string) func(next string) {
	return func(next string) {
		a.T.Helper()
		line, _, _ := strings.Cut(next, "   (")
		words := strings.Fields(strings.TrimPrefix(line, "sudo "))
		if words[0] != "edgeraft" {
			if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
				a.T.Fatalf("%s: %v: %s", line, err, out)
			}
			return
		}
		if _, err := a.CLI(key+"\n", append(words[1:], more...)...); err != nil {
			a.T.Fatal(err)
		}
	}
}

// A device loses its power. All other devices report the same: after seconds without an alarm, and
// after two minutes with an alarm. Only one device runs the alarm program. When the device returns,
// all devices are healthy again.
func TestPulledPlug(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	alarm, alarms := filepath.Join(t.TempDir(), "alarm"), filepath.Join(t.TempDir(), "alarms")
	if err := os.WriteFile(alarm, []byte("#!/bin/sh\necho \"$1: $2\" >> "+alarms+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_ON_ALARM="+alarm))
	}
	harness.FormOf(t, c.Agents...)
	for _, a := range c.Agents {
		awaitWell(t, a, "with three of three", "Everything is fine. 3 devices")
	}
	off := c.Others(c.AwaitLeader(c.Agents))[0]
	off.Proc.Kill()
	pulled := time.Now()
	rest := c.Others(off)
	for _, stage := range []struct {
		code, says string
		exit       int
	}{
		{"member_silent", "No word from " + off.Name() + ".", 0},
		{"member_missing", off.Name() + " has been missing since ", 1},
	} {
		for _, a := range rest {
			lab.Eventually(t, a.Name()+" says "+stage.code, 5*time.Minute*harness.Slowness, func() error {
				st, err := a.Status()
				if err != nil || len(st.Findings) == 0 || st.Findings[0].Code != stage.code || !strings.Contains(st.Findings[0].Text, stage.says) {
					return fmt.Errorf("%+v, %v", st.Findings, err)
				}
				return nil
			})
			t.Logf("%s says %s after %v", a.Name(), stage.code, time.Since(pulled).Round(100*time.Millisecond))
			if _, err := a.CLI("", "status"); harness.ExitCodeOf(err) != stage.exit {
				t.Errorf("status on %s: %v, want exit code %d", a.Name(), err, stage.exit)
			}
			a.AwaitLog("code=" + stage.code)
			t.Logf("its journal does after %v", time.Since(pulled).Round(100*time.Millisecond))
		}
		awaitOneTruth(t, net, stage.code)
	}
	lab.Eventually(t, "people are told", 60*time.Second*harness.Slowness, func() error {
		_, err := os.Stat(alarms)
		return err
	})
	off.Start()
	for _, a := range c.Agents {
		awaitWell(t, a, "with all back")
	}
	lab.Eventually(t, "people are told once", 30*time.Second*harness.Slowness, func() error {
		text, _ := os.ReadFile(alarms)
		begun, over, ok := strings.Cut(string(text), "\nover: ")
		if said := off.Name() + " has been missing since "; !ok || !strings.HasPrefix(begun, "problem: "+said) || !strings.HasPrefix(over, said) || strings.Count(over, "\n") != 1 {
			return fmt.Errorf("the alarms are %q", text)
		}
		return nil
	})
	off.Proc.Terminate(30 * time.Second * harness.Slowness) // an intended stop causes no alarm
	lab.Eventually(t, "it counts as restarting", 30*time.Second*harness.Slowness, func() error {
		for _, a := range rest {
			st, err := a.Status()
			if err != nil || !slices.ContainsFunc(st.Members, func(m api.Member) bool { return m.Name == off.Name() && m.State == api.MemberRestarting }) {
				return fmt.Errorf("%s: %+v, %v", a.Name(), st.Members, err)
			}
			if st.Answer.Level != api.LevelWait {
				t.Errorf("%s: %+v", a.Name(), st.Answer)
			}
		}
		return nil
	})
}

func writeFile(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}
