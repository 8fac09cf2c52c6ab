package store

import (
	"bytes"
	"encoding/json"
	"os"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

const (
	// flushBytes bounds the unflushed data, behind which a flush of the agent or of a program may wait.
	flushBytes = 1 << 20
	// growBytes is the room that a commit prepares for the next ones. A flush within the written part of a
	// file costs one block, and one that extends the file several more.
	growBytes  = 128 << 10
	batchBytes = tree.MaxBatch / 4
)

// opWriter appends operations to a file.
type opWriter struct {
	file    *os.File
	salt    uint64
	batch   tree.Batch
	end     int64
	flushed int64
	plain   int64 // bytes before compression
	limit   int64 // of end, or 0
	lacks   bool  // batch will be a frameLack
}

func (w *opWriter) add(op tree.Op) error { return w.addTo(false, op) }

// addUnlessZeros is add for operations that begin with empty folders.
func (w *opWriter) addUnlessZeros(op tree.Op) error {
	if op.Verb == tree.Write && len(bytes.TrimLeft(op.Data, "\x00")) == 0 {
		return nil
	}
	return w.add(op)
}

// addLack notes that the content of block n is lost.
func (w *opWriter) addLack(p string, meta tree.Meta, n int64) error {
	return w.addTo(true, tree.Op{Verb: tree.Write, Path: p, Meta: meta, Offset: n * tree.BlockSize, Data: []byte{0}})
}

func (w *opWriter) addTo(lacks bool, op tree.Op) error {
	if lacks != w.lacks {
		if err := w.endBatch(); err != nil {
			return err
		}
		w.lacks = lacks
	}
	if w.batch.Add(op); len(w.batch.Bytes) < batchBytes {
		return nil
	}
	return w.endBatch()
}

func (w *opWriter) endBatch() error {
	if len(w.batch.Bytes) == 0 {
		return nil
	}
	defer w.batch.Reset()
	w.plain += int64(len(w.batch.Bytes))
	if w.lacks {
		return w.write(frameLack, tree.Compress(nil, w.batch.Bytes))
	}
	return w.write(frameBatch, tree.Compress(nil, w.batch.Bytes))
}

func (w *opWriter) writeCommit(c any) error {
	body, err := json.Marshal(c)
	if err == nil {
		err = w.endBatch()
	}
	if err != nil {
		return err
	}
	return w.write(frameCommit, body)
}

func (w *opWriter) write(kind byte, body []byte) error {
	if w.limit > 0 && w.end+int64(len(body)) > w.limit {
		return ErrFull
	}
	n, err := w.file.WriteAt(encodeFrame(w.salt, w.end, kind, body), w.end)
	if w.end += int64(n); err != nil || w.end-w.flushed < flushBytes {
		return err
	}
	return w.flush()
}

// finish makes all operations durable.
func (w *opWriter) finish() error {
	if err := w.endBatch(); err != nil {
		return err
	}
	return w.flush()
}

func (w *opWriter) flush() error {
	w.flushed = w.end
	return os.NewSyscallError("fdatasync", unix.Fdatasync(int(w.file.Fd())))
}

// journal has the versions that the folders do not have yet, and the beginning of the next one.
//
// An empty frame, the seal, follows each commit once that is durable. So an invalid frame before a seal is
// damage, and not the end of a write that a power cut has torn.
type journal struct {
	opWriter
	size      int64 // of the file
	last      Commit
	committed int64 // the end of last, or 0
	moves     bool  // a Move was added
	// endsLog says that it removes a WAL or a rollback journal from the folders. A person who opened that database
	// would change it by its recovery, so the folders must not stay in that state.
	endsLog bool
}

// load finds the last commit. It returns errDamaged if confirmed versions are lost. The caller must reset
// the journal before it adds to it.
func (j *journal) load() error {
	info, err := j.file.Stat()
	if err != nil {
		return err
	}
	j.size = info.Size()
	end, err := readFrames(j.file, j.salt, 0, j.size, func(f frame) error {
		if f.kind != frameCommit {
			return nil
		}
		j.committed = f.end
		j.last = Commit{}
		return json.Unmarshal(f.body, &j.last)
	})
	if err == nil {
		err = j.flush() // a killed process may have left the commit in the page cache
	}
	if err != nil {
		return err
	}
	seal := encodeFrame(j.salt, 0, frameBatch, nil)
	found := make([]byte, len(seal))
	for at := tree.Blocks(end+1) * tree.BlockSize; at+frameHeaderBytes <= j.size; at += tree.BlockSize {
		if _, err := j.file.ReadAt(found, at); err != nil {
			return err
		}
		if bytes.Equal(found, seal) {
			return errDamaged
		}
	}
	return nil
}

// commit ends a version, and makes it durable.
func (j *journal) commit(c Commit) error {
	if err := j.writeCommit(c); err != nil {
		return err
	}
	if j.end+frameHeaderBytes > j.size {
		// Single blocks keep the page cache from using large folios, which would be written as a whole.
		var zeros tree.Block
		for j.size = j.end; j.size < j.end+growBytes; j.size += tree.BlockSize {
			if _, err := j.file.WriteAt(zeros[:], j.size); err != nil {
				return err
			}
		}
	}
	if err := j.flush(); err != nil {
		return err
	}
	j.last = c
	j.committed = j.end
	return j.write(frameBatch, nil) // it reaches the card with the next version, or by the kernel's writeback
}

// midVersion reports whether operations follow the last commit.
func (j *journal) midVersion() bool {
	return j.end > j.committed+frameHeaderBytes || len(j.batch.Bytes) > 0
}

func (j *journal) replay(visit func(tree.Op) error) error {
	return readOps(j.file, j.salt, j.committed, visit)
}

// reset empties the journal, and shrinks its file to at most keep bytes. The new salt must be durable.
func (j *journal) reset(salt uint64, keep int64) error {
	size := max(j.size, j.end)
	*j = journal{opWriter: opWriter{file: j.file, salt: salt}, size: min(size, keep)}
	if size > keep {
		return j.file.Truncate(keep)
	}
	return nil
}
