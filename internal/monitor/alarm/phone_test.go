package alarm

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// problem is something that is wrong at a site, by the code of its finding.
type problem struct{ code, subject string }

// arrival is a message as the phone gets it.
type arrival struct {
	code, subject, text string
	over                bool
}

// thread is a problem message with its repetitions and its "over". They have the same code and subject.
type thread struct{ code, subject string }

// sender is the device that has raised the alarm without a leader, or "".
func (t thread) sender() string {
	_, sender, _ := strings.Cut(t.subject, "@")
	return sender
}

func (t thread) problem() problem {
	subject, sender, _ := strings.Cut(t.subject, "@")
	switch t.code {
	case "no_quorum": // each device tells of its own
		return problem{t.code, sender}
	case "no_standby", "service_failing": // there is one service
		return problem{t.code, ""}
	}
	return problem{t.code, subject}
}

// heard is the state of a thread on the phone.
type heard struct {
	open   bool
	closed int // how often an "over" has ended it
	last   time.Time
}

// record is what has really happened to a problem.
type record struct {
	begun, ended int  // how often
	lasts        bool // at present
	visibleFor   time.Duration
	owed         bool // it has been visible for so long that the phone must hear of it
}

// phone judges the messages that arrive. It knows the problems of the site, and nothing of the Notifier.
type phone struct {
	t *testing.T

	mu       sync.Mutex
	records  map[problem]*record
	threads  map[thread]heard
	upsets   []time.Time // a device has lost its power or its leader
	arrivals []arrival
	story    []string
}

func newPhone(t *testing.T) *phone {
	p := &phone{t: t, records: map[problem]*record{}, threads: map[thread]heard{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(p.story, "\n"))
		}
	})
	return p
}

func (p *phone) tell(format string, args ...any) {
	p.story = append(p.story, time.Now().UTC().Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

func (p *phone) note(event string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tell("%s", event)
}

func (p *phone) noteUpset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.upsets = append(p.upsets, time.Now())
	p.visibleAnew()
}

func (p *phone) visibleAnew() {
	for _, r := range p.records {
		r.visibleFor = 0
	}
}

func (p *phone) recordOf(x problem) *record {
	if p.records[x] == nil {
		p.records[x] = &record{}
	}
	return p.records[x]
}

// noteProblems takes the problems of one second, and whether a leader can see each.
func (p *phone) noteProblems(visible map[problem]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for x := range visible {
		p.recordOf(x)
	}
	for x, r := range p.records {
		seen, lasts := visible[x]
		switch {
		case lasts && !r.lasts:
			r.begun++
		case !lasts && r.lasts:
			r.ended++
		}
		r.lasts = lasts
		r.visibleFor += time.Second
		if !seen {
			r.visibleFor = 0
		}
		r.owed = r.owed || (r.visibleFor == 40*time.Second && !p.hasOpen(x))
	}
}

func (p *phone) hasOpen(x problem) bool {
	for t, h := range p.threads {
		if h.open && t.problem() == x {
			return true
		}
	}
	return false
}

// mayRepeat reports whether the sender of the last message may have been stopped before it could note its success.
func (p *phone) mayRepeat(h heard) bool {
	return slices.ContainsFunc(p.upsets, func(at time.Time) bool { return !at.Before(h.last.Add(-time.Second)) && at.Sub(h.last) <= slowProgram })
}

func (p *phone) receive(a arrival) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.arrivals = append(p.arrivals, a)
	p.tell("    %+v", a)
	t := thread{a.code, a.subject}
	h := p.threads[t]
	r := p.recordOf(t.problem())
	if fault := p.faultOf(a, h, r); fault != "" {
		p.t.Errorf("%s: %+v", fault, a)
	}
	if a.over && h.open {
		h.closed++
	}
	h.open = !a.over
	h.last = time.Now()
	p.threads[t] = h
	r.owed = r.owed && a.over
}

func (p *phone) faultOf(a arrival, h heard, r *record) string {
	recurred := r.begun > h.closed+1 // a problem may overtake its last "over"
	switch {
	case a.over && h.open && h.closed >= r.ended:
		return "the problem has not ended"
	case a.over && !h.open && !p.mayRepeat(h):
		return "no problem has come before"
	case !a.over && !h.open && h.closed >= r.begun:
		return "there is no cause"
	case !a.over && h.open && !recurred && !p.mayRepeat(h):
		return "nothing has happened that could repeat it"
	}
	return ""
}

// judgePresent compares the open problems with the present ones. isOff reports whether a device is without power, or has been removed.
func (p *phone) judgePresent(visible map[problem]bool, isOff func(id string) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for x, r := range p.records {
		if r.owed || (visible[x] && !p.hasOpen(x)) {
			p.t.Errorf("the phone has not heard of %v", x)
		}
	}
	for t, h := range p.threads {
		x := t.problem()
		// Nobody else knows what a device has said while it had no leader.
		isMute := t.sender() != "" && isOff(t.sender())
		// The disk of a missing member counts as it was last seen.
		isUnseen := x.code == "disk_low" && visible[problem{"member_missing", x.subject}]
		if h.open && !p.records[x].lasts && !isMute && !isUnseen {
			p.t.Errorf("the phone has not heard that %v is over", t)
		}
	}
	if len(p.arrivals) == 0 || !visible[problem{"service_failing", ""}] {
		return
	}
	if last := p.arrivals[len(p.arrivals)-1]; last.over && last.code != "no_quorum" && !strings.Contains(last.text, "shop is failing") {
		p.t.Errorf("the last word is %+v, but shop is failing", last)
	}
}

// summary returns "+code" for each problem that has arrived, and "-code" for each "over".
func (p *phone) summary() (all string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.arrivals {
		all += map[bool]string{false: "+", true: "-"}[a.over] + a.code
	}
	return all
}
