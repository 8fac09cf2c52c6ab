package object

import (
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
