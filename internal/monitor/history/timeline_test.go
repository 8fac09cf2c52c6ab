package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/raft"
)

// program is the truth about a service.
type program struct {
	api.Service
	hasRun bool
	down   map[int]bool // by the second
}

// house is a true timeline, which cellar observes once a second.
type house struct {
	Chronicle
	programs []*program
	seconds  int
	cluster  raft.Time
	alone    int64 // milliseconds since cellar has heard a leader
	faults   int
}

type contact int

const (
	connected contact = iota
	noQuorum
	cutOff // the others go on
)

func timeOf(seconds int) raft.Time { return Clock(time.Duration(seconds) * time.Second) }

func (h *house) pass(seconds int, c contact) {
	for range seconds {
		o := Observation{Now: timeOf(h.seconds), Cluster: h.cluster, Status: status("", 0, 0), AllTold: true}
		o.Status.Node.ID = "cellar"
		if c == connected {
			h.alone = 0
		} else {
			o.Status.Cluster = api.Cluster{LeaderContactMS: new(h.alone)}
			h.alone += 1000
		}
		for _, p := range h.programs {
			o.Services = append(o.Services, service.Status{Service: p.live(h, c), Permanent: true})
		}
		h.Observe(o)
		h.seconds++
		if c != noQuorum {
			h.cluster += second
		}
	}
}

// live notes the truth of one second, and returns what cellar sees of it.
func (p *program) live(h *house, c contact) api.Service {
	const ttl = 10_000
	seen := p.Service
	expired := !p.Pinned && (p.Device == "attic" || h.alone > ttl)
	runs := p.State == api.ServiceRunning
	if c == noQuorum && expired {
		runs = false
	}
	p.hasRun = p.hasRun || runs
	p.down[h.seconds] = p.hasRun && !runs
	switch {
	case c == connected:
	case p.Device == "attic":
		seen.State = api.ServiceUnknown
	case expired:
		seen.State = api.ServiceUnknown
		seen.Cause = api.CauseNoQuorum
	}
	return seen
}

// restart keeps programs in a state for a time, after which they run with new tokens.
func (h *house) restart(state string, seconds int, programs ...*program) {
	for _, p := range programs {
		p.State = state
	}
	h.pass(seconds, connected)
	for _, p := range programs {
		p.State = api.ServiceRunning
		p.Token++
	}
}

func (h *house) add(r *rand.Rand) {
	p := &program{down: map[int]bool{}}
	p.Name = fmt.Sprint("service", len(h.programs))
	p.Device = []string{"attic", "cellar"}[r.IntN(2)]
	h.programs = append(h.programs, p)
	h.restart(api.ServiceStarting, r.IntN(20), p)
}

func (h *house) step(r *rand.Rand) {
	p := h.programs[r.IntN(len(h.programs))]
	switch r.IntN(6) {
	case 0:
		h.add(r)
	case 1:
		p.Pinned = !p.Pinned
	case 2: // a planned move
		h.restart(api.ServiceStarting, 2, p)
	case 3:
		h.faults++
		h.restart(api.ServiceFailing, 1+r.IntN(90), p)
	case 4:
		h.faults++
		h.pass(15+r.IntN(60), cutOff)
	case 5:
		h.faults++
		if r.IntN(2) == 0 { // a planned move just before
			h.restart(api.ServiceStarting, 2, p)
			h.pass(4, connected)
		}
		h.pass(15+r.IntN(60), noQuorum)
		if !p.Pinned && r.IntN(2) == 0 { // a forced pin
			p.Pinned = true
			p.Device = "cellar"
			p.Token++
			h.pass(20, noQuorum)
		}
		unpinned := slices.DeleteFunc(slices.Clone(h.programs), func(p *program) bool { return p.Pinned })
		h.restart(api.ServiceStarting, r.IntN(15), unpinned...)
	}
}

// judge compares a service's strip and lines with the truth.
func (h *house) judge(p *program, past Past, lines []api.Outage) error {
	spans := past.Interruptions(p.Name)
	length := 0
	for at := range h.seconds {
		covers := func(s Span) bool { return s.From <= timeOf(at) && timeOf(at) < s.end() }
		if shown := slices.ContainsFunc(spans, func(s Span) bool { return s.isDown() && covers(s) }); shown != p.down[at] {
			return fmt.Errorf("at %d s: shown as down: %v", at, shown)
		}
		length++
		if !p.down[at] {
			length = 0
		}
		tells := func(o api.Outage) bool { return slices.Contains(o.Services, p.Name) && during(o, at-length+1) }
		if length == 5 && !slices.ContainsFunc(lines, tells) {
			return fmt.Errorf("at %d s: no line tells of the outage", at)
		}
	}
	for _, o := range lines {
		wasDown := false
		for at := o.From.Unix(); at <= o.Until.Unix(); at++ {
			wasDown = wasDown || p.down[int(at)]
		}
		if slices.Contains(o.Services, p.Name) && !wasDown {
			return fmt.Errorf("it ran during %q", o.Text)
		}
	}
	return nil
}

func during(o api.Outage, at int) bool {
	return o.From.Unix() <= int64(at) && int64(at) <= o.Until.Unix()
}

func TestRandomTimelines(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		var h house
		h.add(r)
		h.pass(1, connected)
		for range 20 {
			h.step(r)
			h.pass(35, connected)
		}
		past := h.Past(timeOf(h.seconds))
		lines := past.Report(time.Unix(int64(h.seconds), 0)).Outages
		if len(lines) != h.faults {
			t.Fatalf("seed %d: %d lines for %d faults: %+v", seed, len(lines), h.faults, lines)
		}
		for _, p := range h.programs {
			if err := h.judge(p, past, lines); err != nil {
				t.Fatalf("seed %d, %s: %v", seed, p.Name, err)
			}
		}
	}
}
