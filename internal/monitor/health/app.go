package health

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// App has the traits of a device that runs inside of a Go program.
type App struct {
	Version int         `json:"v"` // the newest that the program has
	Sums    [2]StateSum `json:"s"`
	Stable  bool        `json:"b,omitempty"` // equal states have equal sums; tested after a difference
}

// StateSum is the checksum of the App's state at all indexes from From to To. From 0: there is none.
type StateSum struct {
	From uint64 `json:"f,omitempty"`
	To   uint64 `json:"t,omitempty"`
	Sum  uint32 `json:"s,omitempty"`
}

const (
	appLevel    = 3        // devices of a lower level neither send App nor pass it on
	backupLimit = 32 << 20 // backup.MaxDataBytes
)

// differs reports whether two states differed at the newest index of which both have a sum. Programs
// of different versions may encode one state differently.
func (a *App) differs(b *App) (differs bool) {
	if a == nil || b == nil || a.Version != b.Version {
		return false
	}
	var newest uint64
	for _, x := range a.Sums {
		for _, y := range b.Sums {
			if at := min(x.To, y.To); at >= max(x.From, y.From) && at > newest {
				newest = at
				differs = x.Sum != y.Sum
			}
		}
	}
	return differs
}

// OwnStateDiffers reports whether the App's state on this device differs from that on another one.
func (f *Facts) OwnStateDiffers() bool {
	own, _ := f.traitsOf(f.Status.Node.ID)
	return slices.ContainsFunc(f.Traits, func(t Traits) bool { return own.App.differs(t.App) })
}

// NewestState returns the highest index at which the state in a sum of any device begins.
func (f *Facts) NewestState() (index uint64) {
	for _, t := range f.Traits {
		if t.App != nil {
			index = max(index, t.App.Sums[1].From)
		}
	}
	return index
}

// CommonVersion returns the newest version of the App that all members have, and the members that have
// not told theirs. A member below the level counts as version 1.
func (f *Facts) CommonVersion() (version int, silent []string) {
	var all []int
	for _, m := range f.Status.Members {
		switch t, told := f.traitsOf(m.ID); {
		case !told:
			silent = append(silent, f.nameOf(m.ID))
		case t.App == nil:
			return 1, nil
		default:
			all = append(all, t.App.Version)
		}
	}
	if len(all) == 0 {
		return 1, silent
	}
	return slices.Min(all), silent
}

func statesDiffer(f *Facts) []found {
	var pairs []string
	for i, m := range f.Status.Members {
		for _, other := range f.Status.Members[i+1:] {
			a, _ := f.traitsOf(m.ID)
			b, _ := f.traitsOf(other.ID)
			if a.App.differs(b.App) && a.App.Stable && b.App.Stable {
				pairs = append(pairs, f.nameOf(m.ID)+" from "+f.nameOf(other.ID))
			}
		}
	}
	if len(pairs) == 0 {
		return nil
	}
	return []found{{
		text:   "The state of the program differs between devices: " + list(pairs) + ".",
		detail: "Apply was changed without a new version, or does not do the same on each device.",
		next:   "edgeraft backup FILE && edgeraft restore FILE   (on the device whose state is right)",
	}}
}

func stateUnstorable(f *Facts) []found {
	return f.when(f.Device.Unstorable != "", "The program on "+f.self()+" cannot store its state.",
		"Nothing is lost, but backups fail, and the log grows until it is full: "+f.Device.Unstorable+".",
		"edgeraft propose COMMAND   (one that removes the value; or correct the program, and start it again)")
}

func programsDiffer(f *Facts) []found {
	var with, without []string
	for _, m := range f.Status.Members {
		if t, _ := f.traitsOf(m.ID); t.App != nil {
			with = append(with, f.nameOf(m.ID))
		} else if t.Level >= appLevel {
			without = append(without, f.nameOf(m.ID))
		}
	}
	if leader, _ := f.traitsOf(f.Status.Cluster.Leader); len(with) == 0 || len(without) == 0 || leader.Level < appLevel {
		return nil
	}
	return []found{{
		text:   "A Go program with its own state runs on " + list(with) + ", but not on " + list(without) + ".",
		detail: "These devices cannot help each other to catch up.",
		next:   "edgeraft members remove NAME   (for each device that does not belong here)",
	}}
}

func snapshotRefused(f *Facts) []found {
	return f.when(f.Device.SnapshotRefused, f.self()+" cannot catch up, because the leader runs another program.",
		"It keeps its own data, and waits for a leader with the same program.", "edgeraft members remove NAME   (for each device that does not belong here)")
}

func nearBackupLimit(f *Facts) []found {
	const keyBytes = 32 // of an idempotency key in a backup
	s := f.Status.State
	if s.App == nil {
		return nil
	}
	size := s.App.Bytes + s.Bytes + s.IdempotencyKeys*keyBytes
	if size < backupLimit/4*3 {
		return nil
	}
	return []found{{
		text:   fmt.Sprintf("The state has %s of %s that a backup may have.", format.Size(size), format.Size(backupLimit)),
		detail: "Beyond the limit backups fail. Make the state of the program smaller.",
		next:   "edgeraft status",
	}}
}
