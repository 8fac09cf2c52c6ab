package rafttest

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
)

// Log is stable storage, with the interface of raft/server.
type Log interface {
	Save(s raft.Save) error
	Short() bool
}

// compactor is server.Compactor.
type compactor interface {
	Compact(s *raft.Snapshot, first raft.Index) (done bool, err error)
}

// maxCompactSteps ends a compaction that makes no progress.
const maxCompactSteps = 100_000

// CheckLog checks the contract of a log: after it is reopened, it has what each field of raft.Save has asked for.
// That includes Compact if the log is a server.Compactor. CheckLog neither cuts the power nor fills the disk, so it
// cannot tell whether a Save is atomic and flushed.
//
// open opens the log in a directory, and returns it with its content. The directory is empty for a new log. If the
// log is an io.Closer, CheckLog closes it before it opens the directory again, and at the end.
func CheckLog(t *testing.T, open func(dir string) (Log, raft.Stored, error)) {
	for _, c := range logCases() {
		t.Run(c.name, func(t *testing.T) {
			if err := c.check(t.TempDir, open); err != nil {
				t.Error(err)
			}
		})
	}
}

type openLog = func(dir string) (Log, raft.Stored, error)

// check makes the saves twice, because a log may be wrong in what it reads at a start, or in what it keeps in memory.
func (c logCase) check(newDir func() string, open openLog) error {
	for _, savesPerRun := range []int{1, len(c.saves)} {
		l := checkedLog{open: open, dir: newDir(), compacts: c.compacts}
		for saves := range slices.Chunk(c.saves, savesPerRun) {
			if err := l.run(saves); err != nil {
				return err
			}
		}
		if err := l.run(nil); err != nil {
			return err
		}
	}
	return nil
}

// checkedLog is the directory of a log, with the content that it should have.
type checkedLog struct {
	open     openLog
	dir      string
	compacts bool
	saves    int
	want     raft.Stored // also has the entries before first
	first    raft.Index  // earlier entries may be gone
}

// run is one run of a program: it opens the log, checks its content, makes the saves, and closes it.
func (l *checkedLog) run(saves []raft.Save) (err error) {
	log, stored, err := l.open(l.dir)
	if err != nil {
		return fmt.Errorf("open the log after %d saves: %w", l.saves, err)
	}
	defer func() { err = errors.Join(err, closeLog(log)) }()
	if err := l.compare(stored); err != nil {
		return fmt.Errorf("content after %d saves: %w", l.saves, err)
	}
	for i, s := range saves {
		if log.Short() {
			return fmt.Errorf("the log is Short of room after %d saves", l.saves)
		}
		l.saves++
		s.Seq = uint64(i + 1)
		s.First = max(s.First, 1)
		if err := l.save(log, s); err != nil {
			return fmt.Errorf("save %d: %w", l.saves, err)
		}
		l.first = max(l.first, s.First)
		s.First = 1 // a log may keep the earlier entries
		if l.want, err = memory.With(l.want, s); err != nil {
			return fmt.Errorf("model save %d: %w", l.saves, err)
		}
	}
	return nil
}

func closeLog(log Log) error {
	closer, ok := log.(io.Closer)
	if !ok {
		return nil
	}
	if err := closer.Close(); err != nil {
		return fmt.Errorf("close the log: %w", err)
	}
	return nil
}

func (l *checkedLog) save(log Log, s raft.Save) error {
	s.Entries = slices.Clone(s.Entries) // a log that changes them must not change what is expected
	c, able := log.(compactor)
	if !able || !l.compacts || s.Snapshot == nil {
		return log.Save(s)
	}
	for range maxCompactSteps {
		done, err := c.Compact(s.Snapshot, s.First)
		if err != nil {
			return fmt.Errorf("compact: %w", err)
		}
		if done {
			return nil
		}
	}
	return fmt.Errorf("compact: not done after %d steps", maxCompactSteps)
}

func (l *checkedLog) compare(got raft.Stored) error {
	if got.State != l.want.State {
		return fmt.Errorf("the hard state is %+v, want %+v", got.State, l.want.State)
	}
	if !reflect.DeepEqual(got.Founding, l.want.Founding) {
		return fmt.Errorf("the founding is %+v, want %+v", got.Founding, l.want.Founding)
	}
	if got, want := snapshotFields(got.Snapshot), snapshotFields(l.want.Snapshot); got != want {
		return fmt.Errorf("the snapshot is %s, want %s", got, want)
	}
	return l.compareEntries(got.Entries)
}

func (l *checkedLog) compareEntries(got []raft.Entry) error {
	first := l.first
	if len(got) > 0 {
		first = min(first, got[0].Index)
	}
	want := slices.DeleteFunc(slices.Clone(l.want.Entries), func(e raft.Entry) bool { return e.Index < first })
	for i := range max(len(got), len(want)) {
		switch {
		case i == len(got):
			return fmt.Errorf("entry %d is missing", want[i].Index)
		case i == len(want):
			return fmt.Errorf("entry %d should have been deleted", got[i].Index)
		case entryFields(got[i]) != entryFields(want[i]):
			return fmt.Errorf("an entry is %s, want %s", entryFields(got[i]), entryFields(want[i]))
		}
	}
	return nil
}

func entryFields(e raft.Entry) string {
	return fmt.Sprintf("{Index:%d Term:%d Kind:%d ID:%d Time:%d Config:%+v Data:%s}", e.Index, e.Term, e.Kind, e.ID, e.Time, e.Config, dataDigest(e.Data))
}

func snapshotFields(s *raft.Snapshot) string {
	if s == nil {
		return "nil"
	}
	return fmt.Sprintf("{Index:%d Term:%d Time:%d Config:%+v ConfigIndex:%d Sum:%d Data:%s}", s.Index, s.Term, s.Time, s.Config, s.ConfigIndex, s.Sum, dataDigest(s.Data))
}

// dataDigest is the same for nil and empty data.
func dataDigest(data []byte) string {
	return fmt.Sprintf("(%d bytes, SHA-256 %.8x)", len(data), sha256.Sum256(data))
}
