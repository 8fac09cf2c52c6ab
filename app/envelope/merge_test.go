package envelope

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/raft"
)

type atLevel struct {
	list
	level int
}

func (l *atLevel) Level() int { return l.level }

func (l *atLevel) Adopt(data []byte, _ raft.Time, _ raft.Entry) error {
	defer func(last raft.Index) { l.Last = last }(l.Last)
	return l.Restore(data)
}

// promiser is a cluster that notes the promises which its callers get.
type promiser struct {
	t     *testing.T
	app   *App
	last  raft.Entry
	until map[string]raft.Time
}

func newPromiser(t *testing.T, l Limits) *promiser {
	return &promiser{
		t: t, app: NewLimited(&atLevel{list{Last: 1}, LevelPromises}, l), until: map[string]raft.Time{},
		last: raft.Entry{Index: 1, Term: 1, Time: 1, Kind: raft.EntryCommand},
	}
}

func (p *promiser) apply(command []byte) Result {
	p.last.Index++
	p.last.Data = command
	r, err := ParseResult(p.app.Apply(p.last))
	if err != nil {
		p.t.Fatal(err)
	}
	return r
}

func (p *promiser) use(key string, since raft.Index) Result {
	command, err := Command(key, since, []byte("x"))
	if err != nil {
		p.t.Fatal(err)
	}
	r := p.apply(command)
	if fresh := r.Status == Applied && !r.Repeated; fresh && since == 0 {
		p.until[key] = p.last.Time + p.app.table.limits.KeepAtLeast
	}
	return r
}

// work uses keys with and without since. Two clusters that work have some keys in common.
func (p *promiser) work(rng *rand.Rand, steps int) {
	for range steps {
		p.last.Time += raft.Time(rng.IntN(20))
		p.use(fmt.Sprint(rng.IntN(60)), p.last.Index*raft.Index(rng.IntN(2)))
		for key := range p.open() {
			if !p.app.Knows(key) {
				p.t.Fatalf("the promise for key %s is withdrawn", key)
			}
		}
	}
}

// open returns the time that is left of each promise.
func (p *promiser) open() map[string]raft.Time {
	left := map[string]raft.Time{}
	for key, until := range p.until {
		if until >= p.last.Time {
			left[key] = until - p.last.Time
		}
	}
	return left
}

// stage stages a backup of another cluster, and returns the command that commits the restore.
func (p *promiser) stage(from *promiser) []byte {
	state := from.app.Backup()
	plan := RestorePlan{ID: RestoreID{byte(p.last.Index)}, Size: len(state), Taken: from.last.Time, Foreign: true}
	p.apply(plan.Begin())
	p.apply(plan.Piece(0, state))
	return plan.Commit(sha256.Sum256(state))
}

func (p *promiser) commands() []string { return p.app.inner.(*atLevel).Commands }

func TestRestoreKeepsThePromisesOfBothClusters(t *testing.T) {
	const fit = 10
	refusals := 0
	for seed := range uint64(500) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			limits := Limits{Keys: fit, KeepAtLeast: 100, ResultBytes: 8}
			if seed%2 == 0 {
				limits.Keys = 100
				limits.TableBytes = (fit + 1) * (recordCost + limits.ResultBytes) // with the part of small users
			}
			here := newPromiser(t, limits)
			there := newPromiser(t, limits)
			there.work(rng, rng.IntN(60))
			here.work(rng, rng.IntN(60))
			commit := here.stage(there)
			here.work(rng, rng.IntN(10))

			both := here.open()
			maps.Copy(both, there.open())
			most := max(fit, len(there.open()))
			before := fmt.Sprint(here.app.table.append(nil), here.commands())
			r := here.apply(commit)
			if len(there.open()) > 0 && len(both) > most {
				refusals++
				if r.Status != RestoreNoRoom || before != fmt.Sprint(here.app.table.append(nil), here.commands()) {
					t.Fatalf("%d promises: %+v, or the state has changed", len(both), r)
				}
				here.last.Time += r.RetryAfter
				r = here.apply(here.stage(there))
			}
			if r.Status != Applied || !slices.Equal(here.commands(), there.commands()) {
				t.Fatalf("%d promises: %+v", len(both), r)
			}
			for key, left := range there.open() {
				here.until[key] = max(here.until[key], here.last.Time+left)
			}
			if err := here.app.Restore(here.app.Snapshot()); err != nil {
				t.Fatal(err)
			}
			here.work(rng, 30)
		})
	}
	if refusals == 0 {
		t.Error("no seed was refused")
	}
}

func TestExpiredKeysOfABackupTakeNoRoom(t *testing.T) {
	limits := Limits{Keys: 64}
	here := newPromiser(t, limits)
	there := newPromiser(t, limits)
	for i := range limits.Keys {
		there.use(fmt.Sprint(i), 0)
	}
	there.last.Time += 2 * KeepAtLeast
	here.apply(here.stage(there))
	if r := here.use("new", 0); r.Status != Applied || !here.use("63", 0).Repeated {
		t.Errorf("%+v, or the newest expired key is forgotten without need", r)
	}
}

func TestRecoveredClusterKeepsItsFirstAnswers(t *testing.T) {
	here := newPromiser(t, Limits{})
	first := here.use("k", 0)
	here.apply(here.stage(here))
	if r := here.use("k", 0); !r.Repeated || r.Index != first.Index {
		t.Errorf("%+v, want index %d", r, first.Index)
	}
}

func TestRestoreLeavesTheReserveOfKeys(t *testing.T) {
	here := newPromiser(t, Limits{})
	there := newPromiser(t, Limits{})
	there.last.Term++
	for i := range MaxKeys - MaxKeys/smallUsersPart {
		here.use(fmt.Sprint(i), 0)
		if i < 1000 {
			there.use(fmt.Sprint(i), 0)
		}
	}
	commit := here.stage(there)
	r := here.apply(commit)
	if room, _ := here.app.Room(here.last.Time); r.Status != Applied || room < fair.Keys.Reserve {
		t.Errorf("%+v, and room for %d", r, room)
	}
	there.use("one more", 0)
	commit = here.stage(there)
	if r := here.apply(commit); r.Status != RestoreNoRoom {
		t.Errorf("%+v", r)
	}
}
