package agent

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/executable"
)

const (
	// maxAlarms is how many alarms may wait for the program of on_alarm. Further ones are dropped.
	// All services may fail at once.
	maxAlarms = 256
	// alarmTimeout is how long that program may run for one alarm.
	alarmTimeout = time.Minute
	// alarmAfter is how long a finding must last before an alarm. When a majority comes back, there
	// is no leader for some seconds, and the new leader has not heard all members yet.
	alarmAfter = 10 * time.Second
	// lostAlarmFor is how long an alarm that reached nobody is a finding.
	lostAlarmFor = time.Hour
)

// alarm reports that a finding which needs a person has begun, or is over.
type alarm struct {
	finding api.Finding
	over    bool
}

// alarmTask runs the program of on_alarm for each alarm.
type alarmTask struct {
	program string // "" without on_alarm
	log     *slog.Logger
	choice  alarmChoice
	queue   chan alarm              // at most maxAlarms
	last    atomic.Pointer[attempt] // to report a problem
}

// attempt is the outcome of a task's contact with the outside.
type attempt struct {
	err error
	at  time.Time
}

// problem returns why alarms would reach nobody, or "".
func (t *alarmTask) problem() string {
	if t.program == "" {
		return ""
	}
	if _, err := executable.Find(t.program); err != nil {
		return err.Error()
	}
	if last := t.last.Load(); last != nil && last.err != nil && time.Since(last.at) < lostAlarmFor {
		return last.err.Error()
	}
	return ""
}

func (t *alarmTask) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case one := <-t.queue:
			if err := runAlarm(ctx, t.program, one, t.log); !one.over {
				t.last.Store(&attempt{err, time.Now()})
			}
		}
	}
}

// update queues the alarms of a new status. It never blocks.
func (t *alarmTask) update(s api.Status) {
	if t.program == "" {
		return
	}
	for _, one := range t.choice.update(s, time.Now()) {
		select {
		case t.queue <- one:
		default:
			t.log.Warn("too many alarms are waiting, so this one is dropped", "text", one.finding.Text)
		}
	}
}

// alarmChoice decides which device raises the alarm for a finding. All devices that hear the leader
// have the same findings, so the leader raises it. A device without a leader raises its own alarms.
// Findings are compared by their text, because a member that is missing for longer gets another code.
type alarmChoice struct{ known map[string]*knownFinding }

// knownFinding is a finding that needs a person.
type knownFinding struct {
	api.Finding
	began  time.Time
	seen   time.Time // when it last applied
	lasted bool      // for alarmAfter, so there was an alarm
	alone  bool      // this device raised the alarm without a leader
}

// update returns the alarms that this device raises after a change of the status.
func (m *alarmChoice) update(s api.Status, at time.Time) (raise []alarm) {
	if m.known == nil {
		m.known = map[string]*knownFinding{}
	}
	led, leads := s.Cluster.Leader != "", s.Cluster.Leader == s.Node.ID
	present := map[string]bool{}
	for _, x := range s.Findings {
		if x.Level != api.LevelLook && x.Level != api.LevelDown {
			continue
		}
		present[x.Text] = true
		k := m.known[x.Text]
		if k == nil {
			k = &knownFinding{Finding: x, began: at}
			m.known[x.Text] = k
		}
		k.seen = at
		if !k.lasted && at.Sub(k.began) >= alarmAfter {
			k.lasted, k.alone = true, !led
			if leads || !led {
				raise = append(raise, alarm{x, false})
			}
		}
		k.alone = k.alone && !led
	}
	for _, text := range slices.Sorted(maps.Keys(m.known)) {
		k := m.known[text]
		if present[text] || k.lasted && !led && !k.alone {
			continue // without a leader, this device does not know whether the findings of the others are over
		}
		if k.mayReturn(s, at) {
			continue
		}
		delete(m.known, text)
		if k.lasted && (leads || k.alone) {
			raise = append(raise, alarm{k.Finding, true})
		}
	}
	return raise
}

// mayReturn reports whether it is too early to call the trouble of a service over. In a crash loop it
// starts on each new device, and runs there for a moment.
func (k *knownFinding) mayReturn(status api.Status, at time.Time) bool {
	s, exists := service.Find(status.Services, k.Service)
	if s.State == api.ServiceStarting {
		k.seen = at
	}
	return exists && at.Sub(k.seen) < alarmAfter
}

// runAlarm runs the program for one alarm.
func runAlarm(ctx context.Context, program string, one alarm, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, alarmTimeout)
	defer cancel()
	x, state := one.finding, "problem"
	if one.over {
		state = "over"
	}
	var cmd *exec.Cmd
	var out bytes.Buffer
	err := executable.Start([]string{program, state, strings.TrimSpace(x.Text + " " + x.Detail)}, func(path string, argv []string) error {
		cmd = exec.CommandContext(ctx, path, argv[1:]...)
		cmd.Env = append(os.Environ(), "EDGERAFT_CODE="+x.Code, "EDGERAFT_DEVICE="+x.Device, "EDGERAFT_SERVICE="+x.Service, "EDGERAFT_NEXT="+x.Next)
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
	log.Error("the program of on_alarm failed", "program", program, "error", err, "output", string(out.Next(500)))
	return err
}
