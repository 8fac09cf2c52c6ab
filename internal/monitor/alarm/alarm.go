// Package alarm runs the program of the setting on_alarm when a finding that needs a person begins, and when
// it is over. Each device passes its status to a Notifier, and they choose without further messages which of
// them raises the alarm.
package alarm

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/executable"
)

const (
	// maxAlarms is how many alarms may wait for the program of on_alarm. Further ones are dropped.
	// All services may fail at once.
	maxAlarms = 256
	// alarmTimeout is how long that program may run for one alarm.
	alarmTimeout = time.Minute
	// lostAlarmFor is how long an alarm that reached nobody is a finding.
	lostAlarmFor = time.Hour
	// maxOutput is how much of that program's output the log gets. The rest is dropped.
	maxOutput = 500
)

// alarm reports that a finding which needs a person has begun, or is over.
type alarm struct {
	finding api.Finding
	over    bool
}

// Notifier runs the program of on_alarm for each alarm.
type Notifier struct {
	program string // "" without on_alarm
	log     *slog.Logger
	choice  choice
	queue   chan alarm // at most maxAlarms
	memory  memory
	unsaved chan []announced        // the newest for memory
	last    atomic.Pointer[attempt] // to report a problem
}

// attempt is the outcome of a run of the program.
type attempt struct {
	err error
	at  time.Time
}

// New returns a Notifier that remembers its alarms in a file. With the program "" it does nothing.
func New(program, file string, log *slog.Logger) *Notifier {
	n := &Notifier{program: program, log: log, queue: make(chan alarm, maxAlarms), memory: memory{path: file}, unsaved: make(chan []announced, 1)}
	if program == "" {
		return n
	}
	before, err := n.memory.load()
	if err != nil {
		log.Warn("alarms from before the start may be repeated", "error", err)
	}
	n.choice.resume(before, time.Now())
	return n
}

// Problem returns why alarms would reach nobody, or "".
func (n *Notifier) Problem() string {
	if n.program == "" {
		return ""
	}
	if _, err := executable.Find(n.program); err != nil {
		return err.Error()
	}
	if last := n.last.Load(); last != nil && last.err != nil && time.Since(last.at) < lostAlarmFor {
		return last.err.Error()
	}
	return ""
}

// Run raises the queued alarms until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case all := <-n.unsaved:
			_ = n.memory.store(all) // a full disk has a finding of its own, and the next status tries again
		case one := <-n.queue:
			if err := runAlarm(ctx, n.program, one, n.log); !one.over {
				n.last.Store(&attempt{err, time.Now()})
			}
		}
	}
}

// Update queues the alarms of a new status. It never blocks, and belongs to one goroutine.
func (n *Notifier) Update(s api.Status) {
	if n.program == "" {
		return
	}
	for _, one := range n.choice.update(s, time.Now()) {
		select {
		case n.queue <- one:
		default:
			n.log.Warn("too many alarms are waiting, so this one is dropped", "text", one.finding.Text)
		}
	}
	select {
	case <-n.unsaved:
	default:
	}
	n.unsaved <- n.choice.announced()
}

// runAlarm runs the program for one alarm.
func runAlarm(ctx context.Context, program string, one alarm, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, alarmTimeout)
	defer cancel()
	x := one.finding
	state := "problem"
	if one.over {
		state = "over"
	}
	var cmd *exec.Cmd
	var out head
	err := executable.Start([]string{program, state, strings.TrimSpace(x.Text + " " + x.Detail)}, func(path string, argv []string) error {
		cmd = exec.CommandContext(ctx, path, argv[1:]...)
		cmd.Env = append(os.Environ(), "EDGERAFT_CODE="+x.Code, "EDGERAFT_DEVICE="+x.Device, "EDGERAFT_SERVICE="+x.Service, "EDGERAFT_NEXT="+x.Next,
			"EDGERAFT_SERVICES="+strings.Join(x.Hits(), " "), "EDGERAFT_CAUSE="+x.Cause, "EDGERAFT_SUBJECT="+x.Subject)
		cmd.Stdout = &out
		cmd.Stderr = &out
		cmd.WaitDelay = time.Second // for its child processes that still run
		return cmd.Start()
	})
	if err == nil {
		err = cmd.Wait()
	}
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	log.Error("the program of on_alarm failed", "program", program, "error", err, "output", string(out))
	return err
}

// head keeps the first maxOutput bytes.
type head []byte

func (h *head) Write(b []byte) (int, error) {
	*h = append(*h, b[:min(len(b), maxOutput-len(*h))]...)
	return len(b), nil
}
