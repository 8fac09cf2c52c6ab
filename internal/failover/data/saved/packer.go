package saved

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Effort limits the packing for which somebody waits. It ends when both limits are reached.
type Effort struct {
	bytes int64
	time  time.Duration
}

// The efforts.
var (
	InBackground = Effort{4 << 20, 500 * time.Millisecond}
	BeforeReplay = Effort{32 << 20, time.Second}
	BeforeStart  = Effort{32 << 20, 2 * time.Second}
	BeforeJoin   = Effort{bytes: 1 << 30}
	toTheEnd     = Effort{bytes: math.MaxInt64}
)

// DamageError names a block that does not have its stored hash.
type DamageError struct {
	Path  string
	Block int64
}

func (e DamageError) Error() string { return fmt.Sprintf("%.200q has changed without a write", e.Path) }

// readBlock fills b with block n of a file.
type readBlock func(p string, n int64, b *tree.Block) error

// packer adds the blocks of some files to the history, in one or several steps.
type packer struct {
	history *history.History
	index   *tree.Index
	paths   []string // that are left
	block   int64    // in the first of them
	skip    func(p string, n int64, hash uint64) bool
}

// run fails with ErrFull when the history has grown by room. What it has added is durable, also after an error of read.
func (job *packer) run(ctx context.Context, read readBlock, room int64, limit Effort) (err error) {
	defer func() { err = cmp.Or(job.history.Flush(), err) }()
	ceiling := job.history.Usage().Bytes + room
	began := time.Now()
	var block tree.Block
	for len(job.paths) > 0 {
		p := job.paths[0]
		e := job.index.Get(p)
		for job.block = range e.Hashes.Filled(job.block, tree.Blocks(e.Size)) {
			hash := e.Hashes.At(job.block)
			switch {
			case job.skip(p, job.block, hash):
				continue
			case ctx.Err() != nil:
				return ctx.Err()
			case limit.bytes <= 0 && time.Since(began) >= limit.time:
				return nil
			case job.history.Usage().Bytes >= ceiling:
				return ErrFull
			}
			if err := read(p, job.block, &block); err != nil {
				return err
			}
			if err := job.history.Add(hash, &block); err != nil {
				return err
			}
			limit.bytes -= tree.BlockSize
		}
		job.paths = job.paths[1:]
		job.block = 0
	}
	job.paths = nil
	return nil
}

// packFolders runs a packer whose index describes the folders, with the key of this ID.
func (k *Keeper) packFolders(ctx context.Context, job *packer, id string, room int64, limit Effort) error {
	files := tree.BlockReader{Folders: k.config.Folders}
	defer files.Close()
	key := tree.KeyOf(id)
	return job.run(ctx, func(p string, n int64, b *tree.Block) error {
		e := job.index.Get(p)
		if err := files.Read(p, n, e.Size, b); err != nil {
			return fmt.Errorf("read a block for a saved state: %w", err)
		}
		if key.Hash(b) != e.Hashes.At(n) {
			return DamageError{p, n}
		}
		return nil
	}, room, limit)
}

// Blocks names some blocks of the folders.
type Blocks struct {
	Index   *tree.Index
	Lineage string
	Wanted  func(p string, n int64) bool
}

// PackBlocks packs blocks that are about to be overwritten. It fails with ErrFull beyond room.
func (k *Keeper) PackBlocks(ctx context.Context, b Blocks, room int64) error {
	k.upkeep.grown = true
	job := packer{history: k.history, index: b.Index, paths: b.Index.SortedPaths(), skip: func(p string, n int64, hash uint64) bool {
		return !b.Wanted(p, n) || k.history.Sound(hash)
	}}
	return k.packFolders(ctx, &job, b.Lineage, room, toTheEnd)
}

// Rescue packs blocks that are about to be overwritten, and whose hashes are not known, for all states that borrow.
type Rescue struct {
	history *history.History
	keys    []tree.Key
	ceiling int64
}

// BeginRescue returns one that may take so many bytes. The caller must call Finish before it overwrites anything.
func (k *Keeper) BeginRescue(room int64) Rescue {
	r := Rescue{history: k.history, ceiling: k.Usage().Bytes + room}
	for lineage := range k.BorrowedKeys() {
		r.keys = append(r.keys, tree.KeyOf(lineage))
	}
	return r
}

// Add takes one block, or fails with ErrFull.
func (r Rescue) Add(block *tree.Block) error {
	for _, key := range r.keys {
		if r.history.Usage().Bytes >= r.ceiling {
			return ErrFull
		}
		if err := r.history.Add(key.Hash(block), block); err != nil {
			return err
		}
	}
	return nil
}

// Finish makes the blocks durable.
func (r Rescue) Finish() error { return r.history.Flush() }

// A takeover waits for CheckNewest, so that ends at the first of these limits.
const (
	checkNewestBytes = 32 << 20
	checkNewestFor   = 250 * time.Millisecond
)

// CheckNewest reads the packs' copy of the files that the program is most likely to overwrite, so that PackAhead can
// still replace a damaged one.
func (k *Keeper) CheckNewest() (damaged bool) {
	index := k.host.Content().Index
	began := time.Now()
	defer k.history.ForgetChecks()
	for _, p := range index.NewestFiles(checkNewestBytes) {
		for _, hash := range index.Get(p).Blocks() {
			if time.Since(began) >= checkNewestFor {
				return k.backlog.damaged
			}
			k.history.Sound(hash)
		}
	}
	return k.backlog.damaged
}

// backlog is the work of giving the folders a copy in the packs, so that their next saved state stands alone.
type backlog struct {
	packer
	lent    map[string]bool
	quota   int64 // for which lent was chosen
	damaged bool  // the packs have lost blocks that it has passed
	stalled bool  // it waits for room, or for the next version
	// expected is the number of bytes that PackArrival still takes. Whatever resets the backlog, such as a lack of room, ends that.
	expected int64
}

// ExpectCopy announces a first copy of so many bytes, of which the folders still lack some. If PackAhead would take all
// of it before the device is ready, PackArrival takes the blocks, and nothing has to read and hash them again.
func (k *Keeper) ExpectCopy(bytes, missing int64) {
	k.backlog = backlog{}
	if bytes <= min(BeforeJoin.bytes, k.limitsWith(k.host.Room()-missing).Copy) {
		k.backlog.expected = missing
	}
}

// PackArrival takes a block of a first copy. It leaves any error, and the flush, to the next PackAhead.
func (k *Keeper) PackArrival(hash uint64, block *tree.Block) {
	b := &k.backlog
	if b.expected <= 0 || hash == tree.Zero || k.history.Has(hash) {
		return
	}
	b.expected -= tree.BlockSize
	if err := k.history.Add(hash, block); err != nil {
		b.expected = 0
	}
}

// PackAhead goes on with the backlog, as far as the room goes. The Content must be up to date.
func (k *Keeper) PackAhead(ctx context.Context, limit Effort) error {
	b := &k.backlog
	content := k.host.Content()
	if index := content.Index; b.index != index || b.damaged {
		*b = backlog{quota: k.limits().Copy}
		b.lent = lentFiles(index, b.quota)
		b.packer = packer{history: k.history, index: index, paths: index.NewestFiles(b.quota)}
		b.skip = func(_ string, _ int64, hash uint64) bool { return k.history.Has(hash) }
	}
	hadWork := len(b.paths) > 0
	err := k.packFolders(ctx, &b.packer, content.Lineage, k.host.Room(), limit)
	b.stalled = err != nil && ctx.Err() == nil
	if hadWork && len(b.paths) == 0 && len(b.lent) == 0 { // the states that borrow may stand alone now
		k.reviewSoon()
	}
	if IsFull(err) {
		return nil
	}
	return err
}

// HasBacklog reports whether PackAhead has work that it can do.
func (k *Keeper) HasBacklog() bool {
	b := &k.backlog
	return b.index != k.host.Content().Index || (len(b.paths) > 0 && !b.stalled)
}

// Interrupted reports whether the last PackAhead has ended at its limit.
func (k *Keeper) Interrupted() bool {
	return k.backlog.index == k.host.Content().Index && k.HasBacklog()
}

// lentFiles returns the files that NewestFiles leaves out.
func lentFiles(index *tree.Index, budget int64) map[string]bool {
	if index.Used() <= budget {
		return nil
	}
	lent := map[string]bool{}
	for p := range index.Paths() {
		lent[p] = true
	}
	for _, p := range index.NewestFiles(budget) {
		delete(lent, p)
	}
	return lent
}
