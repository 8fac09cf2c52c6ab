package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// oneDevice has faults that stop an agent, or that deny a user access to it.
func oneDevice(t *testing.T) []whyFault {
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	config, key, database := filepath.Join(a.Dir, "edgeraft.toml"), filepath.Join(a.Dir, "cluster.key"), filepath.Join(a.Dir, "data", "log.db")
	socket, good := filepath.Join(a.Dir, "s"), readFile(t, config)
	restart := func(string) {
		a.Proc.Kill()
		a.Start()
	}
	var whole []byte
	return []whyFault{
		{"the agent was never started", nil, a, "agent_not_running", []string{"there is no socket " + socket}, "edgeraft run", nil, nil},
		{"it has no key yet", a.Start, a, "no_key", []string{"waits for an invitation"}, "sudo edgeraft init", typed(a, ""), nil},
		{"it is stopped", func() { a.Proc.Pause() }, a, "agent_silent", []string{"does not answer"}, "sudo systemctl restart edgeraft", restart, nil},
		{"the user may not use it", nil, a, "socket_denied", []string{"This user may not use the agent's socket " + socket}, "sudo usermod -aG edgeraft $USER",
			inGroup(t, a), a.AsNobody(t, 65534)},
		{"it was killed, and its configuration misspelt", func() {
			a.Proc.Kill()
			writeFile(t, config, append([]byte("nmae = \"x\"\n"), good...))
			harness.Chmod(t, key, 0o644) // a second fault, which the agent would find later
		}, a, "config_wrong", []string{config + " line 1: nmae"}, "sudo nano " + config, nil, nil},
		{"then the key is one that all may read", func() { writeFile(t, config, good) }, a, "key_unusable", []string{"others may read or write " + key},
			"sudo chmod 600 " + key, func(next string) { typed(a, "")(next); a.Start() }, nil},
		{"it was killed", func() { a.Proc.Kill() }, a, "agent_not_running", []string{"it left its socket " + socket + " behind, so it was killed or crashed"},
			"edgeraft run", restart, nil},
		{"the cluster's name was changed", func() {
			a.Proc.Terminate(30 * time.Second * harness.Slowness)
			a.Env = append(a.Env, "EDGERAFT_CLUSTER=other")
		}, a, "database_other", []string{database[:len(database)-7], `the cluster default`}, "sudo nano " + config,
			func(string) { a.Env = a.Env[:len(a.Env)-1]; a.Start() }, nil},
		{"the database is of a newer format", func() {
			a.Proc.Terminate(30 * time.Second * harness.Slowness)
			whole = readFile(t, database)
			formatOfTheFuture(t, database)
		}, a, "database_newer", []string{"was written by a newer version"}, "sudo apt install edgeraft",
			func(string) { writeFile(t, database, whole); a.Start() }, nil}, // simulates the newer version
	}
}

// inGroup checks that the same user has access as a member of the socket's group.
func inGroup(t *testing.T, a *harness.Agent) func(string) {
	return func(string) {
		info, err := os.Stat(filepath.Join(a.Dir, "s"))
		if err != nil {
			t.Fatal(err)
		}
		if out, err := a.AsNobody(t, info.Sys().(*syscall.Stat_t).Gid)("", "why"); err != nil || !strings.HasPrefix(out, "The cluster works.") {
			t.Errorf("in the group of the socket: %s, %v", out, err)
		}
	}
}

// formatOfTheFuture gives a database an unknown newer format.
func formatOfTheFuture(t *testing.T, path string) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: 10 * time.Second, NoFreelistSync: true, PageSize: 4096})
	if err != nil {
		t.Fatal(err)
	}
	newer, err := wire.AppendStored(nil, 0x7f, "device")
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte("state")).Put([]byte("device"), newer) })
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// noRoomToStart starts an agent that has no disk space for its database.
func noRoomToStart(t *testing.T) []whyFault {
	net := lab.New(t, 1)
	a := harness.NewAgent(t, net, 1)
	a.SmallDisk(40 << 20) // large enough that the disk is not nearly full with a database
	empty := a.FillDisk()
	p := net.Start(1, lab.Command{Name: "an agent without room", Args: append(harness.Program, "run"), Env: a.Env})
	if err := p.Wait(20 * time.Second * harness.Slowness); err == nil {
		t.Error("it started without room")
	}
	data := filepath.Join(a.Dir, "data")
	return []whyFault{
		{"the disk is full before the first start", nil, a, "no_room", []string{"does not run", "the file system of " + data + " is full"}, "df -h " + data,
			func(next string) { typed(a, "")(next); empty(); a.Start(); a.Must("init") }, nil},
	}
}

// storageOfAMember damages the storage of members, and copies the data of one.
func storageOfAMember(t *testing.T) []whyFault {
	net := lab.New(t, 4)
	one, two, three, copied := harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3), harness.NewAgent(t, net, 4)
	harness.FormOf(t, one, two, three)
	database := func(a *harness.Agent) string { return filepath.Join(a.Dir, "data", "log.db") }
	back := func(a *harness.Agent) func(string) {
		return func(string) {
			a.Start()
			harness.AwaitVoters(t, one, two, three)
		}
	}
	return []whyFault{
		{"the database is damaged", func() {
			three.Proc.Kill()
			writeFile(t, database(three), readFile(t, database(three))[:4096])
		}, three, "database_damaged", []string{filepath.Join(three.Dir, "data") + " is damaged"}, "sudo systemctl restart edgeraft", back(three), nil},
		{"the database is gone", func() {
			two.Proc.Kill()
			if err := os.Remove(database(two)); err != nil {
				t.Fatal(err)
			}
		}, two, "database_lost", []string{filepath.Join(two.Dir, "data") + " is gone"}, "sudo systemctl restart edgeraft", back(two), nil},
		{"the device is a copy of another", func() {
			one.Proc.Kill()
			for _, name := range []string{"data", "cluster.key"} {
				if out, err := exec.Command("cp", "-a", filepath.Join(one.Dir, name), copied.Dir).CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			one.Start()
			harness.AwaitVoters(t, one, two, three)
			copied.Proc = net.Start(copied.Number, lab.Command{Name: "the copy", Args: append(harness.Program, "run"), Env: copied.Env})
			if err := copied.Proc.Wait(30 * time.Second * harness.Slowness); err == nil {
				t.Error("the copy ended as if all were well")
			}
		}, copied, "database_copied", []string{filepath.Join(copied.Dir, "data") + " are a copy of another device's"}, "sudo edgeraft join --as-new",
			func(next string) { typed(copied, "", "--yes")(next); copied.Start() }, nil},
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
