package integration

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/service"
)

var (
	dataFaults   = flag.Int("data-faults", 3, "faults in each cluster of TestDataFaults")
	dataClusters = flag.Int("data-clusters", 1, "clusters of TestDataFaults, side by side")
)

const (
	ledgerTTL  = 5 * time.Second
	ledgerLoss = 8 * time.Second
)

// ledger is a cluster whose program records its SQLite commits. Each folder lies on a card of its own.
type ledger struct {
	*folders
	cards   map[*agent]*lab.Card
	record  string
	keepers []*agent // the devices with data
}

func newLedger(t *testing.T, keepers int) *ledger {
	lab.NeedCommand(t, "python3", "python3")
	c := &ledger{folders: newFolders(t, 3), cards: map[*agent]*lab.Card{}, record: filepath.Join(t.TempDir(), "record")}
	c.keepers = c.agents[:keepers]
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--ttl", ledgerTTL.String(), "--max-loss", ledgerLoss.String(), "--data", c.dirs[a], "ledger", "--",
			"python3", "testdata/ledger.py", c.dirs[a] + "/db", c.record}
	}
	for _, a := range c.keepers {
		c.cards[a] = lab.NewCard(t, t.TempDir(), 512)
		c.dirs[a] = filepath.Join(c.cards[a].Dir, "state")
		if err := os.Mkdir(c.dirs[a], 0o755); err != nil {
			t.Fatal(err)
		}
		c.run(a)
	}
	return c
}

// awaitHolder waits until a program runs on one of these devices with a token above after, and the others are ready.
func (c *folders) awaitHolder(name string, after uint64, among ...*agent) (holder *agent, token uint64) {
	c.t.Helper()
	lab.Eventually(c.t, name+" runs, with ready standbys", 90*time.Second*slowness, func() error {
		status, err := among[0].status()
		s, _ := service.Find(status.Services, name)
		unready := slices.DeleteFunc(slices.Clone(among), func(a *agent) bool {
			return slices.ContainsFunc(s.Standbys, func(b api.Standby) bool { return b.DeviceName == a.name() && b.Ready && b.Data != nil })
		})
		if len(unready) != 1 || unready[0].name() != s.DeviceName || s.State != api.ServiceRunning || s.Token <= after {
			time.Sleep(100 * time.Millisecond) // spares the processor
			return fmt.Errorf("%+v, %v", s, err)
		}
		holder = unready[0]
		token = s.Token
		return nil
	})
	return holder, token
}

// settled is awaitHolder, and also waits for a commit.
func (c *ledger) settled(after uint64, among ...*agent) (holder *agent, token uint64) {
	c.t.Helper()
	before, _ := os.ReadFile(c.record)
	lab.Eventually(c.t, "the program commits", 90*time.Second*slowness, func() error {
		holder, token = c.awaitHolder("ledger", after, among...)
		if text, _ := os.ReadFile(c.record); !strings.Contains(string(text[len(before):]), fmt.Sprintf("commit %d ", token)) {
			return errors.New("it does not")
		}
		return nil
	})
	return holder, token
}

func (c *ledger) without(a *agent) []*agent {
	return slices.DeleteFunc(slices.Clone(c.keepers), func(b *agent) bool { return a == b })
}

func (c *ledger) powerOff(a *agent) {
	a.proc.Kill()
	c.proc[a].Kill()
	c.cards[a].CutPower()
}

func (c *ledger) powerOn(a *agent) {
	a.start()
	c.run(a)
}

// losses checks that each start has found a sound database with a prefix of the rows. It returns the time
// that the lost commits span, by the token of the run that made them.
func (c *ledger) losses() map[uint64]time.Duration {
	c.t.Helper()
	type row struct {
		total     int64
		committed time.Duration
	}
	text, _ := os.ReadFile(c.record)
	states := []row{{}}
	losses := map[uint64]time.Duration{}
	var lastCommit time.Duration
	var lastToken uint64
	for line := range strings.Lines(string(text)) {
		var event string
		var token uint64
		var rows int
		var r row
		if _, err := fmt.Sscan(line, &event, &token, &rows, &r.total, &r.committed); err != nil || !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		switch {
		case event == "begin" && token == lastToken:
			states = append(states, row{total: r.total})
		case event == "commit" && token == lastToken:
			states[rows] = r
			lastCommit = r.committed
		case event == "start" && rows < len(states) && states[rows].total == r.total:
			losses[lastToken] += 0
			if i := slices.IndexFunc(states[rows+1:], func(r row) bool { return r.committed != 0 }); i >= 0 {
				losses[lastToken] = max(lastCommit-states[rows+1+i].committed, 1)
			}
			states = states[:rows+1]
			lastToken = token
		default:
			c.t.Fatalf("after %d rows of token %d: %s", len(states)-1, lastToken, line)
		}
	}
	return losses
}

// fault causes one fault, and ends it. lossless is true if no commit may be missing afterwards.
func (c *ledger) fault(kind int, holder, standby *agent, token uint64) (lossless bool) {
	failover := func() {
		var set api.DataSet
		lab.Eventually(c.t, "the holder loses the lock, or has no standby", time.Minute*slowness, func() (err error) {
			if set, err = standby.client.Data(c.t.Context(), "ledger", set.Tag); set.Token == token && len(set.Current) > 1 {
				return errors.New("it has both")
			}
			return err
		})
		// On a busy machine the standbys may just have left the set, and then must not take over.
		if slices.Contains(set.Current, set.Device) {
			c.settled(token, c.without(holder)...)
		}
	}
	switch kind {
	case 0:
		c.powerOff(holder)
		failover()
		c.powerOn(holder)
	case 1:
		logged := len(c.proc[holder].Log())
		if _, err := standby.cli("", "locks", "move", "ledger", standby.name()); err == nil {
			c.settled(token, c.keepers...)
			// On a busy machine the lease may end before or during the move, which is a failover.
			log := c.proc[holder].Log()[logged:]
			return strings.Contains(log, "goes to another device") && !strings.Contains(log, "the lease has ended")
		}
	case 2:
		c.cards[holder].Fail()
		failover()
		c.powerOff(holder)
		c.powerOn(holder)
	case 3:
		c.powerOff(standby)
		c.powerOn(standby)
	case 4:
		c.net.Isolate(holder.i)
		failover()
		c.net.Heal()
	case 5:
		c.proc[holder].Kill()
		c.run(holder)
		c.settled(token, c.keepers...)
	case 6:
		for _, a := range c.keepers {
			c.powerOff(a)
		}
		for _, a := range c.keepers {
			c.powerOn(a)
		}
	case 7:
		holder.proc.Kill()
		holder.start()
	}
	return false
}

func TestDataFaults(t *testing.T) {
	t.Parallel()
	for seed := range *dataClusters {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			const kinds = 8
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			c := newLedger(t, 2+seed%2)
			holder, token := c.settled(0, c.keepers...)
			for n := range *dataFaults {
				kind := n
				if n >= kinds {
					kind = r.IntN(kinds)
				}
				time.Sleep(time.Duration(r.IntN(1500)) * time.Millisecond) // any moment between two versions
				t.Logf("fault %d, of kind %d: %s has token %d", n, kind, holder.name(), token)
				if c.fault(kind, holder, c.without(holder)[r.IntN(len(c.keepers)-1)], token) && c.losses()[token] > 0 {
					t.Fatal("a planned move has lost commits")
				}
				holder, token = c.settled(0, c.keepers...)
			}
			var worst time.Duration
			for _, loss := range c.losses() {
				worst = max(worst, loss)
			}
			if t.Logf("%d faults, %d takeovers, worst loss %v", *dataFaults, len(c.losses())-1, worst); worst > ledgerLoss+ledgerTTL {
				t.Error("that is more than --max-loss and one TTL")
			}
		})
	}
}

func (a *agent) prints(want string, args ...string) {
	a.t.Helper()
	if out, err := a.cli("", args...); !strings.Contains(fmt.Sprint(out, err), want) {
		a.t.Fatalf("%v does not say %q: %s%v", args, want, out, err)
	}
}

func (a *agent) savedStates(name string) []replica.Saved {
	a.t.Helper()
	var list struct{ History []replica.Saved }
	if err := json.Unmarshal([]byte(a.must("data", "list", "--json", name)), &list); err != nil {
		a.t.Fatal(err)
	}
	return list.History
}

// A device without the service exports a saved state, imports it, and drops what that has replaced.
func TestDataHistory(t *testing.T) {
	t.Parallel()
	c := newFolders(t, 3)
	one := c.agents[0]
	voter := c.agents[2]
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--data", c.dirs[a], "flows", "--", "sleep", "1000"}
	}
	write := func(text string) {
		if err := os.WriteFile(c.dirs[one]+"/flows.json", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	find := func(reason history.Reason) (id string) {
		lab.Eventually(t, "a state is saved", time.Minute, func() error {
			states := voter.savedStates("flows")
			i := slices.IndexFunc(states, func(s replica.Saved) bool { return s.Reason == reason })
			if i < 0 {
				return fmt.Errorf("%+v", states)
			}
			id = fmt.Sprint(states[i].ID)
			return nil
		})
		return id
	}
	write("years of work")
	c.run(one)
	c.awaitHolder("flows", 0, one)
	c.run(c.agents[1])
	_, token := c.awaitHolder("flows", 0, c.agents[:2]...)
	write("")
	archive := t.TempDir() + "/x.tar"
	voter.must("data", "export", "FLOWS", "--id", find(history.Deletion), archive)
	voter.prints("before a file was removed or emptied", "data", "list", "flows")

	write("the wrong thing")
	outside := t.TempDir() + "/outside.tar"
	if out, err := exec.Command("tar", "-cf", outside, "-C", "/", "etc/passwd").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	voter.prints("layout is in doubt", "data", "import", "--yes", "flows", outside)
	voter.prints("nothing was changed", "data", "import", "flows", archive)
	voter.prints("runs on that data", "data", "import", "--yes", "flows", archive)
	if got := c.content(one, false); got["flows.json"] != "years of work" {
		t.Errorf("the program runs on %v", got)
	}
	c.awaitHolder("flows", token, c.agents[:2]...)

	for _, s := range voter.savedStates("flows") {
		if s.Kept {
			voter.prints("KEPT: before `data use`", "data", "drop", "flows", "--id", fmt.Sprint(s.ID))
		}
	}
	if slices.ContainsFunc(voter.savedStates("flows"), func(s replica.Saved) bool { return s.Kept }) {
		t.Error("a dropped state is still listed")
	}
}

func TestDataCommands(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "sqlite3", "sqlite3")
	c := newLedger(t, 2)
	voter := c.agents[2]
	holder, token := c.settled(0, c.keepers...)
	standby := c.without(holder)[0]
	holder.prints(" s behind", "service", "status", "ledger")

	// The standby is off for too long, and returns when the holder has died.
	c.proc[standby].Kill()
	lab.Eventually(t, "the standby leaves the set", time.Minute, func() error {
		if set, err := voter.client.Data(t.Context(), "ledger", ""); len(set.Current) != 1 {
			return fmt.Errorf("%+v, %v", set, err)
		}
		return nil
	})
	dir := t.TempDir()
	voter.must("data", "export", "ledger", dir+"/all.tar")
	const inspect = `cd "$0" && tar xf all.tar && sqlite3 ".$1/db" 'pragma integrity_check; select count(*) > 0 from ledger'`
	if out, err := exec.Command("sh", "-c", inspect, dir, c.dirs[holder]).CombinedOutput(); string(out) != "ok\n1\n" {
		t.Errorf("the export: %v: %s", err, out)
	}
	c.powerOff(holder)
	c.run(standby)
	if found := voter.awaitFinding("data_outdated", "only on "+holder.name(), "last change", "Start "+holder.name()); len(found.Also) != 1 ||
		!strings.Contains(found.Also[0].Command, "data use ledger "+standby.name()) {
		t.Errorf("%+v", found)
	}
	voter.prints("it needs --data", "lock", "--try", "ledger", "--", "true")
	voter.prints("nothing was changed", "data", "use", "ledger", standby.name())
	voter.prints("will lose all changes since", "data", "use", "--yes", "ledger", standby.name())
	c.powerOn(holder)
	_, token = c.settled(token, c.keepers...)
	voter.awaitFinding("data_kept", holder.name())

	// A mistake is undone.
	var earlier replica.Saved
	lab.Eventually(t, "the new standby has a restore point of its own", time.Minute, func() error {
		states := voter.savedStates("ledger")
		i := slices.IndexFunc(states, func(s replica.Saved) bool { return s.DeviceName == holder.name() && s.Reason == history.Routine })
		if i < 0 {
			return fmt.Errorf("%+v", states)
		}
		earlier = states[i]
		return nil
	})
	if err := os.WriteFile(c.dirs[standby]+"/mistake", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	voter.prints("no device has a restore point", "data", "restore", "--yes", "ledger", "--at", "2h ago")
	voter.prints("no device has a saved state", "data", "restore", "--yes", "ledger", "--id", "999999")
	voter.prints("runs on that data, on "+holder.name(), "data", "restore", "--yes", "ledger", "--id", fmt.Sprint(earlier.ID))
	c.settled(token, c.keepers...)
	if _, err := os.Stat(c.dirs[standby] + "/mistake"); err == nil || c.losses()[token] == 0 {
		t.Error("the restore has undone nothing")
	}
	voter.prints("stop it there first", "data", "forget", "ledger")
}

// The device that converts the folder has never had its files.
func TestFilesBecomeData(t *testing.T) {
	t.Parallel()
	c := newFolders(t, 2)
	one := c.agents[0]
	two := c.agents[1]
	one.must("lock", "--files", c.dirs[one], "notes", "--", "sh", "-c", `echo milk >"$0/list"`, c.dirs[one])
	name := "notes"
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--data", c.dirs[a], name, "--", "sleep", "1000"}
	}
	c.run(two)
	c.awaitHolder(name, 0, two)
	one.prints("notes", "files")
	c.run(one)
	c.awaitHolder(name, 0, one, two)
	lab.Eventually(t, "the cluster drops its copy", time.Minute, func() error {
		if out := one.must("files", "--json"); strings.Contains(out, "notes") {
			return errors.New(out)
		}
		return nil
	})
	if got := c.content(two, false); got["list"] != "milk\n" {
		t.Errorf("the program runs on %v", got)
	}

	// A program that began with nothing does not replace real files.
	name = "fresh"
	c.dirs = map[*agent]string{one: t.TempDir(), two: t.TempDir()}
	if err := os.WriteFile(c.dirs[two]+"/real", []byte("years"), 0o644); err != nil {
		t.Fatal(err)
	}
	c.run(one)
	_, token := c.awaitHolder(name, 0, one)
	c.run(two)
	one.awaitFinding("data_choice", two.name())
	one.must("data", "use", "--yes", name, two.name())
	c.awaitHolder(name, token, one, two)
	if got := c.content(one, false); got["real"] != "years" {
		t.Errorf("the standby has %v", got)
	}
}

func TestDataPassesABrokerOnlyOnRequest(t *testing.T) {
	t.Parallel()
	devices, _ := throughBroker(t, false)
	devices.form()
	one := devices.agents[0]
	two := devices.agents[1]
	c := &folders{cluster: devices, dirs: map[*agent]string{one: t.TempDir(), two: t.TempDir()}, proc: map[*agent]*lab.Process{}}
	photo := make([]byte, 1<<20) // larger than an MQTT message, also when compressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(photo)
	if err := os.WriteFile(c.dirs[one]+"/photo", photo, 0o644); err != nil {
		t.Fatal(err)
	}
	options := []string{"lock", "--restart"}
	c.args = func(a *agent) []string {
		return slices.Concat(options, []string{"--data", c.dirs[a], "album", "--", "sleep", "1000"})
	}
	c.run(one)
	c.awaitHolder("album", 0, one)
	c.run(two)
	one.awaitFinding("data_stuck", two.name(), "--data-over-mqtt")
	if len(c.content(two, false)) > 0 {
		t.Fatal("files have passed the broker")
	}

	c.proc[two].Kill()
	options = append(options, "--data-over-mqtt")
	c.run(two)
	c.awaitHolder("album", 0, one, two)
	if c.content(two, false)["photo"] != string(photo) {
		t.Error("the standby is ready without the file")
	}
}
