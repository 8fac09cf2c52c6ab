package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	// nearlyFullPercent lies well before the 84 % at which queues begin to refuse jobs for lack of shared room.
	nearlyFullPercent = 80
	// smallQueueShare is the part of the state below which a queue is no cause of a full state.
	smallQueueShare = 20
)

// NearlyFull reports whether the shared state has the finding state_full.
func NearlyFull(s api.State) bool {
	return s.LimitBytes != 0 && s.Bytes*100 >= s.LimitBytes*nearlyFullPercent
}

// isCrowdedOut reports whether a queue lacks room only because other things fill the state.
func (f *Facts) isCrowdedOut(q api.Queue) bool {
	return NearlyFull(f.Status.State) && uint64(q.Bytes) < f.Status.State.LimitBytes/smallQueueShare
}

// roomUser is one kind of content of the shared state.
type roomUser struct {
	name    string
	bytes   uint64
	remark  string
	command string // lists that content
}

// roomUsers returns the kinds of content that the state has, the largest first.
func (f *Facts) roomUsers() []roomUser {
	s := &f.Status
	queues := roomUser{name: "queues", command: "edgeraft queue list"}
	for _, q := range s.Queues {
		queues.bytes += uint64(q.Bytes)
	}
	objects := roomUser{name: "objects", bytes: f.ObjectBytes, command: "edgeraft objects list"}
	keys := roomUser{name: "keys", bytes: s.State.Bytes - min(queues.bytes+objects.bytes, s.State.Bytes), command: "edgeraft list"}
	switch f.MainPrefix {
	case "":
	case kv.HiddenPrefix:
		keys.remark = " (mostly the copies of folders)"
		keys.command = "edgeraft files"
	default:
		keys.remark = " (mostly below " + format.Printable(f.MainPrefix) + ")"
		keys.command = format.Command("edgeraft list %s", f.MainPrefix)
	}
	all := slices.DeleteFunc([]roomUser{keys, queues, objects}, func(u roomUser) bool { return u.bytes == 0 })
	slices.SortStableFunc(all, func(a, b roomUser) int { return cmp.Compare(b.bytes, a.bytes) })
	return all
}

func stateFull(f *Facts) []found {
	s := f.Status.State
	if !NearlyFull(s) {
		return nil
	}
	users := f.roomUsers()
	x := found{text: "The shared storage is nearly full, mostly with " + users[0].name + ".", next: users[0].command}
	var sizes []string
	for i, u := range users {
		sizes = append(sizes, u.name+" "+format.Size(u.bytes)+u.remark)
		if i > 0 {
			x.also = append(x.also, api.Step{Text: "The " + u.name + " count, too:", Command: u.command})
		}
	}
	x.detail = fmt.Sprintf("%d %% of its %s are taken: %s. Queue jobs are refused first, and at the limit also values and files.",
		s.Bytes*100/s.LimitBytes, format.Size(s.LimitBytes), strings.Join(sizes, ", "))
	return []found{x}
}
