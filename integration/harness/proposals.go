package harness

import (
	"cmp"
	"fmt"
	"slices"
)

// faultsIn compares the history of one device with the answers to the proposers, and returns the
// contradictions. The history is complete up to the index end. All proposals were answered before
// the last event was proposed.
func faultsIn(lines []string, proposals []Proposal, end uint64) []string {
	var faults []string
	say := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	where := make(map[string][]uint64)
	last := uint64(0)
	for _, line := range lines {
		e, err := ParseEvent(line)
		if err != nil {
			say("%v", err)
			continue
		}
		if e.Index <= last {
			say("index %d follows on %d", e.Index, last)
		}
		last = e.Index
		if e.Kind == "command" && e.Value != nil {
			where[*e.Value] = append(where[*e.Value], e.Index)
		}
	}
	for _, p := range proposals {
		at := where[p.Command]
		switch {
		case p.Outcome == Acknowledged && len(at) == 0:
			say("%q was acknowledged at index %d and is lost", p.Command, p.Index)
		case p.Outcome == Acknowledged && at[0] != p.Index:
			say("%q was acknowledged at index %d and stands at %d", p.Command, p.Index, at[0])
		case p.Outcome == Acknowledged && p.Index > end:
			say("%q was acknowledged at index %d before the command at %d was proposed", p.Command, p.Index, end)
		case p.Outcome == Refused && len(at) > 0:
			say("%q was surely not applied (%v), but stands at %d", p.Command, p.Err, at[0])
		}
		if len(at) > 1 {
			say("%q was proposed once and stands at %d", p.Command, at)
		}
	}
	return append(faults, disordered(proposals)...)
}

// disordered finds acknowledged proposals in the wrong order. A proposal that was acknowledged
// before another one was sent must have the lower index.
func disordered(proposals []Proposal) []string {
	acked := slices.DeleteFunc(slices.Clone(proposals), func(p Proposal) bool { return p.Outcome != Acknowledged })
	byAnswer := slices.SortedFunc(slices.Values(acked), func(a, b Proposal) int { return a.Got.Compare(b.Got) })
	slices.SortFunc(acked, func(a, b Proposal) int { return cmp.Or(a.Asked.Compare(b.Asked), cmp.Compare(a.Index, b.Index)) })
	var faults []string
	var newest Proposal // the proposal with the greatest index among the answered ones
	for _, p := range acked {
		for len(byAnswer) > 0 && byAnswer[0].Got.Before(p.Asked) {
			if byAnswer[0].Index > newest.Index {
				newest = byAnswer[0]
			}
			byAnswer = byAnswer[1:]
		}
		if newest.Index >= p.Index {
			faults = append(faults, fmt.Sprintf("%q at index %d was proposed after %q was acknowledged at %d",
				p.Command, p.Index, newest.Command, newest.Index))
		}
	}
	return faults
}
