package filesync

import (
	"context"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service/filestatus"
)

// epochKey is written once. Its index, the epoch, changes only by a restore, which gives all keys a new
// index. A head cannot reveal a restore, because the backup may be from the present tenure.
const epochKey = ".edgeraft/file-epoch"

// readEpoch returns the epoch, or 0. It is at least as new as the last head that was read.
func readEpoch(ctx context.Context, c Cluster) (uint64, error) {
	got, err := c.Get(ctx, epochKey, client.GetOptions{Stale: true})
	if client.Code(err) == api.CodeNotFound {
		return 0, nil
	}
	return got.Index, err
}

// ensureEpoch returns the epoch, and begins one if necessary. It returns 0 if there is no room for that.
func ensureEpoch(ctx context.Context, c Cluster) (uint64, error) {
	epoch, err := readEpoch(ctx, c)
	if err != nil {
		return 0, err
	}
	if epoch != 0 {
		return epoch, nil
	}
	put := api.Operation{Op: "put", Key: epochKey, Bytes: api.BytesOf([]byte("1"))}
	if _, err := c.Txn(ctx, api.Txn{Compare: []api.Compare{{Key: epochKey}}, Then: []api.Operation{put}}); err != nil && !isFull(err) {
		return 0, err
	}
	return readEpoch(ctx, c)
}

// restoredSince reports whether a backup was restored between an earlier epoch and this one.
func (h head) restoredSince(earlier, epoch uint64) bool {
	return (earlier != 0 && earlier != epoch) || (epoch != 0 && epoch == h.index)
}

// noticeRestore sets outdated if a restore has brought other files while the program runs. If the
// backup has no files of this folder, the tenure continues.
func (l *Locked) noticeRestore(ctx context.Context, p *pass) error {
	epoch, err := readEpoch(ctx, l.store.cluster)
	if err != nil {
		return err
	}
	if epoch == l.epoch {
		return nil
	}
	if err := l.checkHeld(ctx); err != nil {
		return err
	}
	// The restore may be newer than the head of the pass.
	if p.head, err = l.store.head(ctx); err != nil {
		return err
	}
	if !p.head.restoredSince(l.epoch, epoch) || p.head.tree.files() == 0 {
		if epoch, err = ensureEpoch(ctx, l.store.cluster); err != nil {
			return err
		}
		l.epoch = epoch
		p.state.Epoch = epoch
		if err := p.write(p.state); err != nil {
			return err
		}
		// With a new index, the head no longer looks restored.
		if err := p.relabel(ctx, l.version(p.head.Format == filestatus.FormatIncomplete)); !isFull(err) {
			return err
		}
		return nil
	}
	l.tell("a backup was restored; restart the program to give it those files; its own are no longer saved, and will be moved aside")
	if err := l.report(ctx, "", []filestatus.Problem{{Kind: filestatus.Restored}}); err != nil {
		return err
	}
	l.outdated = true
	return nil
}
