package saved

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Effort limits the packing for which somebody waits. Packing ends only when both the bytes and the time are used up.
type Effort struct {
	bytes int64
	time  time.Duration
}

// Each effort is named for what waits for the packing.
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

// packer adds the blocks of some files to the packs, in one or several steps.
type packer struct {
	packs *packstore.Store
	index *tree.Index
	// paths has the files that are left.
	paths []string
	// block is the next block of the first of those files.
	block int64
	skip  func(p string, n int64, hash uint64) bool
}

// run packs blocks up to a limit. It fails with ErrFull when the packs have grown by room. What it has added is
// durable, also after an error of read.
func (job *packer) run(ctx context.Context, read readBlock, room int64, limit Effort) (err error) {
	defer func() { err = cmp.Or(job.packs.Flush(), err) }()
	ceiling := job.packs.Usage().Bytes + room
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
			case job.packs.Usage().Bytes >= ceiling:
				return ErrFull
			}
			if err := read(p, job.block, &block); err != nil {
				return err
			}
			if err := job.packs.Add(hash, &block); err != nil {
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

// packFolders runs a packer on the files of the folders. Each block is checked against the packer's index, with the key
// of this ID, so that damage does not get into the packs.
func (st *States) packFolders(ctx context.Context, job *packer, id string, room int64, limit Effort) error {
	files := tree.BlockReader{Folders: st.config.Folders}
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

// PackBlocks packs blocks that are about to be overwritten. It fails with ErrFull if they take more than room.
func (st *States) PackBlocks(ctx context.Context, b Blocks, room int64) error {
	st.upkeep.grown = true
	job := packer{packs: st.packs, index: b.Index, paths: b.Index.SortedPaths(), skip: func(p string, n int64, hash uint64) bool {
		// The packs' copy is about to be the only one, so it is read and not just looked up.
		return !b.Wanted(p, n) || st.packs.HasIntact(hash)
	}}
	return st.packFolders(ctx, &job, b.Lineage, room, toTheEnd)
}

// Rescue packs blocks that are about to be overwritten, and whose hashes are not known. It stores each block under the
// key of every lineage that has a state which borrows.
type Rescue struct {
	packs   *packstore.Store
	keys    []tree.Key
	ceiling int64
}

// BeginRescue returns a Rescue that may take room bytes. The caller must call Finish before it overwrites anything.
func (st *States) BeginRescue(room int64) Rescue {
	r := Rescue{packs: st.packs, ceiling: st.Usage().Bytes + room}
	for lineage := range st.BorrowingLineages() {
		r.keys = append(r.keys, tree.KeyOf(lineage))
	}
	return r
}

// Add takes one block, or fails with ErrFull.
func (r Rescue) Add(block *tree.Block) error {
	for _, key := range r.keys {
		if r.packs.Usage().Bytes >= r.ceiling {
			return ErrFull
		}
		if err := r.packs.Add(key.Hash(block), block); err != nil {
			return err
		}
	}
	return nil
}

// Finish makes the blocks durable.
func (r Rescue) Finish() error { return r.packs.Flush() }

// A takeover waits for CheckNewest, which therefore ends at the first of these limits.
const (
	checkNewestBytes = 32 << 20
	checkNewestFor   = 250 * time.Millisecond
)

// CheckNewest reads the packs' copy of the files that the program is most likely to overwrite, so that PackAhead can
// still replace a damaged block. It reports whether damage is known.
func (st *States) CheckNewest() (damaged bool) {
	index := st.host.Content().Index
	began := time.Now()
	defer st.packs.ForgetChecks()
	for _, p := range index.NewestFiles(checkNewestBytes) {
		for _, hash := range index.Get(p).Blocks() {
			if time.Since(began) >= checkNewestFor {
				return st.backlog.damaged
			}
			st.packs.HasIntact(hash)
		}
	}
	return st.backlog.damaged
}

// backlog is the remaining work of copying the folders into the packs, so that their next saved state borrows as little
// as possible. The zero value makes PackAhead plan the work anew.
type backlog struct {
	packer
	// lent has the files that do not fit into quota, and that the next point therefore borrows.
	lent  map[string]bool
	quota int64
	// damaged means that the packs have lost blocks, which the packer may have passed already.
	damaged bool
	// stalled means that the last packing has failed, so the work waits for room or for the next version.
	stalled bool
	// expected is the number of bytes that PackArrival still takes. Whatever resets the backlog, such as a lack of
	// room, also ends that.
	expected int64
}

// ExpectCopy announces a first copy of so many bytes, of which the folders still lack missing. If PackAhead would pack
// the whole copy before the device is ready, PackArrival packs the blocks as they arrive. They then need not be read
// and hashed again.
func (st *States) ExpectCopy(bytes, missing int64) {
	st.backlog = backlog{}
	if bytes <= min(BeforeJoin.bytes, st.limitsWith(st.host.Room()-missing).Copy) {
		st.backlog.expected = missing
	}
}

// PackArrival takes a block of a first copy. It leaves any error, and the flush, to the next PackAhead.
func (st *States) PackArrival(hash uint64, block *tree.Block) {
	b := &st.backlog
	if b.expected <= 0 || hash == tree.Zero || st.packs.Has(hash) {
		return
	}
	b.expected -= tree.BlockSize
	if err := st.packs.Add(hash, block); err != nil {
		b.expected = 0
	}
}

// PackAhead goes on with the backlog, as far as the limit and the room allow. A lack of room is no error, because a
// point can borrow. The Host's Content must be up to date.
func (st *States) PackAhead(ctx context.Context, limit Effort) error {
	b := &st.backlog
	content := st.host.Content()
	if index := content.Index; b.index != index || b.damaged {
		*b = backlog{quota: st.limits().Copy}
		b.lent = lentFiles(index, b.quota)
		b.packer = packer{packs: st.packs, index: index, paths: index.NewestFiles(b.quota)}
		b.skip = func(_ string, _ int64, hash uint64) bool { return st.packs.Has(hash) }
	}
	hadWork := len(b.paths) > 0
	err := st.packFolders(ctx, &b.packer, content.Lineage, st.host.Room(), limit)
	b.stalled = err != nil && ctx.Err() == nil
	// The packs now have all files, so the states that borrowed may not need to any more.
	if hadWork && len(b.paths) == 0 && len(b.lent) == 0 {
		st.reviewSoon()
	}
	if IsFull(err) {
		return nil
	}
	return err
}

// HasBacklog reports whether PackAhead has work that it can do.
func (st *States) HasBacklog() bool {
	b := &st.backlog
	return b.index != st.host.Content().Index || (len(b.paths) > 0 && !b.stalled)
}

// Interrupted reports whether the last PackAhead has ended at its limit.
func (st *States) Interrupted() bool {
	return st.backlog.index == st.host.Content().Index && st.HasBacklog()
}

// lentFiles returns the files that do not fit into a budget, if the most recently changed files go first.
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
