package app

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// restorePiece is the size of a piece, unless limits.command_bytes is less. Each piece is
	// committed before the next one is proposed, so that a restore does not delay the commands of
	// other callers.
	restorePiece = 64 << 10
	// abortTimeout bounds the attempt to abort a failed restore.
	abortTimeout = 5 * time.Second
)

// restorer proposes the commands of one restore.
type restorer struct {
	server *Server
	req    *request
	from   *backup.Reader
	plan   envelope.RestorePlan
}

// backupConverter is a Node that can bring the backup of an earlier release into today's format.
type backupConverter interface {
	ConvertBackup(file io.Reader) (io.Reader, error)
}

// backupChecker is a Node that may contain the App of a program, which must be able to keep all values of a backup.
type backupChecker interface {
	HasOwnApp() bool
	CheckBackup(data []byte) error
}

// run restores the backup in body.
func (r *restorer) run(body io.Reader) (restored api.Restored, err error) {
	if node, ok := r.server.Node.(backupConverter); ok {
		if body, err = node.ConvertBackup(body); err != nil {
			return restored, err
		}
	}
	if r.from, err = backup.NewReader(body); err != nil {
		return restored, err
	}
	ctx, cancel := r.req.context()
	defer cancel()
	cluster, err := r.server.cluster.id(ctx)
	if err != nil {
		return restored, readFailure(err)
	}
	h := r.from.Header
	if h.Size == 0 {
		return restored, fmt.Errorf("%w: it has no data", backup.ErrDamaged)
	}
	r.plan = envelope.RestorePlan{Size: int(h.Size), Taken: raft.Time(h.TimeMS), Foreign: h.ClusterID != cluster}
	rand.Read(r.plan.ID[:]) // rand.Read never returns an error; it ends the program instead
	// Older rules cannot read every backup, and may drop its idempotency keys.
	if node, ok := r.server.Node.(leveledNode); ok {
		if err := node.UseLevel(ctx, lock.KnownLevel()); err != nil {
			return restored, readFailure(err)
		}
	}
	if node, ok := r.server.Node.(programNode); ok {
		if err := node.PrepareProgram(ctx); err != nil {
			return restored, err
		}
	}
	if err := r.abortUnfinished(ctx); err != nil {
		return restored, err
	}
	r.server.unfinished = r.plan.Abort()
	if _, err := r.commit(r.plan.Begin()); err != nil {
		return restored, err
	}
	sum, err := r.stage()
	if err != nil {
		r.abort()
		return restored, err
	}
	applied, err := r.commit(r.plan.Commit(sum))
	if err != nil {
		return restored, err
	}
	r.server.unfinished = nil
	return api.Restored{
		Index: uint64(applied.Index), Term: uint64(applied.Term), Keys: h.Keys, Bytes: h.Size,
		Of: api.BackupOrigin{
			Cluster: h.Cluster, ClusterID: h.ClusterID, Index: h.Index, Term: h.Term, Taken: h.Taken, Edgeraft: h.Edgeraft,
		},
	}, nil
}

// stage proposes the pieces. It returns the checksum of the state after the backup file has passed
// its own check.
func (r *restorer) stage() (sum [sha256.Size]byte, err error) {
	hash, buffer := sha256.New(), make([]byte, min(restorePiece, r.server.MaxValueBytes+kv.MaxOverhead))
	checker, checks := r.server.Node.(backupChecker)
	checks = checks && checker.HasOwnApp()
	var whole []byte
	for offset := 0; offset < r.plan.Size; {
		piece := buffer[:min(len(buffer), r.plan.Size-offset)]
		if _, err := io.ReadFull(r.from, piece); err != nil {
			return sum, err
		}
		hash.Write(piece)
		if checks {
			whole = append(whole, piece...)
		}
		if _, err := r.commit(r.plan.Piece(offset, piece)); err != nil {
			return sum, err
		}
		offset += len(piece)
	}
	if _, err := r.from.Read(buffer[:1]); !errors.Is(err, io.EOF) {
		return sum, err
	}
	if checks {
		if err := checker.CheckBackup(whole); err != nil {
			return sum, badRequest("nothing was restored, because %v", err)
		}
	}
	return [sha256.Size]byte(hash.Sum(nil)), nil
}

// commit applies one command of the restore within the request's timeout.
func (r *restorer) commit(command []byte) (envelope.Result, error) {
	ctx, cancel := r.req.context()
	defer cancel()
	applied, err := r.propose(ctx, command)
	if err != nil {
		return applied, err
	}
	return applied, refusal(applied)
}

// propose repeats a command until it is committed, or until ctx ends. Each command of a restore can
// be repeated without harm.
func (r *restorer) propose(ctx context.Context, command []byte) (envelope.Result, error) {
	return repeat(ctx, mayRepeat, func() (envelope.Result, error) { return r.server.Node.Propose(ctx, command) })
}

func mayRepeat(err error) bool {
	return errors.Is(err, raft.ErrBusy) || errors.Is(err, raft.ErrLogFull) || errors.Is(err, raft.ErrOutcomeUnknown)
}

// abort drops the staged pieces.
func (r *restorer) abort() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.req.r.Context()), abortTimeout)
	defer cancel()
	// After an error the next restore on this device drops the pieces, or else they expire
	// (envelope.AbandonAfter).
	_ = r.abortUnfinished(ctx)
}

// abortUnfinished drops the pieces that a restore of this server may have left staged. They would
// block every other restore.
func (r *restorer) abortUnfinished(ctx context.Context) error {
	if r.server.unfinished == nil {
		return nil
	}
	if _, err := r.propose(ctx, r.server.unfinished); err != nil {
		return err
	}
	r.server.unfinished = nil
	return nil
}
