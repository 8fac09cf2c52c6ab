package programs

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// branch is a device with its card and its bank program.
type branch struct {
	*harness.Agent
	card      *lab.Card
	teller    *teller
	customers sync.WaitGroup
	acked     atomic.Int64
}

// bank is the example on three devices, and what its customers were told.
type bank struct {
	*harness.Cluster
	branches []*branch
	script   string
	credit   int // what a deposit adds to its account
	closing  atomic.Bool
	accounts atomic.Int64

	mu       sync.Mutex
	balances map[string]int  // that every device must have
	unsure   map[string]bool // the accounts whose last deposit had no answer
}

func newBank(c *harness.Cluster) *bank {
	b := &bank{Cluster: c, script: firstBank, credit: depositAmount, balances: map[string]int{}, unsure: map[string]bool{}}
	for _, a := range c.Agents {
		br := &branch{Agent: a, card: lab.NewCard(c.T, c.T.TempDir(), 256)}
		a.Env = append(a.Env, "EDGERAFT_DATA_DIR="+filepath.Join(br.card.Dir, "data"))
		c.T.Cleanup(br.customers.Wait)
		b.branches = append(b.branches, br)
	}
	c.Form()
	for _, br := range b.branches {
		br.teller = startTeller(br.Agent, b.script)
	}
	return b
}

// deposit makes deposits on a device until the bank closes or the program ends. It changes to a new account
// after a deposit without an answer, so only the last deposit to an account can be in doubt.
func (b *bank) deposit(br *branch) {
	var account string
	for !b.closing.Load() {
		if account == "" {
			// Long names soon make a checkpoint due.
			account = fmt.Sprintf("%05d-%s", b.accounts.Add(1), strings.Repeat("x", 2000))
		}
		answer, err := br.teller.ask(fmt.Sprintf("deposit %s %d", account, depositAmount))
		b.mu.Lock()
		if err != nil || strings.HasPrefix(answer, "error:") {
			b.unsure[account] = true
			account = ""
		} else {
			b.balances[account] += b.credit
			br.acked.Add(1)
			if want := b.balances[account]; answer != strconv.Itoa(want) {
				b.T.Errorf("a deposit to %.5s on %s returned %q, want %d", account, br.Name(), answer, want)
			}
		}
		b.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// during runs faults while all devices take deposits, and then checks the accounts.
func (b *bank) during(what string, faults func()) {
	b.T.Helper()
	b.closing.Store(false)
	for _, br := range b.branches {
		br.customers.Go(func() { b.deposit(br) })
	}
	b.awaitDeposits(b.branches...)
	faults()
	b.awaitDeposits(b.branches...)
	b.closing.Store(true)
	for _, br := range b.branches {
		br.customers.Wait()
	}
	b.audit("after " + what)
}

func (b *bank) awaitDeposits(on ...*branch) {
	b.T.Helper()
	const more = 6
	var goals []int64
	for _, br := range on {
		goals = append(goals, br.acked.Load()+more)
	}
	for i, br := range on {
		lab.Eventually(b.T, "more deposits on "+br.Name(), 90*time.Second*harness.Slowness, func() error {
			if missing := goals[i] - br.acked.Load(); missing > 0 {
				return fmt.Errorf("%d are missing", missing)
			}
			return nil
		})
	}
}

// cutPower stops devices at one moment. Their cards keep only what was flushed.
func (b *bank) cutPower(of ...*branch) {
	for _, br := range of {
		br.Proc.Pause()
	}
	for _, br := range of {
		br.teller.kill()
		br.Proc.Kill()
		br.card.CutPower()
		br.customers.Wait()
	}
}

func (b *bank) boot(devices ...*branch) {
	for _, br := range devices {
		br.Start()
	}
	for _, br := range devices {
		br.teller = startTeller(br.Agent, b.script)
		br.customers.Go(func() { b.deposit(br) })
	}
}

// replace gives a device that is switched off an empty card, and makes it a new member.
func (b *bank) replace(br, helper *branch) {
	b.T.Helper()
	if err := os.RemoveAll(filepath.Join(br.card.Dir, "data")); err != nil {
		b.T.Fatal(err)
	}
	b.AwaitLeader(b.Others(br.Agent))
	helper.MustDecide(b.T, "members", "remove", br.Name())
	br.Start()
	b.AwaitMembers()
	br.teller = startTeller(br.Agent, b.script)
	br.customers.Go(func() { b.deposit(br) })
}

func (b *bank) balance(br *branch, account string) (balance int) {
	b.T.Helper()
	lab.Eventually(b.T, "a balance on "+br.Name(), 90*time.Second*harness.Slowness, func() error {
		answer, err := br.teller.ask("balance " + account)
		if err == nil {
			balance, err = strconv.Atoi(answer)
		}
		return err
	})
	return balance
}

func (b *bank) total() (sum int) {
	for _, balance := range b.balances {
		sum += balance
	}
	return sum
}

// audit reads every account on every device. The first device decides on a deposit without an answer.
func (b *bank) audit(when string) {
	b.T.Helper()
	for account := range b.unsure {
		got := b.balance(b.branches[0], account)
		if acked := b.balances[account]; got != acked && got != acked+b.credit {
			b.T.Errorf("%s: account %.5s has %d, want %d or one deposit more", when, account, got, acked)
		}
		b.balances[account] = got
	}
	b.T.Logf("%s: %d in all accounts, %d more deposits without an answer", when, b.total(), len(b.unsure))
	clear(b.unsure)
	for _, br := range b.branches {
		for account, want := range b.balances {
			if got := b.balance(br, account); got != want {
				b.T.Fatalf("%s: account %.5s has %d on %s, want %d", when, account, got, br.Name(), want)
			}
		}
		st, err := br.Status()
		if err != nil {
			b.T.Fatal(err)
		}
		if len(st.Objects) != 1 || st.Objects[0].Checkpoint == 0 || len(st.Objects[0].Differing) > 0 {
			b.T.Fatalf("%s: %s has the objects %+v, want one with a checkpoint on which all agree", when, br.Name(), st.Objects)
		}
	}
}

// goBack restores a backup under the running programs. The deposits after the backup are gone.
func (b *bank) goBack() {
	b.T.Helper()
	file := filepath.Join(b.T.TempDir(), "bank.backup")
	b.branches[1].MustDecide(b.T, "backup", "--overwrite", file)
	saved := maps.Clone(b.balances)
	b.during("a backup", func() {})
	b.branches[2].MustDecide(b.T, "restore", "--yes", file)
	for account := range b.balances {
		b.balances[account] = saved[account]
	}
	b.audit("after a restore")
}

// upgrade starts version 2 of the program on one device after the other.
func (b *bank) upgrade() {
	b.T.Helper()
	b.script, b.credit = bankWithFee, depositAmount-1
	for i, br := range b.branches {
		if i > 0 {
			if answer, err := br.teller.ask("deposit late 5"); err != nil || !strings.Contains(answer, "version") {
				b.T.Fatalf("the old program on %s answered %q, %v; want a refusal of its version", br.Name(), answer, err)
			}
		}
		br.teller.kill()
		br.teller = startTeller(br.Agent, b.script)
		b.balance(br, "bonus") // the new version is in force when the program answers
	}
	b.balances["bonus"], b.balances["late"] = 1, 0
}

func (b *bank) survive() {
	b.during("power cuts of the leader and of a follower", func() {
		leader := b.AwaitLeader(b.Agents).Number - 1
		for _, i := range []int{leader, (leader + 1) % 3} {
			b.cutPower(b.branches[i])
			b.awaitDeposits(b.branches[(i+1)%3], b.branches[(i+2)%3])
			b.boot(b.branches[i])
			b.awaitDeposits(b.branches[i])
		}
	})
	b.during("a power cut of all", func() {
		b.cutPower(b.branches...)
		b.boot(b.branches...)
	})
	b.goBack()
	b.upgrade()
	withoutFee := b.total()
	b.during("a new version and a fresh device", func() {
		b.cutPower(b.branches[2])
		b.replace(b.branches[2], b.branches[0])
	})
	fees := (b.total() - withoutFee) / b.credit
	for _, br := range b.branches {
		if got := b.balance(br, "fees"); got != fees {
			b.T.Errorf("%s has the fees of %d deposits, want %d", br.Name(), got, fees)
		}
	}
}

// The bank of the examples has every acknowledged deposit once, on each device.
func TestBankExample(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("not a matter of the processor")
	}
	lab.NeedCommand(t, "python3", "python3")
	t.Run("UDP", func(t *testing.T) {
		t.Parallel()
		net := lab.New(t, 3)
		newBank(&harness.Cluster{T: t, Net: net, Agents: []*harness.Agent{harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3)}}).survive()
	})
	t.Run("Mosquitto", func(t *testing.T) {
		t.Parallel()
		c, _ := harness.ThroughBroker(t, false)
		newBank(c).survive()
	})
}
