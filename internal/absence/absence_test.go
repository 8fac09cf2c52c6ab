package absence

import (
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// device says what a peer does in a phase.
type device struct{ talks, answers bool }

var (
	healthy = device{true, true}
	hung    = device{false, true}
	off     = device{}
	walled  = device{true, false}
)

type phase struct {
	lasts           time.Duration
	holder, witness device
}

// lease is the silence after which a holder that is gone loses its lease. It has a new one when it talks again.
const lease = 1500 * time.Millisecond

// play returns the time within the last phase at which the holder was first gone, or 0, and the last doubt.
func play(phases ...phase) (gone time.Duration, hiccups int, doubt Doubt) {
	var d Detector
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c := Cluster{Witnesses: 1, Peers: []Peer{{ID: "holder", Voter: true, Talks: true}, {ID: "witness", Voter: true}}}
	for _, p := range phases {
		gone = 0
		for began := now; now.Sub(began) < p.lasts; {
			if p.holder.talks {
				c.Peers[0].Heard = now
				c.Peers[0].Leased = true
			}
			f := d.Look(now, c)
			if gone == 0 && slices.Contains(f.Gone, "holder") {
				gone = now.Sub(c.Peers[0].Heard)
			}
			if slices.Contains(f.Gone, "holder") && now.Sub(c.Peers[0].Heard) > lease {
				c.Peers[0].Leased = false
			}
			hiccups += len(f.Hiccups)
			doubt = f.Doubts["holder"]
			for id, device := range map[raft.NodeID]device{"holder": p.holder, "witness": p.witness} {
				if device.answers && slices.Contains(f.Knock, id) {
					d.Answered(id, now.Add(time.Millisecond))
				}
			}
			now = now.Add(f.Next)
		}
	}
	return gone, hiccups, doubt
}

func TestVerdicts(t *testing.T) {
	const verdictAfter = suspectAfter + KnockTime
	calm := phase{time.Minute, healthy, healthy}
	cut := phase{5 * time.Second, off, healthy}
	for name, c := range map[string]struct {
		phases  []phase
		gone    time.Duration
		hiccups int
	}{
		"a power cut":                    {[]phase{calm, cut}, verdictAfter, 0},
		"its agent hangs or restarts":    {[]phase{calm, {time.Minute, hung, healthy}}, 0, 0},
		"the switch is away":             {[]phase{calm, {time.Minute, off, off}}, 0, 0},
		"its port returns last":          {[]phase{calm, {2 * time.Second, off, off}, cut}, 0, 0},
		"a firewall":                     {[]phase{{time.Minute, walled, healthy}, cut}, 0, 0},
		"a new firewall":                 {[]phase{calm, {time.Minute, walled, healthy}, cut}, 0, 0},
		"a power cut after a hiccup":     {[]phase{calm, cut, calm, cut}, 0, 1},
		"a power cut a day later":        {[]phase{calm, cut, {waryTime + time.Minute, healthy, healthy}, cut}, verdictAfter, 1},
		"a power cut after a reboot":     {[]phase{calm, {20 * time.Second, off, healthy}, calm, cut}, verdictAfter, 0},
		"a power cut after a short loss": {[]phase{calm, {600 * time.Millisecond, off, healthy}, calm, cut}, verdictAfter, 0},
		"a blip that moves nothing":      {[]phase{calm, {1300 * time.Millisecond, off, healthy}, calm, cut}, verdictAfter, 0},
	} {
		if gone, hiccups, _ := play(c.phases...); gone != c.gone || hiccups != c.hiccups {
			t.Errorf("%s: gone after %v, with %d hiccups", name, gone, hiccups)
		}
	}
}

func TestDoubtsAreTold(t *testing.T) {
	calm := phase{time.Minute, healthy, healthy}
	for name, c := range map[string]struct {
		phases []phase
		want   Doubt
	}{
		"all is well":               {[]phase{calm}, 0},
		"a firewall":                {[]phase{{time.Minute, walled, healthy}}, Walled},
		"one lost knock":            {[]phase{{5 * time.Second, walled, healthy}}, 0},
		"an opened firewall":        {[]phase{{time.Minute, walled, healthy}, calm}, 0},
		"a hiccup":                  {[]phase{calm, {5 * time.Second, off, healthy}, calm}, Wary},
		"it has been off all along": {[]phase{{time.Millisecond, walled, healthy}, {time.Minute, off, healthy}}, 0},
		"a return from a boot":      {[]phase{calm, {time.Minute, off, healthy}, {time.Millisecond, healthy, healthy}}, 0},
	} {
		if _, _, doubt := play(c.phases...); doubt != c.want {
			t.Errorf("%s: the doubt is %d", name, doubt)
		}
	}
}
