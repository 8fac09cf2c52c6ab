package rafttest

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// subscriber is the judge of one queue. It learns from the log which commands the queue is owed, and compares the
// attempts of its workers with that. It never reads the jobs in the state.
type subscriber struct {
	w          *subscriptionWorld
	queue      string
	subscribed bool
	owed       []owedCommand  // in the order of the log
	places     map[string]int // in owed, by the command

	// These are places in owed. next <= reached, and worked <= reached <= len(owed).
	next    int // after the last delivery; a repetition moves it back
	reached int // after the furthest delivery
	worked  int // after the furthest command that a worker has finished
}

type owedCommand struct {
	value  string
	index  raft.Index
	doneAt Time // when the cluster first acknowledged a Done; 0: not yet
}

func (s *subscriber) String() string {
	return fmt.Sprintf("%s: %d of %d done", s.queue, s.worked, len(s.owed))
}

func (s *subscriber) isBehind() bool { return s.worked < len(s.owed) }

// judgeProposal passes an entry to the subscribers, on the first device that applies it.
func (w *subscriptionWorld) judgeProposal(_ *lockDevice, e raft.Entry, result []byte) {
	if e.Index <= w.judged {
		return
	}
	w.judged = e.Index
	judge := w.effects[string(e.Data)]
	if judge == nil {
		return
	}
	r, err := envelope.ParseResult(result)
	if err != nil || r.Status != envelope.Applied {
		w.violate("commands are taken", "entry %d has the status %v: %v", e.Index, r.Status, err)
	} else if !r.Repeated {
		judge(e.Index, resultOf(&r))
	}
}

func (w *subscriptionWorld) judgeCommands(commands [][]byte, index raft.Index, r queue.Result) {
	w.tracef("the commands %s at index %d have the result %+v", commands, index, r)
	if r.Outcome != queue.OK {
		w.seen.Refused += len(commands)
		isToBlame := func(s *subscriber) bool { return s.subscribed && s.queue == r.Queue }
		if r.Outcome != queue.Full || !slices.ContainsFunc(w.subscribers, isToBlame) {
			w.violate("only a subscription refuses a command", "%s have the result %+v", commands, r)
		}
		return
	}
	w.seen.Committed += len(commands)
	for _, s := range w.subscribers {
		if s.subscribed {
			s.owe(commands, index)
		}
	}
}

func (s *subscriber) owe(commands [][]byte, index raft.Index) {
	for _, c := range commands {
		s.places[string(c)] = len(s.owed)
		s.owed = append(s.owed, owedCommand{value: string(c), index: index})
	}
}

// judgeChange judges the result of a Subscribe or an Unsubscribe.
func (s *subscriber) judgeChange(kind queue.Kind, r queue.Result) {
	was := s.subscribed
	s.subscribed = kind == queue.Subscribe
	s.w.tracef("%v; subscribed: %v", s, s.subscribed)
	want := queue.OK
	switch {
	case !was && !s.subscribed:
		want = queue.NotSubscribed
	case was && !s.subscribed && s.isBehind():
		s.w.seen.Left++
	case !was && s.isBehind():
		s.w.seen.Returned++
	}
	if r.Outcome != want {
		s.w.violate("a subscription begins and ends on request", "%v has %+v, and not the outcome %v", s, r, want)
	}
}

func (s *subscriber) handedOut(j *queue.Job, asked Time) {
	place, isOwed := s.places[string(j.Value)]
	if !isOwed {
		s.w.violate("a subscriber gets only the commands of its subscription", "%s gets %q of index %d", s.queue, j.Value, j.Index)
		return
	}
	switch c := s.owed[place]; {
	case j.Index != c.index:
		s.w.violate("a job names the index of its command", "%s gets %+v with the index %d", s.queue, c, j.Index)
	case c.doneAt != 0 && c.doneAt < asked:
		s.w.violate("no job is handed out after it is done", "%s gets %+v", s.queue, c)
	}
}

// begins takes the whole attempt as delivered, because its worker may act on all of it before it fails or dies.
func (s *subscriber) begins(jobs []queue.Job) {
	s.w.tracef("%s begins %d commands from %s", s.queue, len(jobs), jobs[0].Value)
	if len(jobs) > 1 {
		s.w.seen.Batches++
	}
	if first := s.places[string(jobs[0].Value)]; first > s.worked {
		s.w.violate("no command is overtaken", "%s begins %q before it has done %+v", s.queue, jobs[0].Value, s.owed[s.worked])
	}
	for i, j := range jobs {
		place := s.places[string(j.Value)]
		if place > s.next || (i > 0 && place < s.next) {
			s.w.violate("commands come in order, and without a gap", "%s gets %q, which is at place %d, in place %d", s.queue, j.Value, place, s.next)
		}
		if place < s.reached {
			s.w.seen.Again++
		} else {
			s.w.seen.Delivered++
		}
		s.next = place + 1
		s.reached = max(s.reached, s.next)
	}
	s.worksAlone()
}

func (s *subscriber) worksAlone() {
	var devices []*Node
	for _, p := range s.w.workers {
		if p.queue == s.queue && p.works() {
			devices = append(devices, p.n)
		}
	}
	if len(devices) > 1 {
		s.w.violate("a subscription has one attempt at a time", "%s has attempts on %v", s.queue, devices)
	}
}

// isBad lets some commands fail in their batch, and then alone.
func (s *subscriber) isBad(j queue.Job) bool { return j.ID%13 == 0 && j.Attempts <= 2 }

func (s *subscriber) ends(jobs []queue.Job, verdict queue.Kind) {
	if verdict != queue.Done {
		s.w.seen.Failures++
		return
	}
	s.worked = max(s.worked, s.places[string(jobs[len(jobs)-1].Value)]+1)
}

func (s *subscriber) acknowledged(jobs []queue.Job) {
	for _, j := range jobs {
		if place, isOwed := s.places[string(j.Value)]; isOwed && s.owed[place].doneAt == 0 {
			s.owed[place].doneAt = s.w.clock.now
		}
	}
}
