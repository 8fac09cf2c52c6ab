package object

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/lock"
)

// The rules in this file are frozen, because the entries of earlier levels must replay with the results that they once had.

// Limit returns how many objects the cluster may have at its level.
func (a *App) Limit() int { return limitAt(a.keys.LockLevel()) }

func limitAt(level int) int {
	if level < lock.LevelBatches {
		return MaxObjects
	}
	return MaxObjects + fair.Objects.Reserve
}

// Cutoff is the command by which a client announces that a checkpoint takes the place of commands that have no room.
// All programs must learn that at the same number, so one Cutoff after each checkpoint needs no room.
const Cutoff = `{"edgeraft":"outcome","cutoff":true}`

func (a *App) needsNoRoom(o *Object, c Command) bool {
	isCutoff := func(c Command) bool { return string(c.Data) == Cutoff }
	return isCutoff(c) && a.keys.LockLevel() >= lock.LevelSubscriptions && !slices.ContainsFunc(o.Commands, isCutoff)
}
