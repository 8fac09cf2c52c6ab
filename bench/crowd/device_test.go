package crowd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	groupMiB     = 256
	groupPercent = 50 // of one core
	keys         = 100_000
	watched      = "m/"
	grantedKeys  = 10  // below each prefix of the grant
	txnSize      = 128 // the most operations of a transaction
	lockStarted  = "the program has the lock"
)

// device is the measured agent.
type device struct {
	*agents.Agent
	limitedSocket string
	lock          *lab.Process
}

// startDevice sets no GOMEMLIMIT or GOMAXPROCS, because the packaged unit leaves both to the agent. The agent
// chooses the same values on every machine with 512 MiB or more.
func startDevice(t testing.TB) *device {
	group := lab.NewMemory(t)
	group.Limit(groupMiB)
	group.LimitProcessor(groupPercent)
	config := filepath.Join(t.TempDir(), "edgeraft.toml") // grants are stored beside it
	if err := os.WriteFile(config, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	c := agents.New(t, nil, 3, "GOMEMLIMIT=", "GOMAXPROCS=", "GOGC=")
	d := &device{Agent: c.Agents[0]}
	d.Command.Memory = group
	d.Command.Env = append(d.Command.Env, "EDGERAFT_CONFIG="+config)
	c.Found()

	d.fill(t, "a/", grantedKeys)
	d.fill(t, watched, keys)
	d.fill(t, "z/", grantedKeys)
	if err := lab.Start(t, d.Edgeraft("access", "add", "two", "--read", "a/", "--read", "z/")).Wait(time.Minute); err != nil {
		t.Fatalf("add the grant: %v", err)
	}
	d.limitedSocket = filepath.Join(d.Socket()+"-access", "two", "edgeraft.sock")

	// Without --restart, the command ends when it loses the lock.
	d.lock = lab.Start(t, d.Edgeraft("lock", "pump", "--", "sh", "-c", `echo "$0"; exec sleep infinity`, lockStarted))
	lab.Eventually(t, lockStarted, time.Minute, func() error {
		if log := d.lock.Log(); !strings.Contains(log, lockStarted) {
			return fmt.Errorf("its output is %q", log)
		}
		return nil
	})
	return d
}

func key(prefix string, i int) string { return fmt.Sprintf("%s%06d", prefix, i) }

func (d *device) fill(t testing.TB, prefix string, n int) {
	for first := 0; first < n; first += txnSize {
		var txn api.Txn
		for i := first; i < min(first+txnSize, n); i++ {
			txn.Then = append(txn.Then, api.Operation{Op: "put", Key: key(prefix, i), Bytes: api.BytesOf([]byte("21.5"))})
		}
		if _, err := d.Txn(t.Context(), txn); err != nil {
			t.Fatalf("store the keys: %v", err)
		}
	}
}

// peakMiB returns the most resident memory since the agent's start, or 0 once the agent has ended.
func (d *device) peakMiB() float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", d.Process.PID()))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, _ = fmt.Sscan(rest, &kib)
	return kib / 1024
}
