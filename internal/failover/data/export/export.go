// Package export turns the replication stream of a running program into a tar archive of one version.
//
// The stream revises what it has sent until it adds up to a version, but an archive can only grow. So blocks wait
// in a spool file for the commit. If that has no room for all data, it takes only the files that are likely to
// change, and the others go straight into the archive. At the commit, each of those is compared with the version:
//
//   - One that has changed is fetched into the spool and appended. In tar, the last entry of a name counts.
//   - One that is gone fails the export, because tar cannot express a removal.
//
// An archive gets its end marker only if it unpacks to the committed version.
package export

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/spool"
)

const (
	// A file that has changed within busyFor is likely to change again.
	busyFor = 24 * time.Hour
	// The spool is planned with one part in growthShare for the growth of the data.
	growthShare = 8
	// An export gives up when it has received the data maxResends times over, and spareBytes more.
	maxResends = 10
	spareBytes = 1 << 30
)

// sqliteMagic begins a database. In WAL mode, its date does not tell whether it is in use.
var sqliteMagic = []byte("SQLite format 3\x00")

// ErrAgain means that the Builder needs a new stream, whose comparison finds what it lacks.
var ErrAgain = errors.New("the export needs some files again")

// Options are the caller's choices for an export.
type Options struct {
	Spool []spool.Place // in the order of preference
	// Received, if not nil, gets the bytes that have arrived and those of all data.
	Received func(done, total int64)
}

// Builder is a stream.Sink that writes an archive. It is not safe for concurrent use.
type Builder struct {
	options Options
	archive *archive.Writer
	key     tree.Key
	budget  tree.Budget

	index    tree.Index // the state after all operations so far
	archived tree.Index // the files that went straight into the archive, as it has them
	slots    tree.Index // in place of each hash, the position of that block in the spool, counted from 1

	spool     *spool.File
	spooled   int64 // blocks
	spoolsAll bool
	open      string // the file at the end of the archive, while it can take further blocks
	next      int64  // the first block that it can take

	total, received int64
	complete        bool
}

// New returns a Builder for the data with this ID. The caller must call Close.
func New(out io.Writer, origin archive.Origin, id string, folders []string, options Options) *Builder {
	return &Builder{options: options, archive: archive.NewWriter(out, folders, time.Now(), origin), key: tree.KeyOf(id)}
}

// Close frees the spool.
func (b *Builder) Close() {
	if b.spool != nil {
		b.spool.Close()
	}
}

// Index returns the state after all operations so far.
func (b *Builder) Index() *tree.Index { return &b.index }

// Progress returns a number that changes while data arrives.
func (b *Builder) Progress() int64 { return b.received + int64(b.index.Len()) }

// Complete reports whether a version has arrived, so that Finish can write it.
func (b *Builder) Complete() bool { return b.complete }

// Begin prepares for a stream of data that takes the bytes used.
func (b *Builder) Begin(used int64) (err error) {
	b.total = used
	if b.spool != nil {
		return nil
	}
	size := used + used/growthShare
	if b.spool, err = spool.Create(b.options.Spool, size); err != nil {
		return err
	}
	b.spoolsAll = b.spool.Room >= size
	return nil
}

// Receive takes the operations of one batch.
func (b *Builder) Receive(ops []tree.Op) error {
	if err := tree.EachEntry(ops, b.receiveEntry); err != nil {
		return err
	}
	if b.received > maxResends*max(b.total, b.index.Used())+spareBytes {
		return errors.New("the data changes faster than it arrives; export it on the holder, or a saved state with --id")
	}
	if b.options.Received != nil {
		b.options.Received(b.index.Used(), b.total)
	}
	return nil
}

func (b *Builder) receiveEntry(op tree.Op, writes []tree.Op) error {
	old := b.index.Get(op.Path)
	if op.Path != b.open || old == nil || op.Meta != old.Meta {
		b.open = ""
	}
	switch {
	case op.Verb == tree.Remove:
		b.index.Set(op.Path, nil)
		b.slots.Set(op.Path, nil)
		return nil
	case op.Verb != tree.Put:
		return tree.ErrMalformed
	case old == nil:
		if err := b.budget.Take(&tree.Entry{Meta: op.Meta}); err != nil {
			return err
		}
	}
	e := old.Clone()
	e.Put(op.Meta)
	if len(writes) > 0 {
		if err := b.receiveBlocks(op, e, writes); err != nil {
			return err
		}
	}
	b.index.Set(op.Path, e)
	if op.Path == b.open {
		b.archived.Share(op.Path, &b.index)
	}
	return nil
}

// receiveBlocks takes writes in ascending order, and sets their hashes in e.
func (b *Builder) receiveBlocks(put tree.Op, e *tree.Entry, writes []tree.Op) error {
	if b.bypassesSpool(writes[0]) {
		if err := b.openFile(put); err != nil {
			return err
		}
	}
	if writes[0].Offset < b.next*tree.BlockSize {
		b.open = ""
	}
	slots := b.slots.Get(put.Path).Clone()
	var block tree.Block
	for _, write := range writes {
		n := write.Offset / tree.BlockSize
		if write.Offset%tree.BlockSize != 0 || len(write.Data) != len(block.Within(n, e.Size)) {
			return fmt.Errorf("%w: a part of a block", tree.ErrMalformed)
		}
		clear(block[copy(block[:], write.Data):])
		e.Hashes.Set(n, b.key.Hash(&block))
		b.received += tree.BlockSize
		var err error
		if put.Path == b.open {
			b.next = n + 1
			err = b.archive.Add(write)
		} else {
			err = b.spoolBlock(&slots.Hashes, n, &block)
		}
		if err != nil {
			return err
		}
	}
	if put.Path != b.open {
		b.slots.Set(put.Path, slots)
	}
	return nil
}

// bypassesSpool reports whether a write is the first of a file that should go straight into the archive.
func (b *Builder) bypassesSpool(write tree.Op) bool {
	if b.spoolsAll || b.slots.Get(write.Path) != nil || b.archived.Get(write.Path) != nil {
		return false
	}
	need := b.spooled*tree.BlockSize + write.Meta.Size
	if bytes.HasPrefix(write.Data, sqliteMagic) {
		return need > b.spool.Room
	}
	// The other half is for databases, and for the files that turn out to change.
	return time.Since(write.Meta.Date()) > busyFor || need > b.spool.Room/2
}

func (b *Builder) openFile(put tree.Op) error {
	if b.archived.Len() == 0 { // an import recognizes an export by the folder at its start
		root := tree.RootOf(put.Path)
		if err := b.archive.Add(tree.Op{Verb: tree.Put, Path: root, Meta: b.index.Get(root).OrEmpty().Meta}); err != nil {
			return err
		}
	}
	b.open = put.Path
	b.next = 0
	return b.archive.Add(put)
}

func (b *Builder) spoolBlock(slots *tree.Hashes, n int64, block *tree.Block) error {
	if slots.At(n) == 0 {
		b.spooled++
		slots.Set(n, uint64(b.spooled))
	}
	_, err := b.spool.WriteAt(block[:], int64(slots.At(n)-1)*tree.BlockSize)
	return err
}

// Commit takes the Index as the version to export, or returns ErrAgain.
func (b *Builder) Commit(sums tree.Sums) error {
	if sums != b.index.Sums() {
		return fmt.Errorf("%w: the changes do not match the snapshot", tree.ErrMalformed)
	}
	b.open = ""
	var again error
	for p, archived := range b.archived.All() {
		switch e := b.index.Get(p); {
		case !e.Is(tree.File):
			return fmt.Errorf("the program has removed %q, which was already in the archive; "+
				"try again, or set TMPDIR to a folder with room for all data", p[len(tree.RootOf(p))+1:])
		case !e.Equal(archived) && !b.isSpooled(p, e):
			b.index.Set(p, nil)
			again = ErrAgain
		}
	}
	b.complete = again == nil
	return again
}

func (b *Builder) isSpooled(p string, e *tree.Entry) bool {
	slots := b.slots.Get(p).Clone()
	for n := range e.Hashes.Filled(0, tree.Blocks(e.Size)) {
		if slots.Hashes.At(n) == 0 {
			return false
		}
	}
	return true
}

// Finish writes the rest of a Complete version, and ends the archive.
func (b *Builder) Finish(ctx context.Context) error {
	for _, p := range slices.Sorted(b.index.Paths()) {
		if e := b.index.Get(p); !e.Equal(b.archived.Get(p)) {
			if err := b.writeSpooled(ctx, p, e); err != nil {
				return err
			}
		}
	}
	return b.archive.Close()
}

func (b *Builder) writeSpooled(ctx context.Context, p string, e *tree.Entry) error {
	if err := b.archive.Add(tree.Op{Verb: tree.Put, Path: p, Meta: e.Meta}); err != nil {
		return err
	}
	slots := b.slots.Get(p).Clone()
	var block tree.Block
	for n := range e.Hashes.Filled(0, tree.Blocks(e.Size)) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if _, err := b.spool.ReadAt(block[:], int64(slots.Hashes.At(n)-1)*tree.BlockSize); err != nil {
			return fmt.Errorf("read the temporary file: %w", err)
		}
		if b.key.Hash(&block) != e.Hashes.At(n) {
			return errors.New("the temporary file is damaged; set TMPDIR to a folder on another disk")
		}
		if err := b.archive.Add(tree.Op{Verb: tree.Write, Path: p, Offset: n * tree.BlockSize, Data: block.Within(n, e.Size)}); err != nil {
			return err
		}
	}
	return ctx.Err()
}
