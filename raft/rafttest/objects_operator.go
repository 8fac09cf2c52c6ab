package rafttest

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

type objectBackup struct {
	state []byte
	taken raft.Time
}

// planOperator lets a person make and restore backups, release versions, and delete objects.
func (w *objectWorld) planOperator() {
	w.After(1+w.rng.Intn(80), func() {
		if w.ending {
			return
		}
		n := w.anyNode()
		name := objectNames[w.rng.Intn(len(objectNames))]
		switch d := w.rng.Intn(10); {
		case d < 3 && n.Up() && len(n.Applied) > 0:
			w.backups = append(w.backups, objectBackup{objectsOf(n).Backup(), n.Applied[len(n.Applied)-1].Time})
		case d < 6 && len(w.backups) > 0 && !w.restoring:
			w.restore(w.backups[w.rng.Intn(len(w.backups))])
		case d == 6:
			w.delete(n, name)
		case d > 6:
			w.versions[name]++
		}
		w.planOperator()
	})
}

func (w *objectWorld) delete(n *Node, name string) {
	w.tracef("%v deletes %s", n, name)
	w.change(n, "", object.Delete(name), func(a *objectAnswer) {
		if a != nil && a.Outcome == object.Done {
			w.stats.Deletes++
			w.judge.replaced(name, a.index)
		}
	})
}

func (w *objectWorld) restore(b objectBackup) {
	w.tracef("a backup is restored")
	plan := envelope.RestorePlan{Size: len(b.state), Taken: b.taken}
	binary.BigEndian.PutUint64(plan.ID[:], uint64(w.clock.now))
	w.restoring = true
	w.sendRestore([][]byte{plan.Begin(), plan.Piece(0, b.state), plan.Commit(sha256.Sum256(b.state))})
}

// sendRestore repeats each command of a restore until it is committed.
func (w *objectWorld) sendRestore(commands [][]byte) {
	w.callWith(w.rng, w.anyNode(), commands[0], func(r *envelope.Result) {
		switch {
		case w.ending:
		case r == nil:
			w.sendRestore(commands)
		case r.Status != envelope.Applied:
			w.restoring = false
		case len(commands) > 1:
			w.sendRestore(commands[1:])
		default:
			w.restoring = false
			w.stats.Restores++
			for _, name := range objectNames {
				w.judge.replaced(name, r.Index)
			}
		}
	})
}
