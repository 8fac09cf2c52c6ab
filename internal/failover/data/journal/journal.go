package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"

	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// growBytes is the room that a commit prepares for the next ones. A flush within the written part of a
	// file costs one block, and one that extends the file several more.
	growBytes = 128 << 10
	// BatchBytes is the size at which a frame ends, before compression.
	BatchBytes = tree.MaxBatch / 4
)

// Commit ends a version.
type Commit struct {
	takeover.Copy
	Sums tree.Sums `json:"sums"`
}

// Journal has some versions, and the beginning of the next one. It is not safe for concurrent use.
type Journal struct {
	out       Writer
	batch     tree.Batch
	plain     int64 // bytes before compression
	size      int64 // of the file
	last      Commit
	committed int64
}

// Load finds the last commit in a file. It returns ErrDamaged if confirmed versions are lost. In either case the
// caller must call Reset before it adds anything.
func (j *Journal) Load(file *os.File, salt uint64) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	*j = Journal{out: Writer{File: file, Salt: salt}, size: info.Size()}
	end, err := ReadFrames(file, salt, 0, j.size, func(f Frame) error {
		if f.Kind != KindCommit {
			return nil
		}
		j.committed = f.End
		j.last = Commit{}
		return json.Unmarshal(f.Body, &j.last)
	})
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	if err := j.out.Flush(); err != nil { // a killed process may have left the commit in the page cache
		return err
	}
	seal := Encode(salt, 0, KindBatch, nil)
	found := make([]byte, len(seal))
	for at := tree.Blocks(end+1) * tree.BlockSize; at+FrameHeaderBytes <= j.size; at += tree.BlockSize {
		if _, err := file.ReadAt(found, at); err != nil {
			return err
		}
		if bytes.Equal(found, seal) {
			return ErrDamaged
		}
	}
	return nil
}

// Add appends an operation to the next version.
func (j *Journal) Add(op tree.Op) error {
	if j.batch.Add(op); len(j.batch.Bytes) < BatchBytes {
		return nil
	}
	return j.endBatch()
}

func (j *Journal) endBatch() error {
	if len(j.batch.Bytes) == 0 {
		return nil
	}
	defer j.batch.Reset()
	j.plain += int64(len(j.batch.Bytes))
	return j.out.AppendBatch(j.batch.Bytes)
}

// Commit ends a version, and makes it durable.
func (j *Journal) Commit(c Commit) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := j.endBatch(); err != nil {
		return err
	}
	if err := j.out.Append(KindCommit, body); err != nil {
		return err
	}
	if end := j.out.End; end+FrameHeaderBytes > j.size {
		// Single blocks keep the page cache from using large folios, which would be written as a whole.
		var zeros tree.Block
		for j.size = end; j.size < end+growBytes; j.size += tree.BlockSize {
			if _, err := j.out.File.WriteAt(zeros[:], j.size); err != nil {
				return err
			}
		}
	}
	if err := j.out.Flush(); err != nil {
		return err
	}
	j.last = c
	j.committed = j.out.End
	return j.out.Append(KindBatch, nil) // the seal reaches the card with the next version, or by the kernel's writeback
}

// Last returns the last commit.
func (j *Journal) Last() Commit { return j.last }

// Committed returns the end of the last commit, or 0 if there is none.
func (j *Journal) Committed() int64 { return j.committed }

// Uncommitted returns the bytes after the last commit.
func (j *Journal) Uncommitted() int64 { return j.out.End - j.committed }

// MidVersion reports whether operations follow the last commit.
func (j *Journal) MidVersion() bool {
	return j.Uncommitted() > FrameHeaderBytes || len(j.batch.Bytes) > 0
}

// Reaches reports whether the journal has this size, or twice as much before compression.
func (j *Journal) Reaches(size int64) bool { return max(j.out.End, j.plain/2) >= size }

// Replay visits the operations of all committed versions.
func (j *Journal) Replay(visit func(tree.Op) error) error {
	end, err := ReadFrames(j.out.File, j.out.Salt, 0, j.committed, func(f Frame) error {
		ops, err := f.Ops()
		for _, op := range ops {
			if err := visit(op); err != nil {
				return err
			}
		}
		return err
	})
	if err == nil && end != j.committed {
		return ErrDamaged
	}
	return err
}

// Reset empties the journal, and shrinks its file to at most keep bytes. The new salt must be durable.
func (j *Journal) Reset(salt uint64, keep int64) error {
	size := max(j.size, j.out.End)
	*j = Journal{out: Writer{File: j.out.File, Salt: salt}, size: min(size, keep)}
	if size > keep {
		return j.out.File.Truncate(keep)
	}
	return nil
}
