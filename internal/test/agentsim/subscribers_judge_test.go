package agentsim

import (
	"fmt"
	"maps"
	"slices"
)

// delivery is a command at its index of the log.
type delivery struct {
	index   uint64
	command string
}

// checkCommands judges watches and subscribers. A batch whose producer has got no answer counts as committed if
// any watch or subscriber has seen it, so all others must then have it too.
func (w *world) checkCommands() error {
	for _, s := range w.subscribers {
		for _, a := range s.attempts {
			for _, j := range a.jobs {
				if name := commandName(*j.Value); w.commands.batches[name] != nil {
					if err := w.commands.committed(name, j.Index); err != nil {
						return fmt.Errorf("the subscriber %s: %w", s.queue, err)
					}
				}
			}
		}
	}
	if err := w.commands.check(); err != nil {
		return err
	}
	if w.failed() {
		return nil // the run has ended early, and may have left a change of a subscription without its index
	}
	for _, s := range w.subscribers {
		if err := s.check(s.owed(&w.commands), w.count); err != nil {
			return fmt.Errorf("the subscriber %s, with changes at %v: %w", s.queue, s.changes, err)
		}
	}
	return nil
}

// owed returns the commands that were committed during the subscriptions, in the order of the log.
func (s *subscriber) owed(j *commandsJudge) (owed []delivery) {
	firstAt := map[uint64]string{}
	for first, index := range j.indexes {
		firstAt[index] = first
	}
	for _, index := range slices.Sorted(maps.Keys(firstAt)) {
		if changesBefore, _ := slices.BinarySearch(s.changes, index); changesBefore%2 == 0 {
			continue
		}
		for _, command := range j.batches[firstAt[index]] {
			owed = append(owed, delivery{index, command})
		}
	}
	return owed
}

// check demands that the attempts have had all owed commands and no others. An attempt may go back to an earlier
// command, but may not skip one, nor pass one that is not done.
func (s *subscriber) check(owed []delivery, count func(string)) error {
	places := map[delivery]int{}
	for place, d := range owed {
		places[d] = place
	}
	next := 0 // the place after the last delivery
	done := 0 // the place after the furthest command that is done
	for n, a := range s.attempts {
		if n > 0 && a.began.Before(s.attempts[n-1].until) {
			return fmt.Errorf("it begins %.30s during another attempt", *a.jobs[0].Value)
		}
		for i, j := range a.jobs {
			d := delivery{j.Index, commandName(*j.Value)}
			place, isOwed := places[d]
			switch {
			case !isOwed:
				return fmt.Errorf("it has got %v, which was not committed during a subscription", d)
			case place > next:
				return fmt.Errorf("it has got %v in place of %v", d, owed[next])
			case i > 0 && place < next:
				return fmt.Errorf("it has got %v after %v in one batch", d, owed[next-1])
			case i == 0 && place > done:
				return fmt.Errorf("it has got %v before %v was done", d, owed[done])
			case place < next:
				count("judged: repetitions for subscribers")
			}
			count("judged: commands of subscribers")
			next = place + 1
		}
		if a.done {
			done = max(done, next)
		}
	}
	if done < len(owed) {
		return fmt.Errorf("it has not done %v, nor the %d commands after it", owed[done], len(owed)-done-1)
	}
	return nil
}
