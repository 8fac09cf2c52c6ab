package agent

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// While the disk of one device is full, all devices accept writes. While all disks are full, writes
// are refused with 507, but stale reads and elections work. Writes work again when the disks have
// free space. No acknowledged write is lost.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net}
	for i := range 3 {
		a := harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_LIMITS_LOG_BYTES=134217728",
			"EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
		a.SmallDisk(48 << 20)
		c.Agents = append(c.Agents, a)
	}
	c.Form()
	acked := 0
	put := func(a *harness.Agent) error {
		_, err := a.Client.Put(t.Context(), fmt.Sprintf("key/%d", acked%50), []byte(strings.Repeat("x", 60_000)), client.PutOptions{})
		if err == nil {
			acked++
		}
		return err
	}
	// The TTL of the lock is longer than this test.
	held, err := c.Agents[0].Client.AcquireLock(t.Context(), "boiler", client.AcquireOptions{TTL: 15 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	first := c.AwaitLeader(c.Agents)
	room := map[*harness.Agent]func(){first: first.FillDisk()}
	for n := 0; lacksFinding(first, "disk_full") != nil; n++ {
		if err := put(c.Agents[n%3]); err != nil || n > 1000 {
			t.Fatalf("put %d, with room on two devices: %v", n, err)
		}
	}
	for n := range 150 { // also on the full device, and more than its memory limit
		if err := put(c.Agents[n%3]); err != nil {
			t.Fatalf("put %d, with one device full: %v", n, err)
		}
	}
	second := c.AwaitLeader(c.Agents)
	if second == first {
		t.Error("the full device leads")
	}
	lab.Eventually(t, "the others tell of the full member", 10*time.Second, func() error { return lacksFinding(second, "disk_full") })
	for _, a := range c.Others(first) {
		room[a] = a.FillDisk()
	}
	var refused *client.Error
	for n := 0; ; n++ {
		err := put(c.Agents[n%3])
		if errors.As(err, &refused) && refused.Status == http.StatusInsufficientStorage {
			break
		}
		if n > 1000 || err != nil && (refused == nil || refused.Code != api.CodeOutcomeUnknown) {
			t.Fatalf("put %d, with all devices full: %v", n, err)
		}
	}
	if refused.Code != api.CodeDiskFull {
		t.Errorf("refused with %+v", refused)
	}
	// Elections and restarts work on full disks.
	leader := c.AwaitLeader(c.Agents)
	leader.Proc.Kill()
	c.AwaitLeader(c.Others(leader))
	leader.Start()
	c.AwaitLeader(c.Agents)
	if got := c.Agents[0].Must("get", "--stale", "key/1"); len(got) != 60_000 {
		t.Errorf("a read on full disks: %d bytes", len(got))
	}
	for _, empty := range room {
		empty()
	}
	lab.Eventually(t, "writes go on", 60*time.Second, func() error { return put(c.Agents[0]) })
	if _, err := c.Agents[0].Client.RenewLock(t.Context(), "boiler", held.Token); err != nil {
		t.Errorf("a lock from before the disks were full: %v", err)
	}
	for _, a := range c.Agents {
		lab.Eventually(t, a.Name()+" has room", 90*time.Second, func() error {
			st, err := a.Status()
			if err == nil && (st.Storage.Disk.Mode != api.DiskOK || st.Node.Stable != st.Node.Last) {
				err = fmt.Errorf("disk %+v, %d of %d entries are stored", st.Storage.Disk, st.Node.Stable, st.Node.Last)
			}
			return err
		})
	}
}

// A device without disk space for its database reports the required space, and leaves no files. It
// starts when space is free.
func TestFirstStartOnAFullDisk(t *testing.T) {
	net := lab.New(t, 1)
	a := harness.NewAgent(t, net, 1)
	a.SmallDisk(20 << 20)
	room := a.FillDisk()
	for range 2 {
		p := net.Start(1, lab.Command{Name: "an agent without room", Args: append(harness.Program, "run"), Env: a.Env})
		if err := p.Wait(20 * time.Second * harness.Slowness); err == nil || !strings.Contains(p.Log(), "16 MiB") || !strings.Contains(p.Log(), "disk is full") {
			t.Errorf("it ended with %v: %s", err, p.Log())
		}
	}
	room()
	if names, err := os.ReadDir(filepath.Join(a.Dir, "data")); err != nil || len(names) != 0 {
		t.Errorf("it left %v, %v", names, err)
	}
	a.Start()
	a.Must("init")
	room = a.FillDisk() // an existing database needs no free space
	a.Proc.Kill()
	a.Start()
	a.Must("put", "k", "v")
	room()
	// On a read-only file system the agent reports the problem at once.
	a.Proc.Kill()
	dir := filepath.Join(a.Dir, "data")
	if err := syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	p := net.Start(1, lab.Command{Name: "an agent on a read-only file system", Args: append(harness.Program, "run"), Env: a.Env})
	if err := p.Wait(20 * time.Second * harness.Slowness); err == nil || !strings.Contains(p.Log(), "read-only") || !strings.Contains(p.Log(), "fsck") {
		t.Errorf("it ended with %v: %s", err, p.Log())
	}
}
