package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"
)

// demoWatchLine has --from, so that a watch also prints what was committed before it has connected.
const demoWatchLine = "watch --commands --from 1"

// demoWatch reads the output of `edgeraft watch` on one device.
type demoWatch struct {
	pipe    *os.File
	lines   *bufio.Reader // of pipe
	checked int           // the number of lines that were as expected
}

// proposeAndWatch starts a watch on every device, and proposes a command on the first one.
func (d *demo) proposeAndWatch(ctx context.Context) error {
	d.explain("")
	d.explain("PROPOSE AND WATCH: what one device proposes, all devices see, in the same order.")
	d.say("On each device: edgeraft %s", demoWatchLine)
	for _, a := range d.devices {
		if err := a.startWatch(); err != nil {
			return err
		}
	}
	if err := d.propose(ctx, d.devices[0], "open the valve"); err != nil {
		return err
	}
	return d.showWatches(ctx, d.devices[1:]...)
}

func (a *demoDevice) startWatch() error {
	output, input, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("make a pipe for the watch of %s: %w", a.name, err)
	}
	defer input.Close() // the process has its own
	a.watch = &demoWatch{pipe: output, lines: bufio.NewReader(output)}
	return a.start(input, strings.Fields(demoWatchLine)...)
}

// propose runs `edgeraft propose` on a device, and notes the line that each watch must print for it.
func (d *demo) propose(ctx context.Context, a *demoDevice, text string) error {
	d.say("   %-8s edgeraft propose '%s'", a.name, text)
	cmd, err := a.command(ctx, "propose", text)
	if err != nil {
		return err
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	index, err := cmd.Output()
	if ctx.Err() != nil {
		return fmt.Errorf("propose on %s: %w", a.name, ctx.Err())
	}
	if err != nil {
		return fmt.Errorf("propose on %s: %w: %s", a.name, err, strings.TrimSpace(stderr.String()))
	}
	d.committed = append(d.committed, strings.TrimSpace(string(index))+"  command  "+text)
	return nil
}

// showWatches prints the lines of these devices' watches, until each has shown all committed commands.
func (d *demo) showWatches(ctx context.Context, devices ...*demoDevice) error {
	for _, a := range devices {
		for _, line := range d.committed[a.watch.checked:] {
			if err := a.watch.expect(ctx, line); err != nil {
				return fmt.Errorf("watch on %s: %w", a.name, err)
			}
			d.say("   %-8s its watch prints: %s", a.name, line)
		}
	}
	return nil
}

// expect waits for the next line, which must be want.
func (w *demoWatch) expect(ctx context.Context, want string) error {
	stop := context.AfterFunc(ctx, func() { _ = w.pipe.SetReadDeadline(time.Now()) }) // fails only for a closed pipe
	defer stop()
	line, err := w.lines.ReadString('\n')
	if ctx.Err() != nil {
		return fmt.Errorf("wait for %q: %w", want, ctx.Err())
	}
	if err != nil {
		return fmt.Errorf("wait for %q: %w", want, err)
	}
	if got := strings.TrimSuffix(line, "\n"); got != want {
		return fmt.Errorf("it printed %q in place of %q", got, want)
	}
	w.checked++
	return nil
}
