package integration

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	library "github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/raft"
)

// grant adds rights, and returns the device as the program of that grant sees it.
func (a *agent) grant(name, options string) *agent {
	a.t.Helper()
	socket := a.path("s-access/" + name + "/edgeraft.sock")
	a.answersWith("access add "+name+" "+options, "EDGERAFT_SOCKET="+socket)
	limited := *a
	limited.env = append(slices.Clone(a.env), "EDGERAFT_SOCKET="+socket)
	limited.client = client.New(socket)
	a.t.Cleanup(limited.client.Close)
	return &limited
}

func (a *agent) answersWith(line string, texts ...string) {
	a.t.Helper()
	out := a.must(strings.Fields(line)...)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			a.t.Errorf("%s: want %q in: %s", line, text, out)
		}
	}
}

// connection returns a function that reports whether a connection, which is made now, is still served.
func (a *agent) connection() (served func() bool) {
	conn, err := net.Dial("unix", a.client.Socket())
	if err != nil {
		a.t.Fatal(err)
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
	a := newLoneAgent(t)
	a.answersWith("access add pump --read house/", "The agent is off.")
	a.startAlone()
	a.must("init")
	pump := a.grant("pump", "--queue water --enqueue mail")
	other := a.grant("other", "--propose")
	pump.fails(strings.Fields("put house/pump on"), 1, "sudo edgeraft access add pump --write house/pump")
	pump.fails(strings.Fields("access add pump --propose"), 1, "main socket")
	a.fails(strings.Fields("access add pump --read house/*"), 2, "is a pattern")
	a.fails(strings.Fields("access add pump --group no-such-group"), 1, "groupadd")
	a.fails([]string{"access", "add", "pump", "--config", newLoneAgent(t).path("edgeraft.toml")}, 1, "reads its grants from")

	changed := pump.connection()
	unchanged := other.connection()
	a.grant("pump", "--write house/pump")
	if changed() || !unchanged() {
		t.Error("a change must close the connections of its grant, and no others")
	}
	pump.must("put", "house/pump", "on")
	a.answersWith("access list", "--read=house/ --write=house/pump --queue=water --enqueue=mail")

	for _, path := range []string{"s-access/pump", "access/pump.toml"} {
		shellIn(t, a.dir, "chmod o+rwx "+path)
		a.awaitFinding("access_failed", path+" has mode")
		a.grant("pump", "")
	}
	shellIn(t, a.dir, "chmod 600 s-access/pump/edgeraft.sock")
	a.awaitFinding("access_failed", "its mode was changed")
	a.grant("pump", "")
	shellIn(t, a.dir, "echo propose=true >>access/pump.toml")
	a.awaitFinding("access_failed", "has changed")
	a.answersWith("access list", "still has the rights")

	a.grant("blocked", "")
	a.proc.Kill()
	for _, name := range []string{"access/other.toml", "s-access/blocked/edgeraft.sock"} {
		if err := os.Remove(a.path(name)); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(a.path(name), []byte("reed = []"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	a.startAlone()
	a.awaitFinding("access_failed", "not a socket")
	a.answersWith("access list", `unknown key "reed"`, "not a socket")
	a.fails(strings.Fields("access add blocked"), 1, "has no socket")
	pump.answersWith("get house/pump", "on")

	removed := pump.connection()
	for _, name := range []string{"pump", "other", "blocked"} {
		a.must("access", "remove", name)
	}
	if removed() {
		t.Error("a connection has outlasted its grant")
	}
	a.answersWith("access list --json", `{"grants":[]}`)
	if out, _ := a.cli("", "status", "--json"); strings.Contains(out, "access_failed") {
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
	const release = "96b4109"
	a := newLoneAgent(t)
	a.startAlone()
	a.must("init")
	a.must("put", "alarm/code", "1234")

	bank := a.grant("bank", "--object bank")
	for _, want := range []string{"5", "10"} {
		teller := startTeller(bank, firstBank)
		if got, err := teller.ask("deposit ann 5"); got != want {
			t.Errorf("the balance is %q, want %s: %v", got, want, err)
		}
		teller.kill()
	}

	pump := a.grant("pump", "--read house/ --write house/pump --lock pump --lock job --propose --object counter --object notes")
	for _, module := range []string{lab.ReleaseModule(t, release), lab.ReleaseModule(t, lab.FifthRelease), lab.ReleaseModule(t, lab.SixthRelease), "../python"} {
		python := exec.CommandContext(t.Context(), "python3", "-B", "-c", programUnderGrant)
		python.Env = append([]string{"PYTHONPATH=" + module}, pump.env...)
		if out, err := python.CombinedOutput(); err != nil || !strings.Contains(string(out), "--read alarm/code") {
			t.Errorf("%s: %v: %s", module, err, out)
		}
	}

	var notes int
	counter := library.JSON(&notes, func(raft.Entry) []byte { notes++; return nil })
	object, err := replicated.Open(t.Context(), pump.client, "notes", counter, replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer object.Close()
	if _, err := object.Propose(t.Context(), []byte("x")); err != nil {
		t.Error(err)
	}
	if out := bank.must("objects", "list"); strings.Contains(out, "notes") || !strings.Contains(out, "bank") {
		t.Errorf("the bank sees these objects: %s", out)
	}

	pump.answersWith("once --every 1h job -- echo ran", "ran")
	pump.fails(strings.Fields("once --until-healthy job -- true"), 1, "main socket")
	pump.fails(strings.Fields("service status"), 1, "main socket")
	pump.fails(strings.Fields("service status wiki"), 1, "main socket")
	for _, binary := range []string{"", lab.ReleaseBinary(t, release), lab.ReleaseBinary(t, lab.FifthRelease), lab.ReleaseBinary(t, lab.SixthRelease)} {
		pump.release = binary
		pump.answersWith("lock pump -- printenv EDGERAFT_LOCK", "pump")
		pump.fails(strings.Fields("lock boiler -- true"), 1, "access add pump --lock boiler")
		pump.must("put", "house/pump", "off")
		pump.must("propose", "x")
		pump.answersWith("list", "house/pump")
		pump.answersWith("status", "limited to the grant pump")
	}
}

// Each waiter has a client, and so a connection, of its own. There are more of them than a limited socket accepts.
func TestAccessKeepsLockBesideWaiters(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	pump := a.grant("pump", "--lock pump --lock busy --write house/")
	long := client.AcquireOptions{TTL: 5 * time.Minute}
	held, err := pump.client.AcquireLock(t.Context(), "pump", long)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.client.AcquireLock(t.Context(), "busy", long); err != nil {
		t.Fatal(err)
	}

	const waiters, slots = 200, 32
	waiting, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	ended := make(chan error, waiters)
	for range waiters {
		waiter := client.New(pump.client.Socket())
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

	pump.must("put", "house/pump", "on")
	if _, err := pump.client.RenewLock(t.Context(), "pump", held.Token); err != nil {
		t.Error(err)
	}
	a.awaitFinding("program_refused", "pump has 32 calls that wait for a lock")
}

const mirrorUnderGrant = `
import edgeraft
for item in edgeraft.connect().watch("garden/"):
    print(item.kind, item.key, flush=True)
`

func TestAccessChangeRenewsMirrors(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	a := loneAgent(t)
	a.must("put", "garden/bed", "wet")
	a.must("put", "garden/pond", "full")
	gardener := a.grant("gardener", "--read garden/bed")
	mirrors := []*lab.Process{gardener.run("watch", "--current", "garden/")}
	for _, module := range []string{lab.ReleaseModule(t, "96b4109"), lab.ReleaseModule(t, lab.FifthRelease), lab.ReleaseModule(t, lab.SixthRelease), "../python"} {
		env := append([]string{"PYTHONPATH=" + module}, gardener.env...)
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

	a.grant("gardener", "--read house/")
	a.must("put", "garden/bed", "dry")
	allShow(`put\s+garden/bed`)
	for _, mirror := range mirrors {
		if strings.Count(mirror.Log(), "present") != 1 {
			t.Errorf("a right on other keys has repeated the present ones: %s", mirror.Log())
		}
	}

	a.grant("gardener", "--read garden/")
	allShow(`present\s+garden/pond`)
	a.grant("gardener", "--read= --read garden/bed")
	allShow(`delete\s+garden/pond`)
}

func TestAccessNamesTheGroupOfItsGrant(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	a := loneAgent(t)
	pump := a.grant("pump", "--group 4711 --read house/")
	for change, text := range map[string]string{"chmod 700": "keeps the group 4711 out", "chgrp 4712": "instead of 4711"} {
		shellIn(t, a.dir, change+" s-access/pump")
		a.awaitFinding("access_failed", text)
		a.grant("pump", "")
	}
	stranger := pump.asNobody(t, 65534)
	listed, _ := stranger("", "list")
	why, _ := stranger("", "why")
	python := exec.CommandContext(t.Context(), "python3", "-Bc", "import edgeraft, os; os.seteuid(65534); edgeraft.connect().status()")
	python.Env = append([]string{"PYTHONPATH=../python"}, pump.env...)
	raised, _ := python.CombinedOutput()
	for _, advice := range []string{listed, why, string(raised)} {
		if !strings.Contains(advice, "group of its grant") || strings.Contains(advice, "usermod") {
			t.Errorf("the advice is: %s", advice)
		}
	}
}
