package programs

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	library "github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/raft"
)

// connection returns a function that reports whether a connection, which is made now, is still served.
func connection(a *harness.Agent) (served func() bool) {
	conn, err := net.Dial("unix", a.Client.Socket())
	if err != nil {
		a.T.Fatal(err)
	}
	return func() bool {
		defer conn.Close()
		fmt.Fprint(conn, "GET /healthz HTTP/1.0\r\n\r\n")
		answer, _ := io.ReadAll(conn)
		return len(answer) > 0
	}
}

func TestAccessCommands(t *testing.T) {
	t.Parallel()
	a := harness.NewLoneAgent(t)
	answersWith(a, "access add pump --read house/", "The agent is off.")
	a.StartAlone()
	a.Must("init")
	pump := grant(a, "pump", "--queue water --enqueue mail")
	other := grant(a, "other", "--propose")
	pump.Fails(strings.Fields("put house/pump on"), 1, "sudo edgeraft access add pump --write house/pump")
	pump.Fails(strings.Fields("access add pump --propose"), 1, "main socket")
	a.Fails(strings.Fields("access add pump --read house/*"), 2, "is a pattern")
	a.Fails(strings.Fields("access add pump --group no-such-group"), 1, "groupadd")
	a.Fails([]string{"access", "add", "pump", "--config", harness.NewLoneAgent(t).Path("edgeraft.toml")}, 1, "reads its grants from")

	changed := connection(pump)
	unchanged := connection(other)
	grant(a, "pump", "--write house/pump")
	if changed() || !unchanged() {
		t.Error("a change must close the connections of its grant, and no others")
	}
	pump.Must("put", "house/pump", "on")
	answersWith(a, "access list", "--read=house/ --write=house/pump --queue=water --enqueue=mail")

	for _, path := range []string{"s-access/pump", "access/pump.toml"} {
		harness.ShellIn(t, a.Dir, "chmod o+rwx "+path)
		a.AwaitFinding("access_failed", path+" has mode")
		grant(a, "pump", "")
	}
	harness.ShellIn(t, a.Dir, "chmod 600 s-access/pump/edgeraft.sock")
	a.AwaitFinding("access_failed", "its mode was changed")
	grant(a, "pump", "")
	harness.ShellIn(t, a.Dir, "echo propose=true >>access/pump.toml")
	a.AwaitFinding("access_failed", "has changed")
	answersWith(a, "access list", "still has the rights")

	grant(a, "blocked", "")
	a.Proc.Kill()
	for _, name := range []string{"access/other.toml", "s-access/blocked/edgeraft.sock"} {
		if err := os.Remove(a.Path(name)); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(a.Path(name), []byte("reed = []"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	a.StartAlone()
	a.AwaitFinding("access_failed", "not a socket")
	answersWith(a, "access list", `unknown key "reed"`, "not a socket")
	a.Fails(strings.Fields("access add blocked"), 1, "has no socket")
	answersWith(pump, "get house/pump", "on")

	removed := connection(pump)
	for _, name := range []string{"pump", "other", "blocked"} {
		a.Must("access", "remove", name)
	}
	if removed() {
		t.Error("a connection has outlasted its grant")
	}
	answersWith(a, "access list --json", `{"grants":[]}`)
	if out, _ := a.CLI("", "status", "--json"); strings.Contains(out, "access_failed") {
		t.Errorf("the finding stays: %s", out)
	}
}

const programUnderGrant = `
import edgeraft
er = edgeraft.connect()
er["house/pump"] = "on"
er.modify("house/pump", str.upper)
assert [item.key for item in er.list()] == ["house/pump"]
assert next(iter(er.watch())).key == "house/pump"
before = er.propose("one")
er.propose("two")
assert next(iter(er.commands(before))).value in ("one", "two")
with er.lock("pump"):
    pass
class Counter:
    n = 0
    @edgeraft.command
    def add(self):
        self.n += 1
        return self.n
assert er.replicate("counter", Counter()).add() > 0
try:
    er["alarm/code"]
except edgeraft.Error as error:
    print(error)
`

func TestAccessForUnchangedPrograms(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	a := harness.NewLoneAgent(t)
	a.StartAlone()
	a.Must("init")
	a.Must("put", "alarm/code", "1234")

	bank := grant(a, "bank", "--object bank")
	for _, want := range []string{"5", "10"} {
		teller := startTeller(bank, firstBank)
		if got, err := teller.ask("deposit ann 5"); got != want {
			t.Errorf("the balance is %q, want %s: %v", got, want, err)
		}
		teller.kill()
	}

	pump := grant(a, "pump", "--read house/ --write house/pump --lock pump --lock job --propose --object counter --object notes")
	for _, module := range []string{lab.ReleaseModule(t, lab.LastRelease), "../../python"} {
		python := exec.CommandContext(t.Context(), "python3", "-B", "-c", programUnderGrant)
		python.Env = append([]string{"PYTHONPATH=" + module}, pump.Env...)
		if out, err := python.CombinedOutput(); err != nil || !strings.Contains(string(out), "--read alarm/code") {
			t.Errorf("%s: %v: %s", module, err, out)
		}
	}

	var notes int
	counter := library.JSON(&notes, func(raft.Entry) []byte { notes++; return nil })
	object, err := replicated.Open(t.Context(), pump.Client, "notes", counter, replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer object.Close()
	if _, err := object.Propose(t.Context(), []byte("x")); err != nil {
		t.Error(err)
	}
	if out := bank.Must("objects", "list"); strings.Contains(out, "notes") || !strings.Contains(out, "bank") {
		t.Errorf("the bank sees these objects: %s", out)
	}

	answersWith(pump, "once --every 1h job -- echo ran", "ran")
	pump.Fails(strings.Fields("once --until-healthy job -- true"), 1, "main socket")
	pump.Fails(strings.Fields("service status"), 1, "main socket")
	pump.Fails(strings.Fields("service status wiki"), 1, "main socket")
	for _, binary := range []string{"", lab.ReleaseBinary(t, lab.LastRelease)} {
		pump.Release = binary
		answersWith(pump, "lock pump -- printenv EDGERAFT_LOCK", "pump")
		pump.Fails(strings.Fields("lock boiler -- true"), 1, "access add pump --lock boiler")
		pump.Must("put", "house/pump", "off")
		pump.Must("propose", "x")
		answersWith(pump, "list", "house/pump")
		answersWith(pump, "status", "limited to the grant pump")
	}
}

// Each waiter has a client, and so a connection, of its own. There are more of them than a limited socket accepts.
func TestAccessKeepsLockBesideWaiters(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	pump := grant(a, "pump", "--lock pump --lock busy --write house/")
	long := client.AcquireOptions{TTL: 5 * time.Minute}
	held, err := pump.Client.AcquireLock(t.Context(), "pump", long)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.Client.AcquireLock(t.Context(), "busy", long); err != nil {
		t.Fatal(err)
	}

	const waiters, slots = 200, 32
	waiting, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	ended := make(chan error, waiters)
	for range waiters {
		waiter := client.New(pump.Client.Socket())
		t.Cleanup(waiter.Close)
		go func() {
			for {
				_, err := waiter.AcquireLock(waiting, "busy", client.AcquireOptions{TTL: long.TTL, Wait: time.Minute})
				if client.Code(err) != api.CodeLockHeld {
					ended <- err
					return
				}
			}
		}()
	}
	for range waiters - slots {
		if err := <-ended; client.Code(err) != api.CodeTooMany {
			t.Fatalf("a waiter beyond the limit: %v", err)
		}
	}

	pump.Must("put", "house/pump", "on")
	if _, err := pump.Client.RenewLock(t.Context(), "pump", held.Token); err != nil {
		t.Error(err)
	}
	a.AwaitFinding("program_refused", "pump has 32 calls that wait for a lock")
}

const mirrorUnderGrant = `
import edgeraft
for item in edgeraft.connect().watch("garden/"):
    print(item.kind, item.key, flush=True)
`

func TestAccessChangeRenewsMirrors(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	a := harness.LoneAgent(t)
	a.Must("put", "garden/bed", "wet")
	a.Must("put", "garden/pond", "full")
	gardener := grant(a, "gardener", "--read garden/bed")
	mirrors := []*lab.Process{gardener.Run("watch", "--current", "garden/")}
	for _, module := range []string{lab.ReleaseModule(t, lab.LastRelease), "../../python"} {
		env := append([]string{"PYTHONPATH=" + module}, gardener.Env...)
		mirrors = append(mirrors, lab.Start(t, lab.Command{Name: module, Args: []string{"python3", "-Bc", mirrorUnderGrant}, Env: env}))
	}
	allShow := func(pattern string) {
		t.Helper()
		for _, mirror := range mirrors {
			lab.Eventually(t, "a mirror shows "+pattern, time.Minute, func() error {
				if !regexp.MustCompile(pattern).MatchString(mirror.Log()) {
					return fmt.Errorf("it shows: %s", mirror.Log())
				}
				return nil
			})
		}
	}
	allShow(`present\s+garden/bed`)

	grant(a, "gardener", "--read house/")
	a.Must("put", "garden/bed", "dry")
	allShow(`put\s+garden/bed`)
	for _, mirror := range mirrors {
		if strings.Count(mirror.Log(), "present") != 1 {
			t.Errorf("a right on other keys has repeated the present ones: %s", mirror.Log())
		}
	}

	grant(a, "gardener", "--read garden/")
	allShow(`present\s+garden/pond`)
	grant(a, "gardener", "--read= --read garden/bed")
	allShow(`delete\s+garden/pond`)
}

func TestAccessNamesTheGroupOfItsGrant(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	a := harness.LoneAgent(t)
	pump := grant(a, "pump", "--group 4711 --read house/")
	for change, text := range map[string]string{"chmod 700": "keeps the group 4711 out", "chgrp 4712": "instead of 4711"} {
		harness.ShellIn(t, a.Dir, change+" s-access/pump")
		a.AwaitFinding("access_failed", text)
		grant(a, "pump", "")
	}
	stranger := pump.AsNobody(t, 65534)
	listed, _ := stranger("", "list")
	why, _ := stranger("", "why")
	python := exec.CommandContext(t.Context(), "python3", "-Bc", "import edgeraft, os; os.seteuid(65534); edgeraft.connect().status()")
	python.Env = append([]string{"PYTHONPATH=../../python"}, pump.Env...)
	raised, _ := python.CombinedOutput()
	for _, advice := range []string{listed, why, string(raised)} {
		if !strings.Contains(advice, "group of its grant") || strings.Contains(advice, "usermod") {
			t.Errorf("the advice is: %s", advice)
		}
	}
}
