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
	from, code, subject, text string
	over                      bool
}

func (a arrival) problem() problem {
	switch a.code {
	case "no_quorum": // each device tells of its own
		return problem{a.code, a.from}
	case "no_standby", "service_failing": // there is one service
		return problem{a.code, ""}
	}
	return problem{a.code, a.subject}
}

// record is what has really happened to a problem, and what the phone has heard of it.
type record struct {
	begun, ended int  // how often
	lasts        bool // at present
	visibleFor   time.Duration
	owed         bool // it has been visible for so long that the phone must hear of it

	open      bool
	closed    int    // how often an "over" has ended it
	unmatched int    // problem messages without an "over"
	teller    string // of the last problem message
	last      time.Time
}

// phone judges the messages that arrive. It knows the problems of the site, and nothing of the Notifier.
type phone struct {
	t *testing.T

	mu       sync.Mutex
	records  map[problem]*record
	upsets   []time.Time // a device has lost its power or its leader
	arrivals []arrival
	story    []string
}

func newPhone(t *testing.T) *phone {
	p := &phone{t: t, records: map[problem]*record{}}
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
		r.owed = r.owed || (r.visibleFor == 40*time.Second && !r.open)
	}
}

// mayRepeat reports whether the sender of a message may have been stopped before it could note its success.
func (p *phone) mayRepeat(r *record) bool {
	return slices.ContainsFunc(p.upsets, func(at time.Time) bool { return !at.Before(r.last.Add(-time.Second)) && at.Sub(r.last) <= slowProgram })
}

func (p *phone) receive(a arrival) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.arrivals = append(p.arrivals, a)
	p.tell("    %+v", a)
	r := p.recordOf(a.problem())
	defer func() { r.last = time.Now() }()
	if !a.over {
		p.judgeProblem(a, r)
		return
	}
	switch {
	case r.open && r.closed >= r.ended:
		p.t.Errorf("the problem has not ended: %+v", a)
	case r.open:
		r.closed++
	case r.unmatched == 0 && !p.mayRepeat(r):
		p.t.Errorf("no problem has come before %+v", a)
	}
	r.open = false
	r.unmatched = max(r.unmatched-1, 0)
}

func (p *phone) judgeProblem(a arrival, r *record) {
	// A device without a leader and the leader may both tell of that device.
	toldTwice := a.code == "disk_low" && (a.from == a.subject || r.teller == a.subject)
	recurred := r.begun > r.closed+1
	switch {
	case !r.open && r.closed >= r.begun && !toldTwice:
		p.t.Errorf("there is no cause for %+v", a)
	case r.open && !toldTwice && !recurred && !p.mayRepeat(r):
		p.t.Errorf("nothing has happened that could repeat %+v", a)
	}
	r.open = true
	r.owed = false
	r.unmatched++
	r.teller = a.from
}

// judgePresent compares the open problems with the present ones. isOff reports whether a device is without power, or has been removed.
func (p *phone) judgePresent(visible map[problem]bool, isOff func(id string) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for x, r := range p.records {
		// Nobody else knows what a device has said of itself while it had no leader.
		isMute := r.teller == x.subject && isOff(r.teller)
		// The disk of a missing member counts as it was last seen.
		isUnseen := x.code == "disk_low" && visible[problem{"member_missing", x.subject}]
		switch {
		case r.owed || (visible[x] && !r.open):
			p.t.Errorf("the phone has not heard of %v", x)
		case r.open && !r.lasts && !isMute && !isUnseen:
			p.t.Errorf("the phone has not heard that %v is over", x)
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
