package trash

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	planName = "trash-plan"
	planSalt = 0x7472617368
	// frameMoves is the number of moves that keeps a frame within its limit, however long the paths are.
	frameMoves = 64
)

// Move pairs a File of the trash with a path of the folders.
type Move struct {
	// Path is not always UTF-8.
	Path []byte `json:"path"`
	File File   `json:"file"`
}

// Stage says how far a Plan has come. The values are stored.
type Stage int

// A Move must not be repeated in a later stage, because its path may have other content by then.
const (
	Discarding Stage = iota
	Recovering
	Done
)

// Plan has the moves with which a replay begins. It is stored as frames of JSON, each with a part of the plan. A commit
// frame marks its end.
type Plan struct {
	Stage Stage `json:"stage,omitempty"`
	// Discard has the moves into the trash.
	Discard []Move `json:"discard,omitempty"`
	// Recover has the moves out of the trash. The moves of one path are in the order of their blocks.
	Recover []Move `json:"recover,omitempty"`
}

// Empty reports whether the plan has no moves.
func (p Plan) Empty() bool { return len(p.Discard)+len(p.Recover) == 0 }

// NewFiles returns the number of inodes that the plan takes. Only the end of a truncated file needs a new one.
func (p Plan) NewFiles() (count int64) {
	for _, move := range p.Discard {
		if move.File.First > 0 {
			count++
		}
	}
	return count
}

func (t *Trash) planPath() string { return filepath.Join(t.private.Name(), planName) }

// SavePlan makes a plan durable, together with the directories that it needs. An empty plan has no file.
func (t *Trash) SavePlan(p Plan) error {
	if p.Empty() {
		return t.removePlan()
	}
	for _, place := range placesOf(p.Discard) {
		if err := t.makePlace(place); err != nil {
			return fmt.Errorf("make the trash of %s: %w", t.parent(place), err)
		}
	}
	content, err := encodePlan(p)
	if err != nil {
		return err
	}
	return smallfile.Replace(t.planPath(), content)
}

func (t *Trash) removePlan() error {
	err := t.private.Remove(planName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return smallfile.SyncDir(t.private.Name())
}

func encodePlan(p Plan) (content []byte, err error) {
	parts := []Plan{{Stage: p.Stage}}
	for moves := range slices.Chunk(p.Discard, frameMoves) {
		parts = append(parts, Plan{Discard: moves})
	}
	for moves := range slices.Chunk(p.Recover, frameMoves) {
		parts = append(parts, Plan{Recover: moves})
	}
	for _, part := range parts {
		body, err := json.Marshal(part)
		if err != nil {
			return nil, err
		}
		content = append(content, journal.Encode(planSalt, int64(len(content)), journal.KindBatch, body)...)
	}
	return append(content, journal.Encode(planSalt, int64(len(content)), journal.KindCommit, []byte("{}"))...), nil
}

// LoadPlan returns the stored plan, or journal.ErrDamaged.
func (t *Trash) LoadPlan() (p Plan, err error) {
	file, err := os.Open(t.planPath())
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return p, err
	}
	defer file.Close()
	var ended bool
	_, err = journal.ReadFrames(file, planSalt, 0, journal.NoLimit, func(f journal.Frame) error {
		var part Plan
		if err := json.Unmarshal(f.Body, &part); err != nil {
			return err
		}
		p.Stage = max(p.Stage, part.Stage)
		p.Discard = append(p.Discard, part.Discard...)
		p.Recover = append(p.Recover, part.Recover...)
		ended = f.Kind == journal.KindCommit
		return nil
	})
	if err != nil {
		return Plan{}, fmt.Errorf("read %s: %w", planName, err)
	}
	if !ended {
		return Plan{}, journal.ErrDamaged
	}
	return p, nil
}

func placesOf(moves []Move) (places []string) {
	for _, move := range moves {
		if !slices.Contains(places, move.File.Place) {
			places = append(places, move.File.Place)
		}
	}
	return places
}
