package integration

import (
	"bufio"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	firstBank     = "../examples/bank/bank.py"
	bankWithFee   = "testdata/bank_with_fee.py"
	depositAmount = 10
)

// teller is a running bank program. It answers each line with one line.
type teller struct {
	proc    *lab.Process
	in, out *os.File
	answers *bufio.Reader
}

func startTeller(a *agent, script string) *teller {
	a.t.Helper()
	// The program opens the named pipe for writing too, so that its input never ends.
	pipe := filepath.Join(a.t.TempDir(), "in")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		a.t.Fatal(err)
	}
	in, err := os.OpenFile(pipe, os.O_RDWR, 0)
	if err != nil {
		a.t.Fatal(err)
	}
	out, printed, err := os.Pipe()
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() { in.Close(); out.Close(); printed.Close() })
	proc := lab.Start(a.t, lab.Command{
		Name: "the bank on " + a.name(), Args: []string{"sh", "-c", `exec python3 -B "$0" <>"$1"`, script, pipe},
		Env: append([]string{"PYTHONPATH=../python:../examples/bank"}, a.env...), Stdout: printed,
	})
	return &teller{proc: proc, in: in, out: out, answers: bufio.NewReader(out)}
}

// ask returns the line with which the program answers.
func (p *teller) ask(line string) (string, error) {
	if err := p.out.SetReadDeadline(time.Now().Add(2 * time.Minute * slowness)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(p.in, line); err != nil {
		return "", err
	}
	answer, err := p.answers.ReadString('\n')
	return strings.TrimSpace(answer), err
}

// kill ends the program, and with it a call of ask.
func (p *teller) kill() {
	p.proc.Kill()
	p.out.Close()
}

// branch is a device with its card and its bank program.
type branch struct {
	*agent
	card      *lab.Card
	teller    *teller
	customers sync.WaitGroup
	acked     atomic.Int64
}

// bank is the example on three devices, and what its customers were told.
type bank struct {
	*cluster
	branches []*branch
	script   string
	credit   int // what a deposit adds to its account
	closing  atomic.Bool
	accounts atomic.Int64

	mu       sync.Mutex
	balances map[string]int  // that every device must have
	unsure   map[string]bool // the accounts whose last deposit had no answer
}

func newBank(c *cluster) *bank {
	b := &bank{cluster: c, script: firstBank, credit: depositAmount, balances: map[string]int{}, unsure: map[string]bool{}}
	for _, a := range c.agents {
		br := &branch{agent: a, card: lab.NewCard(c.t, c.t.TempDir(), 256)}
		a.env = append(a.env, "EDGERAFT_DATA_DIR="+filepath.Join(br.card.Dir, "data"))
		c.t.Cleanup(br.customers.Wait)
		b.branches = append(b.branches, br)
	}
	c.form()
	for _, br := range b.branches {
		br.teller = startTeller(br.agent, b.script)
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
				b.t.Errorf("a deposit to %.5s on %s returned %q, want %d", account, br.name(), answer, want)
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
	b.t.Helper()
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
	b.t.Helper()
	const more = 6
	var goals []int64
	for _, br := range on {
		goals = append(goals, br.acked.Load()+more)
	}
	for i, br := range on {
		lab.Eventually(b.t, "more deposits on "+br.name(), 90*time.Second*slowness, func() error {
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
		br.proc.Pause()
	}
	for _, br := range of {
		br.teller.kill()
		br.proc.Kill()
		br.card.CutPower()
		br.customers.Wait()
	}
}

func (b *bank) boot(devices ...*branch) {
	for _, br := range devices {
		br.start()
	}
	for _, br := range devices {
		br.teller = startTeller(br.agent, b.script)
		br.customers.Go(func() { b.deposit(br) })
	}
}

// replace gives a device that is switched off an empty card, and makes it a new member.
func (b *bank) replace(br, helper *branch) {
	b.t.Helper()
	if err := os.RemoveAll(filepath.Join(br.card.Dir, "data")); err != nil {
		b.t.Fatal(err)
	}
	b.awaitLeader(b.others(br.agent))
	helper.mustDecide(b.t, "members", "remove", br.name())
	br.start()
	b.awaitMembers()
	br.teller = startTeller(br.agent, b.script)
	br.customers.Go(func() { b.deposit(br) })
}

func (b *bank) balance(br *branch, account string) (balance int) {
	b.t.Helper()
	lab.Eventually(b.t, "a balance on "+br.name(), 90*time.Second*slowness, func() error {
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
	b.t.Helper()
	for account := range b.unsure {
		got := b.balance(b.branches[0], account)
		if acked := b.balances[account]; got != acked && got != acked+b.credit {
			b.t.Errorf("%s: account %.5s has %d, want %d or one deposit more", when, account, got, acked)
		}
		b.balances[account] = got
	}
	b.t.Logf("%s: %d in all accounts, %d more deposits without an answer", when, b.total(), len(b.unsure))
	clear(b.unsure)
	for _, br := range b.branches {
		for account, want := range b.balances {
			if got := b.balance(br, account); got != want {
				b.t.Fatalf("%s: account %.5s has %d on %s, want %d", when, account, got, br.name(), want)
			}
		}
		st, err := br.status()
		if err != nil {
			b.t.Fatal(err)
		}
		if len(st.Objects) != 1 || st.Objects[0].Checkpoint == 0 || len(st.Objects[0].Differing) > 0 {
			b.t.Fatalf("%s: %s has the objects %+v, want one with a checkpoint on which all agree", when, br.name(), st.Objects)
		}
	}
}

// goBack restores a backup under the running programs. The deposits after the backup are gone.
func (b *bank) goBack() {
	b.t.Helper()
	file := filepath.Join(b.t.TempDir(), "bank.backup")
	b.branches[1].mustDecide(b.t, "backup", "--overwrite", file)
	saved := maps.Clone(b.balances)
	b.during("a backup", func() {})
	b.branches[2].mustDecide(b.t, "restore", "--yes", file)
	for account := range b.balances {
		b.balances[account] = saved[account]
	}
	b.audit("after a restore")
}

// upgrade starts version 2 of the program on one device after the other.
func (b *bank) upgrade() {
	b.t.Helper()
	b.script, b.credit = bankWithFee, depositAmount-1
	for i, br := range b.branches {
		if i > 0 {
			if answer, err := br.teller.ask("deposit late 5"); err != nil || !strings.Contains(answer, "version") {
				b.t.Fatalf("the old program on %s answered %q, %v; want a refusal of its version", br.name(), answer, err)
			}
		}
		br.teller.kill()
		br.teller = startTeller(br.agent, b.script)
		b.balance(br, "bonus") // the new version is in force when the program answers
	}
	b.balances["bonus"], b.balances["late"] = 1, 0
}

func (b *bank) survive() {
	b.during("power cuts of the leader and of a follower", func() {
		leader := b.awaitLeader(b.agents).i - 1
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
			b.t.Errorf("%s has the fees of %d deposits, want %d", br.name(), got, fees)
		}
	}
}

// The bank of the examples has every acknowledged deposit once, on each device.
func TestBankExample(t *testing.T) {
	t.Parallel()
	if emulated() {
		t.Skip("not a matter of the processor")
	}
	lab.NeedCommand(t, "python3", "python3")
	t.Run("UDP", func(t *testing.T) {
		t.Parallel()
		net := lab.New(t, 3)
		newBank(&cluster{t: t, net: net, agents: []*agent{newAgent(t, net, 1), newAgent(t, net, 2), newAgent(t, net, 3)}}).survive()
	})
	t.Run("Mosquitto", func(t *testing.T) {
		t.Parallel()
		c, _ := throughBroker(t, false)
		newBank(c).survive()
	})
}
