package failover

import (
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
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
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
	*harness.Folders
	cards   map[*harness.Agent]*lab.Card
	record  string
	keepers []*harness.Agent // the devices with data
}

func newLedger(t *testing.T, keepers int) *ledger {
	lab.NeedCommand(t, "python3", "python3")
	c := &ledger{Folders: harness.NewFolders(t, 3), cards: map[*harness.Agent]*lab.Card{}, record: filepath.Join(t.TempDir(), "record")}
	c.keepers = c.Agents[:keepers]
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--ttl", ledgerTTL.String(), "--max-loss", ledgerLoss.String(), "--data", c.Dirs[a], "ledger", "--",
			"python3", "testdata/ledger.py", c.Dirs[a] + "/db", c.record}
	}
	for _, a := range c.keepers {
		c.cards[a] = lab.NewCard(t, t.TempDir(), 512)
		c.Dirs[a] = filepath.Join(c.cards[a].Dir, "state")
		if err := os.Mkdir(c.Dirs[a], 0o755); err != nil {
			t.Fatal(err)
		}
		runSync(c.Folders, a)
	}
	return c
}

// settled is awaitHolder, and also waits for a commit.
func (c *ledger) settled(after uint64, among ...*harness.Agent) (holder *harness.Agent, token uint64) {
	c.T.Helper()
	before, _ := os.ReadFile(c.record)
	lab.Eventually(c.T, "the program commits", 90*time.Second*harness.Slowness, func() error {
		holder, token = awaitHolder(c.Folders, "ledger", after, among...)
		if text, _ := os.ReadFile(c.record); !strings.Contains(string(text[len(before):]), fmt.Sprintf("commit %d ", token)) {
			return errors.New("it does not")
		}
		return nil
	})
	return holder, token
}

func (c *ledger) without(a *harness.Agent) []*harness.Agent {
	return slices.DeleteFunc(slices.Clone(c.keepers), func(b *harness.Agent) bool { return a == b })
}

func (c *ledger) powerOff(a *harness.Agent) {
	a.Proc.Kill()
	c.Proc[a].Kill()
	c.cards[a].CutPower()
}

func (c *ledger) powerOn(a *harness.Agent) {
	a.Start()
	runSync(c.Folders, a)
}

// losses checks that each start has found a sound database with a prefix of the rows. It returns the time
// that the lost commits span, by the token of the run that made them.
func (c *ledger) losses() map[uint64]time.Duration {
	c.T.Helper()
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
			c.T.Fatalf("after %d rows of token %d: %s", len(states)-1, lastToken, line)
		}
	}
	return losses
}

// fault causes one fault, and ends it. lossless is true if no commit may be missing afterwards.
func (c *ledger) fault(kind int, holder, standby *harness.Agent, token uint64) (lossless bool) {
	failover := func() {
		var set api.DataSet
		lab.Eventually(c.T, "the holder loses the lock, or has no standby", time.Minute*harness.Slowness, func() (err error) {
			if set, err = standby.Client.Data(c.T.Context(), "ledger", set.Tag); set.Token == token && len(set.Current) > 1 {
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
		logged := len(c.Proc[holder].Log())
		if _, err := standby.CLI("", "locks", "move", "ledger", standby.Name()); err == nil {
			c.settled(token, c.keepers...)
			// On a busy machine the lease may end before or during the move, which is a failover.
			log := c.Proc[holder].Log()[logged:]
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
		c.Net.Isolate(holder.Number)
		failover()
		c.Net.Heal()
	case 5:
		c.Proc[holder].Kill()
		runSync(c.Folders, holder)
		c.settled(token, c.keepers...)
	case 6:
		for _, a := range c.keepers {
			c.powerOff(a)
		}
		for _, a := range c.keepers {
			c.powerOn(a)
		}
	case 7:
		holder.Proc.Kill()
		holder.Start()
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
				t.Logf("fault %d, of kind %d: %s has token %d", n, kind, holder.Name(), token)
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

// A device without the service exports a saved state, imports it, and drops what that has replaced.
func TestDataHistory(t *testing.T) {
	t.Parallel()
	c := harness.NewFolders(t, 3)
	one := c.Agents[0]
	voter := c.Agents[2]
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--data", c.Dirs[a], "flows", "--", "sleep", "1000"}
	}
	write := func(text string) {
		if err := os.WriteFile(c.Dirs[one]+"/flows.json", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	find := func(reason packstore.Reason) (id string) {
		lab.Eventually(t, "a state is saved", time.Minute, func() error {
			states := savedStates(voter, "flows")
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
	runSync(c, one)
	awaitHolder(c, "flows", 0, one)
	runSync(c, c.Agents[1])
	_, token := awaitHolder(c, "flows", 0, c.Agents[:2]...)
	write("")
	archive := t.TempDir() + "/x.tar"
	voter.Must("data", "export", "FLOWS", "--id", find(packstore.Deletion), archive)
	prints(voter, "before a file was removed or emptied", "data", "list", "flows")

	write("the wrong thing")
	outside := t.TempDir() + "/outside.tar"
	if out, err := exec.Command("tar", "-cf", outside, "-C", "/", "etc/passwd").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	prints(voter, "layout is in doubt", "data", "import", "--yes", "flows", outside)
	prints(voter, "nothing was changed", "data", "import", "flows", archive)
	prints(voter, "runs on that data", "data", "import", "--yes", "flows", archive)
	if got := folderContent(c, one, false); got["flows.json"] != "years of work" {
		t.Errorf("the program runs on %v", got)
	}
	awaitHolder(c, "flows", token, c.Agents[:2]...)

	for _, s := range savedStates(voter, "flows") {
		if s.Kept {
			prints(voter, "nothing was changed", "data", "drop", "flows", "--id", fmt.Sprint(s.ID))
			prints(voter, "is dropped (KEPT: before `data use`", "data", "drop", "flows", "--yes", "--id", fmt.Sprint(s.ID))
		}
	}
	if slices.ContainsFunc(savedStates(voter, "flows"), func(s replica.Saved) bool { return s.Kept }) {
		t.Error("a dropped state is still listed")
	}
}

func TestDataCommands(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "sqlite3", "sqlite3")
	c := newLedger(t, 2)
	voter := c.Agents[2]
	holder, token := c.settled(0, c.keepers...)
	standby := c.without(holder)[0]
	prints(holder, " s behind", "service", "status", "ledger")

	// The standby is off for too long, and returns when the holder has died.
	c.Proc[standby].Kill()
	lab.Eventually(t, "the standby leaves the set", time.Minute, func() error {
		if set, err := voter.Client.Data(t.Context(), "ledger", ""); len(set.Current) != 1 {
			return fmt.Errorf("%+v, %v", set, err)
		}
		return nil
	})
	dir := t.TempDir()
	voter.Must("data", "export", "ledger", dir+"/all.tar")
	const inspect = `cd "$0" && tar xf all.tar && sqlite3 ".$1/db" 'pragma integrity_check; select count(*) > 0 from ledger'`
	if out, err := exec.Command("sh", "-c", inspect, dir, c.Dirs[holder]).CombinedOutput(); string(out) != "ok\n1\n" {
		t.Errorf("the export: %v: %s", err, out)
	}
	c.powerOff(holder)
	runSync(c.Folders, standby)
	if found := voter.AwaitFinding("data_outdated", "only on "+holder.Name(), "last change", "Start "+holder.Name()); len(found.Also) != 1 ||
		!strings.Contains(found.Also[0].Command, "data use ledger "+standby.Name()) {
		t.Errorf("%+v", found)
	}
	prints(voter, "it needs --data", "lock", "--try", "ledger", "--", "true")
	prints(voter, "nothing was changed", "data", "use", "ledger", standby.Name())
	prints(voter, "will lose all changes since", "data", "use", "--yes", "ledger", standby.Name())
	c.powerOn(holder)
	_, token = c.settled(token, c.keepers...)
	voter.AwaitFinding("data_kept", holder.Name())

	// A mistake is undone.
	var earlier replica.Saved
	lab.Eventually(t, "the new standby has a restore point of its own", time.Minute, func() error {
		states := savedStates(voter, "ledger")
		i := slices.IndexFunc(states, func(s replica.Saved) bool { return s.DeviceName == holder.Name() && s.Reason == packstore.Routine })
		if i < 0 {
			return fmt.Errorf("%+v", states)
		}
		earlier = states[i]
		return nil
	})
	if err := os.WriteFile(c.Dirs[standby]+"/mistake", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	prints(voter, "no device has a restore point", "data", "restore", "--yes", "ledger", "--at", "2h ago")
	prints(voter, "no device has a saved state", "data", "restore", "--yes", "ledger", "--id", "999999")
	prints(voter, "runs on that data, on "+holder.Name(), "data", "restore", "--yes", "ledger", "--id", fmt.Sprint(earlier.ID))
	c.settled(token, c.keepers...)
	if _, err := os.Stat(c.Dirs[standby] + "/mistake"); err == nil || c.losses()[token] == 0 {
		t.Error("the restore has undone nothing")
	}
	prints(voter, "stop it there first", "data", "forget", "ledger")
}

func TestEmptyBeginningReplacesNoRealFiles(t *testing.T) {
	t.Parallel()
	c := harness.NewFolders(t, 2)
	one := c.Agents[0]
	two := c.Agents[1]
	const name = "fresh"
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--data", c.Dirs[a], name, "--", "sleep", "1000"}
	}
	if err := os.WriteFile(c.Dirs[two]+"/real", []byte("years"), 0o644); err != nil {
		t.Fatal(err)
	}
	runSync(c, one)
	_, token := awaitHolder(c, name, 0, one)
	runSync(c, two)
	one.AwaitFinding("data_choice", two.Name())
	one.Must("data", "use", "--yes", name, two.Name())
	awaitHolder(c, name, token, one, two)
	if got := folderContent(c, one, false); got["real"] != "years" {
		t.Errorf("the standby has %v", got)
	}
}

func TestDataPassesABrokerOnlyOnRequest(t *testing.T) {
	t.Parallel()
	devices, _ := harness.ThroughBroker(t, false)
	devices.Form()
	one := devices.Agents[0]
	two := devices.Agents[1]
	c := &harness.Folders{Cluster: devices, Dirs: map[*harness.Agent]string{one: t.TempDir(), two: t.TempDir()}, Proc: map[*harness.Agent]*lab.Process{}}
	photo := make([]byte, 1<<20) // larger than an MQTT message, also when compressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(photo)
	if err := os.WriteFile(c.Dirs[one]+"/photo", photo, 0o644); err != nil {
		t.Fatal(err)
	}
	options := []string{"lock", "--restart"}
	c.Args = func(a *harness.Agent) []string {
		return slices.Concat(options, []string{"--data", c.Dirs[a], "album", "--", "sleep", "1000"})
	}
	runSync(c, one)
	awaitHolder(c, "album", 0, one)
	runSync(c, two)
	one.AwaitFinding("data_stuck", two.Name(), "--data-over-mqtt")
	if len(folderContent(c, two, false)) > 0 {
		t.Fatal("files have passed the broker")
	}

	c.Proc[two].Kill()
	options = append(options, "--data-over-mqtt")
	runSync(c, two)
	awaitHolder(c, "album", 0, one, two)
	if folderContent(c, two, false)["photo"] != string(photo) {
		t.Error("the standby is ready without the file")
	}
}
