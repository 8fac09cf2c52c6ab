package locks

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

const (
	devices = 3
	// restartAfter is the pause before the supervisor restarts a process.
	restartAfter = time.Second
	lookEvery    = 100 * time.Millisecond
	// silent is the silence after which a copy of the program counts as dead or stopped.
	silent = 500 * time.Millisecond

	// In units of the TTL:
	longGap     = 1.3 // the logs of a longer gap are kept
	calmFor     = 0.5 // the fault is over after one copy has run alone for this time
	endlessFrom = 5   // a longer overlap counts as endless
	hopeless    = 20  // all devices are restarted after this time without a copy
)

// cluster is three devices.
type cluster struct {
	t       *testing.T
	net     *lab.Network
	dir     string
	record  string // the file of package runs
	devices []*device
}

// device is one device. Its files outlive its processes.
type device struct {
	c         *cluster
	i         int    // from 1
	dir       string // on the disk
	run       string // in memory
	disk      *disk  // the disk of the server
	processes []*process
	clock     *atomic.Int64 // the error of the server's wall clock in seconds; nil: the clock cannot be set
	boots     int           // the number of power cuts
	fault     fault         // the latest fault
	stopped   int           // the process that the fault stopped
}

// process is one process under the supervisor.
type process struct {
	command lab.Command
	current *lab.Process
	held    bool // a fault prevents the restart
	ended   time.Time
	past    []*lab.Process // the processes since the last fault, for their logs
}

// newCluster makes a cluster. All devices are off. Clocks that can be set cost
// processor time, so only some clusters have them.
func newCluster(t *testing.T, s edgeraft, clocks bool) *cluster {
	t.Helper()
	c := &cluster{t: t, net: lab.New(t, devices)}
	// The path of a Unix socket must be short.
	var err error
	if c.dir, err = os.MkdirTemp("", "locks-"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(c.dir) })
	c.shareMounts()
	c.record = filepath.Join(c.dir, "runs")
	if err := runs.Create(c.record); err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= devices; i++ {
		d := &device{c: c, i: i, dir: filepath.Join(c.dir, strconv.Itoa(i), "disk"), run: filepath.Join(c.dir, strconv.Itoa(i), "run")}
		for _, dir := range []string{d.dir, d.run} {
			if err := os.MkdirAll(dir, 0o700); err != nil {
				t.Fatal(err)
			}
		}
		c.devices = append(c.devices, d)
		for _, command := range s.commands(d) {
			d.processes = append(d.processes, &process{command: command})
		}
		if clocks {
			d.setClockOf(&d.processes[0].command)
		}
		t.Cleanup(d.killAll) // runs before the disk is unmounted
	}
	return c
}

// setClockOf gives a server an adjustable wall clock.
func (d *device) setClockOf(server *lab.Command) {
	d.c.t.Helper()
	name := filepath.Join(d.dir, "clock")
	var err error
	if d.clock, err = createOffset(name); err != nil {
		d.c.t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		d.c.t.Fatal(err)
	}
	server.Args = append([]string{self, name, ""}, server.Args...)
	server.Env = append(slices.Clone(server.Env), envRole+"="+roleClocked)
}

// shareMounts makes mounts and unmounts visible in all devices. Each process has its own mount
// namespace (ip-netns(8)), which would otherwise keep an unmounted disk in use.
func (c *cluster) shareMounts() {
	c.t.Helper()
	if err := errors.Join(unix.Mount(c.dir, c.dir, "", unix.MS_BIND, ""), unix.Mount("", c.dir, "", unix.MS_SHARED, "")); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = unix.Unmount(c.dir, unix.MNT_DETACH) })
}

// program returns the command that runs under the lock. On every second device it ignores SIGTERM.
func (d *device) program() []string {
	self, err := os.Executable()
	if err != nil {
		d.c.t.Fatal(err)
	}
	mode := []string{"stubborn", "obedient"}[d.i%2]
	return []string{self, d.c.record, strconv.Itoa(d.i), mode}
}

// supervise restarts the processes that have ended.
func (c *cluster) supervise() {
	c.t.Helper()
	for _, d := range c.devices {
		for _, p := range d.processes {
			switch {
			case p.held || p.current != nil && p.current.Running():
			case p.current != nil && p.ended.IsZero():
				p.ended = time.Now()
			case time.Since(p.ended) >= restartAfter:
				p.ended = time.Time{}
				p.current = d.start(p.command)
				p.past = append(p.past, p.current)
			}
		}
	}
}

// start starts a process. All devices share one kernel, so the boot ID comes from the environment, as
// in the systemd unit.
func (d *device) start(command lab.Command) *lab.Process {
	d.c.t.Helper()
	command.Env = append(slices.Clone(command.Env), "BOOT_ID="+strconv.Itoa(d.boots))
	return d.c.net.Start(d.i, command)
}

// pass waits for a time while the supervisor runs.
func (c *cluster) pass(d time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(min(lookEvery, time.Until(end))) {
		c.supervise()
	}
}

func (c *cluster) runs() []runs.Run {
	c.t.Helper()
	all, err := runs.Read(c.record)
	if err != nil {
		c.t.Fatal(err)
	}
	return all
}

// newest returns the copy that started last. In a settled cluster it is the only copy.
func (c *cluster) newest() runs.Run {
	c.t.Helper()
	all := c.runs()
	return all[len(all)-1]
}

// alive returns the running copies in order of their starts.
func (c *cluster) alive() (alive []runs.Run) {
	now := runs.Now()
	for _, r := range c.runs() {
		if now-r.Last() < silent {
			alive = append(alive, r)
		}
	}
	return alive
}

// settle waits until exactly one copy of the program runs. It reports whether an operator had to
// help.
func (c *cluster) settle(ttl time.Duration) (helped bool) {
	c.t.Helper()
	units := func(since time.Time) float64 { return float64(time.Since(since)) / float64(ttl) }
	began, changed, only := time.Now(), time.Now(), 0
	for ; ; <-time.After(lookEvery) {
		c.supervise()
		alive := c.alive()
		pid := 0
		if len(alive) == 1 {
			pid = alive[0].PID
		}
		if pid != only {
			only, changed = pid, time.Now()
		}
		switch {
		case only != 0 && units(changed) >= calmFor:
			return helped
		case len(alive) > 1 && units(began) > endlessFrom:
			helped = true
			for _, r := range alive[:len(alive)-1] {
				c.devices[r.Device-1].restart()
			}
		case len(alive) == 0 && units(changed) > hopeless:
			if helped {
				c.t.Fatalf("no copy runs even after all devices were restarted; the logs of device 1:\n%s", c.devices[0].logs())
			}
			helped = true
			for _, d := range c.devices {
				d.restart()
			}
			changed = time.Now()
		}
	}
}

// logs returns the output of the processes since the last fault.
func (d *device) logs() string {
	var b strings.Builder
	for _, p := range d.processes {
		for _, past := range p.past {
			fmt.Fprintf(&b, "\n-- device %d, %s, process %d\n%s", d.i, p.command.Name, past.PID(), past.Log())
		}
	}
	return b.String()
}

// killAll kills all processes of a device.
func (d *device) killAll() {
	d.c.t.Helper()
	for _, p := range d.processes {
		p.held = true
	}
	lab.Eventually(d.c.t, "all processes of a device end", time.Minute, func() error {
		out, err := exec.Command("ip", "netns", "pids", d.c.net.Namespace(d.i)).Output()
		if err != nil {
			return err
		}
		pids := strings.Fields(string(out))
		for _, text := range pids {
			if pid, err := strconv.Atoi(text); err == nil {
				_ = unix.Kill(pid, unix.SIGKILL) // the process may have ended
			}
		}
		if len(pids) > 0 {
			return fmt.Errorf("%d processes are left", len(pids))
		}
		return nil
	})
}

// powerOn starts a device after a power cut. Data that was not synced is lost.
func (d *device) powerOn() {
	d.c.t.Helper()
	d.disk.cut(d, uint64(len(d.c.runs())))
	if err := os.RemoveAll(d.run); err != nil {
		d.c.t.Fatal(err)
	}
	if err := os.Mkdir(d.run, 0o700); err != nil {
		d.c.t.Fatal(err)
	}
	d.boots++
	d.startAll()
}

// startAll lets the supervisor start all processes of a device at once.
func (d *device) startAll() {
	for _, p := range d.processes {
		p.held, p.current, p.ended = false, nil, time.Time{}
	}
}

func (d *device) restart() {
	d.c.t.Helper()
	d.killAll()
	d.powerOn()
}

// server returns the process ID of the server; 0: the server is not running.
func (d *device) server() int {
	if p := d.processes[0].current; p != nil && p.Running() {
		return p.PID()
	}
	return 0
}

// last returns the process of the wrapper. If there is only one process, it is the server.
func (d *device) last() *process { return d.processes[len(d.processes)-1] }

// copy returns the process ID of the program on this device; 0: the program runs on another device.
func (d *device) copy() int {
	if newest := d.c.newest(); newest.Device == d.i {
		return newest.PID
	}
	return 0
}

func (d *device) signal(pid int, s unix.Signal) {
	if pid != 0 {
		_ = unix.Kill(pid, s) // the process may have ended
	}
}

func (d *device) kill(pid int) { d.signal(pid, unix.SIGKILL) }

func (d *device) stop(pid int) {
	d.stopped = pid
	d.signal(pid, unix.SIGSTOP)
}

func (d *device) resume() { d.signal(d.stopped, unix.SIGCONT) }

func (d *device) stallDisk() {
	d.disk.stall(time.Now().Add(d.fault.lasts))
}
