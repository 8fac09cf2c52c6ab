package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

var demoCommand = command{
	name: "demo", scope: scopeNone,
	summary: "show propose and watch on three devices, and then a failover, in 15 seconds on this machine",
	details: "It runs three devices as processes on this machine, needs no configuration, and leaves nothing behind.\n" +
		"Exit code 0 means that every check passed.",
	example: "edgeraft demo",
	define: func(flags *flag.FlagSet) action {
		timeout := durationFlag(flags, "timeout", 90*time.Second, "give up after this `TIME`")
		return func(ctx context.Context, inv *invocation) error {
			ctx, cancel := context.WithTimeout(ctx, *timeout)
			defer cancel()
			// The files would stay behind after `edgeraft demo | head`, a closed terminal, or a second signal.
			ctx, stop := signal.NotifyContext(ctx, syscall.SIGPIPE, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			d := &demo{out: inv.stdout, begun: time.Now()}
			err := d.run(ctx)
			if err != nil && !errors.Is(err, context.Canceled) {
				d.showLogs(inv.stderr)
			}
			if err := errors.Join(err, d.cleanUp()); err != nil {
				return err
			}
			d.say("Done. Nothing is left behind.")
			return nil
		}
	},
}

const (
	// demoTTL is short, to keep the demonstration short. It is above the minimum
	// of four election timeouts.
	demoTTL = 5 * time.Second

	// demoProgram counts. The cluster keeps its count, so each next owner goes on
	// where the last one stopped. A number is stored before it is printed, so none
	// is printed twice. It also adds each number to a file in its data folder.
	demoProgram = `while n=$("$EDGERAFT" get count); do
	n=$((n + 1)); "$EDGERAFT" put count $n >/dev/null && echo $n >>"$0/numbers" && echo "$DEVICE $n" $(cat "$0/numbers"); sleep 1
done`

	// demoCountsBefore is how far the program counts before the power cut.
	demoCountsBefore = 3
)

// demo is one demonstration under way.
type demo struct {
	out      io.Writer
	begun    time.Time
	dir      string
	opened   *os.File // dir, for socketIn
	devices  []*demoDevice
	reserved net.PacketConn // holds the port of the agents
	// The programs of all devices write to one pipe. Each line is one write, so lines do not mix.
	pipeIn, pipeOut *os.File
	lines           *bufio.Reader // of pipeOut
	counted         int           // the highest number that the program has printed
	powerCut        time.Time     // zero while the program runs
	committed       []string      // the line that a watch prints for each proposed command
}

// demoDevice is one device of the demonstration.
type demoDevice struct {
	name   string
	args   []string // of its agent
	log    string   // path of the log
	client *client.Client
	// processes are its agent, its watch and the program that waits for its turn or runs; none without power.
	processes []*exec.Cmd
	watch     *demoWatch // nil without power
}

// say prints a sentence, with the time since the start.
func (d *demo) say(format string, args ...any) {
	fmt.Fprintf(d.out, "%5.1f s  %s\n", time.Since(d.begun).Seconds(), fmt.Sprintf(format, args...))
}

// explain prints a line without the time.
func (d *demo) explain(format string, args ...any) {
	fmt.Fprintln(d.out, strings.TrimRight("         "+fmt.Sprintf(format, args...), " "))
}

func (d *demo) run(ctx context.Context) error {
	d.explain("Three devices agree on commands, and keep a program running, through a power cut.")
	d.explain("(Here, each device is a few processes on this machine.)")
	d.explain("")
	for _, step := range []func(context.Context) error{d.startDevices, d.formCluster, d.proposeAndWatch, d.startProgram, d.cutPower, d.restorePower} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// startDevices starts three agents without a key. They know each other's address.
func (d *demo) startDevices(ctx context.Context) (err error) {
	parent, err := safepath.Resolve(os.TempDir()) // `lock --data` applies the same rule to links, but only its log would say so
	if err != nil {
		return fmt.Errorf("find the temporary directory (TMPDIR): %w", err)
	}
	if d.dir, err = os.MkdirTemp(parent, "edgeraft-demo-"); err != nil {
		return fmt.Errorf("make a directory for the demonstration: %w; name another place with TMPDIR", err)
	}
	if d.opened, err = os.Open(d.dir); err != nil {
		return fmt.Errorf("open the directory of the demonstration: %w", err)
	}
	if d.pipeOut, d.pipeIn, err = os.Pipe(); err != nil {
		return fmt.Errorf("make a pipe: %w", err)
	}
	d.lines = bufio.NewReader(d.pipeOut)
	names := []string{"kitchen", "attic", "cellar"}
	// An agent of this machine may have the default port. While this socket is open, the kernel gives its
	// port to no other program, so the agents find it free on their own addresses, also after a power cut.
	if d.reserved, err = net.ListenPacket("udp4", "127.0.0.1:0"); err != nil {
		return fmt.Errorf("find a free port: %w", err)
	}
	_, port, _ := net.SplitHostPort(d.reserved.LocalAddr().String())
	peers := fmt.Sprintf("127.0.0.2:%[1]s,127.0.0.3:%[1]s,127.0.0.4:%[1]s", port)
	for i, name := range names {
		home := filepath.Join(d.dir, name)
		a := &demoDevice{name: name, log: home + ".log", client: client.New(socketIn(d.opened, name+".sock"))}
		a.args = []string{
			"run", "--name", name, "--data-dir", home, "--socket", a.client.Socket(),
			"--key-file", home + ".key", "--udp-listen", strings.Split(peers, ",")[i], "--discovery", "off", "--peers", peers,
			"--volatile-storage", "allow", // the temporary directory may be a tmpfs
		}
		d.devices = append(d.devices, a)
		if err := a.start(d.pipeIn, a.args...); err != nil {
			return err
		}
	}
	if _, err := d.awaitStatus(ctx, func(api.Status) bool { return true }); err != nil {
		return err
	}
	d.say("%s, %s and %s are switched on.", names[0], names[1], names[2])
	return nil
}

// socketIn returns a path for a socket in dir. If the plain path is too long for a socket, the result leads
// through the descriptor of dir, and is valid for the processes of this user while dir is open.
func socketIn(dir *os.File, name string) string {
	if path := filepath.Join(dir.Name(), name); len(path) < len(syscall.RawSockaddrUnix{}.Path) {
		return path
	}
	return fmt.Sprintf("/proc/%d/fd/%d/%s", os.Getpid(), dir.Fd(), name)
}

// command returns this same program for a device, in the environment of the demonstration but for
// settings that are meant for real agents.
func (a *demoDevice) command(ctx context.Context, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "EDGERAFT_") })
	cmd.Env = append(cmd.Env, "EDGERAFT_CONFIG="+os.DevNull, "EDGERAFT_SOCKET="+a.client.Socket(), "EDGERAFT="+self, "DEVICE="+a.name)
	// Should the demonstration be killed, its processes must not live on.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd, nil
}

// start starts a command that runs until the device loses its power. Its errors go to the device's log.
func (a *demoDevice) start(stdout *os.File, args ...string) error {
	log, err := os.OpenFile(a.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("make the log of %s: %w", a.name, err)
	}
	defer log.Close() // the process has its own
	cmd, err := a.command(context.Background(), args...)
	if err != nil {
		return err
	}
	cmd.Stdout = stdout
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", a.name, err)
	}
	a.processes = append(a.processes, cmd)
	return nil
}

// formCluster founds the cluster on the first device, gives the others its
// invitation, and waits until all three have a vote.
func (d *demo) formCluster(ctx context.Context) error {
	setup, err := d.devices[0].client.Init(ctx)
	for _, a := range d.devices[1:] {
		if err == nil {
			_, err = a.client.Join(ctx, setup.Key)
		}
	}
	if err != nil {
		return fmt.Errorf("form a cluster: %w", err)
	}
	_, err = d.awaitStatus(ctx, func(st api.Status) bool {
		learns := func(m api.Member) bool { return m.Role != "voter" }
		return st.Cluster.Leader != "" && len(st.Members) == len(d.devices) && !slices.ContainsFunc(st.Members, learns)
	})
	if err != nil {
		return err
	}
	d.say("They have found each other and are one cluster, after `edgeraft init` on %s", d.devices[0].name)
	d.explain("and `edgeraft join` on the others.")
	return nil
}

// startProgram starts the program under a lock on every device. The first device gets the lock.
func (d *demo) startProgram(ctx context.Context) error {
	if _, err := d.devices[0].client.Put(ctx, "count", []byte("0"), client.PutOptions{}); err != nil {
		return fmt.Errorf("put count: %w", err)
	}
	d.explain("")
	d.explain("FAILOVER: a program runs on one device, and the others keep a copy of its folder.")
	d.say("On each device: edgeraft lock --restart --ttl %v --data ./state counter -- ./count", demoTTL)
	if err := d.runProgram(d.devices[0]); err != nil {
		return err
	}
	if err := d.awaitCount(ctx); err != nil {
		return err
	}
	for _, a := range d.devices[1:] {
		if err := d.runProgram(a); err != nil {
			return err
		}
	}
	for d.counted < demoCountsBefore || !d.hasStandbys(ctx) {
		if err := d.awaitCount(ctx); err != nil {
			return err
		}
	}
	return nil
}

// hasStandbys reports whether all other devices have a current copy of the program's folder.
func (d *demo) hasStandbys(ctx context.Context) bool {
	set, err := d.devices[0].client.Data(ctx, "counter", "")
	return err == nil && len(set.Current) == len(d.devices)
}

// runProgram makes a device run the program, or wait for its turn.
func (d *demo) runProgram(a *demoDevice) error {
	state := filepath.Join(d.dir, a.name+"-state")
	if err := os.MkdirAll(state, 0o700); err != nil {
		return err
	}
	if a == d.devices[0] && d.counted == 0 {
		if err := os.WriteFile(filepath.Join(state, "numbers"), []byte("0\n"), 0o600); err != nil {
			return err
		}
	}
	return a.start(d.pipeIn, "lock", "--restart", "--ttl", demoTTL.String(), "--data", state, "counter", "--", "sh", "-c", demoProgram, state)
}

// awaitCount waits for the next number of the program, and prints it. After the
// power cut it prints a clock until then.
func (d *demo) awaitCount(ctx context.Context) error {
	for {
		if err := d.pipeOut.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			return err
		}
		line, err := d.lines.ReadString('\n')
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("wait for the program: %w", ctx.Err())
		case errors.Is(err, os.ErrDeadlineExceeded):
			if !d.powerCut.IsZero() {
				d.say("   ...      %.0f s without the program", time.Since(d.powerCut).Seconds())
			}
			continue
		case err != nil:
			return fmt.Errorf("read the output of the program: %w", err)
		}
		var device string
		var n int
		if _, err := fmt.Sscan(line, &device, &n); err != nil {
			return fmt.Errorf("the program printed %q: %w", line, err)
		}
		// Two copies of the program at a time would print numbers twice.
		if n <= d.counted {
			return fmt.Errorf("the program printed %d on %s after %d: two copies ran at a time", n, device, d.counted)
		}
		d.counted = n
		file := strings.Join(strings.Fields(line)[2:], " ")
		if !strings.HasPrefix(file, "0 ") {
			return fmt.Errorf("the file of the program has not followed it to %s: it has %q", device, file)
		}
		d.say("   %-8s counts %d    state/numbers: %s", device, n, file)
		if d.powerCut.IsZero() || device != d.devices[0].name { // the killed device may have counted just before
			return nil
		}
	}
}

// cutPower kills the device that runs the program, and waits until another one runs it.
func (d *demo) cutPower(ctx context.Context) error {
	killed, next := d.devices[0], d.devices[1]
	d.explain("")
	d.say("%s LOSES ITS POWER. It ran the program.", strings.ToUpper(killed.name))
	d.powerCut = time.Now()
	if err := killed.cutPower(); err != nil {
		return err
	}
	if err := d.propose(ctx, next, "close the valve"); err != nil {
		return err
	}
	if err := d.showWatches(ctx, d.devices[1:]...); err != nil {
		return err
	}
	d.explain("The command has arrived %.1f s after the power cut.", time.Since(d.powerCut).Seconds())
	d.explain("The program waits until the lease of %s has expired: %.0f s here, 10 s by default.", killed.name, demoTTL.Seconds())
	if err := d.awaitCount(ctx); err != nil {
		return err
	}
	d.explain("The program runs again, %.1f s after the power cut, and goes on where it was.", time.Since(d.powerCut).Seconds())
	d.explain("Its folder has come along. A power cut may lose the writes of the last second.")
	d.powerCut = time.Time{}
	return d.awaitCount(ctx)
}

// restorePower starts the killed device again, from its database, and prints `edgeraft status`.
func (d *demo) restorePower(ctx context.Context) error {
	off := d.devices[0]
	d.explain("")
	if err := off.start(d.pipeIn, off.args...); err != nil {
		return err
	}
	if err := d.runProgram(off); err != nil {
		return err
	}
	d.say("%s has power again.", off.name)
	st, err := d.awaitStatus(ctx, d.hasRecovered)
	if err != nil {
		return err
	}
	if err := off.startWatch(); err != nil {
		return err
	}
	if err := d.showWatches(ctx, off); err != nil {
		return err
	}
	d.say("%s has caught up, and is a standby now.", off.name)
	d.say("Checked: all devices saw the same commands in the same order, and no number was counted twice.")
	d.explain("")
	d.say("`edgeraft status`, the same on every device:")
	d.explain("")
	printStatus(d.out, st, time.Now(), plainWidth)
	d.explain("")
	return nil
}

// hasRecovered reports whether a status says that everything is fine, one device runs the program, and all others wait.
func (d *demo) hasRecovered(st api.Status) bool {
	fine := st.Answer.Text == health.AllFine && !slices.ContainsFunc(st.Findings, isOpen)
	return fine && st.Cluster.Leader != "" && len(st.Locks) == 1 && len(st.Locks[0].Waiting) == len(d.devices)-1
}

// isOpen reports whether a finding is more than the note about the last second before the power cut.
func isOpen(f api.Finding) bool { return f.Code != api.WarningDataUnsent }

// awaitStatus waits until the status of each device that has power is as wanted, and returns the last one.
func (d *demo) awaitStatus(ctx context.Context, wanted func(api.Status) bool) (st api.Status, err error) {
	for _, a := range d.devices {
		for len(a.processes) > 0 {
			if st, err = a.client.Status(ctx); err == nil && wanted(st) {
				break
			}
			select {
			case <-time.After(20 * time.Millisecond):
			case <-ctx.Done():
				return st, fmt.Errorf("wait for %s, whose status is %q: %w", a.name, strings.TrimSpace(st.Answer.Text+" "+st.Answer.Detail), errors.Join(ctx.Err(), err))
			}
		}
	}
	return st, nil
}

// shownLogBytes is how much of each log a failed demonstration prints.
const shownLogBytes = 3 << 10

// showLogs prints the end of each device's log.
func (d *demo) showLogs(to io.Writer) {
	for _, a := range d.devices {
		text, _ := os.ReadFile(a.log) // it may not have begun
		fmt.Fprintf(to, "-- the end of the log of %s:\n%s\n", a.name, format.Lines(string(text[max(0, len(text)-shownLogBytes):])))
	}
}

// cleanUp kills all processes that still run and removes all files.
func (d *demo) cleanUp() error {
	var errs []error
	for _, a := range d.devices {
		errs = append(errs, a.cutPower())
		a.client.Close()
	}
	if d.opened != nil {
		errs = append(errs, d.opened.Close())
	}
	if d.reserved != nil {
		errs = append(errs, d.reserved.Close())
	}
	if d.pipeIn != nil {
		// The program of a killed device ends a moment later. The pipe ends when no process has it any more.
		errs = append(errs, d.pipeIn.Close(), d.pipeOut.SetReadDeadline(time.Now().Add(demoTTL)))
		if _, err := io.Copy(io.Discard, d.pipeOut); err != nil {
			errs = append(errs, fmt.Errorf("wait for the end of the program: %w", err))
		}
	}
	return errors.Join(append(errs, os.RemoveAll(d.dir))...)
}

// cutPower ends all processes of the device without a warning.
func (a *demoDevice) cutPower() error {
	// The agent first: nothing may tell the others that this device ends.
	for _, p := range a.processes {
		if err := p.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return fmt.Errorf("kill the processes of %s: %w", a.name, err)
		}
		_ = p.Wait() // it reports the signal
	}
	a.processes = nil
	if a.watch != nil {
		_ = a.watch.pipe.Close() // it was only read
		a.watch = nil
	}
	return nil
}
