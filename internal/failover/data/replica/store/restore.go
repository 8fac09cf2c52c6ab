package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Restore takes the folders to a saved state in one step, as the data with a new ID. The content from before
// becomes a saved state itself. The caller has stored an Intent, and Restore calls commit, once or twice, before
// the device gives up any of its copy. After an error up to there, the folders and the saved state are as they were.
func (s *Store) Restore(ctx context.Context, number uint64, id string, commit func() error) error {
	if !s.states.HasState(number) {
		return saved.ErrNoState
	}
	err := s.restore(ctx, number, id, commit)
	damage, met := errors.AsType[saved.DamageError](err)
	if !met {
		return err
	}
	// The person may have asked for the restore because of that damage, so the folders are saved as they are.
	if err := s.MarkCorrupt(damage.Path); err != nil {
		return err
	}
	return s.restore(ctx, number, id, commit)
}

func (s *Store) restore(ctx context.Context, number uint64, id string, commit func() error) error {
	skipsJournal, err := s.prepareRestore(ctx, id)
	if err != nil {
		return err
	}
	reader, err := s.states.OpenSnapshot(ctx, number)
	if err != nil {
		return err
	}
	defer reader.Close()
	if err := reader.Restorable(); err != nil {
		return err
	}
	read := func(p string, n int64, b *tree.Block) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return reader.Read(p, n, b)
	}
	target, err := reader.Keyed(ctx, id)
	if err != nil {
		return err
	}
	job, err := s.planRestore(ctx, reader, target, saved.ByRead)
	if err != nil {
		return err
	}
	if err := s.refuseViewedRestore(job); err != nil {
		return err
	}
	result, err := s.dryRunRestore(job, read)
	if err != nil {
		return err
	}
	if skipsJournal {
		if err := commit(); err != nil {
			return err
		}
	}
	s.DropScan()
	s.state.BeginRestore(skipsJournal)
	if err := s.emptyJournal(); err != nil {
		return err
	}
	if err := job.emit(read, s.journal.Add); err != nil {
		return err
	}
	restored := Commit{Copy: takeover.Copy{ID: id, Whole: true, Time: time.Now()}, Sums: result.Sums()}
	if err := s.journal.Commit(restored); err != nil {
		return err
	}
	if err := s.replayRestore(context.WithoutCancel(ctx), job.Recovery, commit); err != nil {
		return err
	}
	if s.Copy().ID != id || !s.Copy().Whole {
		return errChangedOutside
	}
	s.state.NoteRestored(number, s.states.List()) // Adopt saves that
	return nil
}

// replayRestore replays the journal that Restore has written.
func (s *Store) replayRestore(ctx context.Context, recovery saved.Recovery, commit func() error) error {
	s.restoring = true
	defer func() { s.restoring = false }()
	affected, err := s.prepareReplay(ctx, recovery.Moves)
	if err != nil {
		return fmt.Errorf("save the present data: %w", err)
	}
	if err := s.states.PackOverwritten(recovery, s.roomForPoint()); err != nil {
		return fmt.Errorf("save what other states have in the trash: %w", err)
	}
	if err := commit(); err != nil {
		return err // Open drops the journal
	}
	if err := s.beginReplay(affected); err != nil {
		return err
	}
	return s.replay(ctx)
}

// prepareRestore makes the stored hashes describe the folders. It replays the journal, unless the room would
// then not suffice to go back: the versions in it must not cost the point that the person has asked for.
func (s *Store) prepareRestore(ctx context.Context, id string) (skipsJournal bool, err error) {
	if err := s.Verify(ctx); err != nil {
		return false, err
	}
	if s.Behind() && s.state.Whole && s.state.Replaying == 0 && s.hashesFit() && s.hashes.keyed(id) {
		affected, err := s.affected()
		if err != nil {
			return false, err
		}
		// The blocks go to a point, from there to the journal, and into the folders.
		if 3*affected.overwritten()+affected.growth().bytes+s.states.PointBytes() > s.room() {
			return true, nil
		}
	}
	if err := s.Checkpoint(ctx); err != nil {
		return false, err
	}
	if s.Present(id) != nil {
		return false, nil
	}
	return false, s.Scan(ctx, id)
}

// Restorable returns the reason why a saved state cannot be restored, as far as the running program lets it tell.
func (s *Store) Restorable(ctx context.Context, number uint64, role saved.Role) error {
	reader, err := s.states.OpenSnapshot(ctx, number)
	if err != nil {
		return err
	}
	defer reader.Close()
	if err := reader.Restorable(); err != nil {
		return err
	}
	if !s.hashes.keyed(reader.Lineage) {
		return nil
	}
	// The stored hashes are some minutes old, which will do for the room.
	job, err := s.planRestore(ctx, reader, reader.CompleteFiles, saved.BySum)
	if err != nil {
		return err
	}
	if role != saved.Holder { // or the connection may be the program's own
		if err := s.refuseViewedRestore(job); err != nil {
			return err
		}
	}
	_, err = s.dryRunRestore(job, func(string, int64, *tree.Block) error { return ctx.Err() })
	return err
}

// readBlock fills b with block n of a file of a saved state.
type readBlock func(p string, n int64, b *tree.Block) error

// dryRunRestore reads all that a restore needs, checks the room, and returns the result.
func (s *Store) dryRunRestore(job restoreJob, read readBlock) (*tree.Index, error) {
	result := job.Base.Clone()
	var journaled int64
	var inodes int64
	err := job.emit(read, func(op tree.Op) error {
		journaled += int64(len(op.Data))
		switch op.Verb {
		case tree.Remove:
			result.Set(op.Path, nil)
		case tree.Put:
			if result.Get(op.Path) == nil {
				inodes++
			}
			result.Set(op.Path, job.target.Get(op.Path))
			return s.folders.CheckMeta(op.Path, op.Meta)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	// A person waits for this, so it may use the reserve for a moment. It must end no restore point.
	need := demand{bytes: max(0, result.Used()-job.Base.Used()), inodes: inodes}
	if tree.MountOf(s.Dir) == tree.MountOf(s.Layout.Dirs[0]) {
		need.bytes += journaled
	}
	return result, s.fitReplay(need, errNeeds)
}

// restoreJob leads from the folders to a saved state.
type restoreJob struct {
	saved.Recovery
	target  *tree.Index
	partial bool
}

// planRestore takes the index of the state with the key of the stored hashes.
func (s *Store) planRestore(ctx context.Context, reader *saved.SnapshotReader, index *tree.Index, proof saved.TrashCheck) (restoreJob, error) {
	target := index.Clone()
	for p := range index.All() {
		if s.excluded(p) {
			target.Set(p, nil)
		}
	}
	for p, e := range s.hashes.All() {
		if root, _, _ := strings.Cut(p, "/"); index.Get(root) == nil { // a folder that the state does not have stays as it is
			target.Set(p, e)
		}
	}
	recovery, err := reader.PlanRecovery(ctx, saved.Restoration{Present: s.hashes.Index, Target: target, Key: tree.KeyOf(s.hashes.id), TrashCheck: proof})
	return restoreJob{recovery, target, reader.Partial}, err
}

// emit gives the operations that follow the Recovery.
func (job restoreJob) emit(read readBlock, emit func(tree.Op) error) error {
	var block tree.Block
	return differences(job.Base, job.target, job.partial, emit, func(p string, e *tree.Entry, n int64) error {
		if err := read(p, n, &block); err != nil {
			return err
		}
		return emit(tree.Op{Verb: tree.Write, Path: p, Meta: e.Meta, Offset: n * tree.BlockSize, Data: block.Within(n, e.Size)})
	})
}
