package agent

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	outcomeName     = "outcome"
	maxOutcomeBytes = 8 << 10
	runBytes        = 30
)

// outcomeFile is the path of a file with two lines: a run, and an outcome. One file lets a person accept any replay
// with one step. Each line is overwritten in place, because ext4 would flush a file that replaces another one.
type outcomeFile string

// appRun says which binary has applied the newest commands.
type appRun struct {
	binary uint32
	end    raft.Index // no entry from here on was applied; 0 until the run has stopped in order
}

func (r appRun) encode() []byte { return fmt.Appendf(nil, "%08x %020d\n", r.binary, r.end) }

// entryID tells an entry from one with the same index in another cluster.
type entryID struct {
	index raft.Index
	term  raft.Term
	time  raft.Time
}

func idOf(e raft.Entry) entryID { return entryID{e.Index, e.Term, e.Time} }

// outcome is the seal of the state after an entry. Its line ends with its own checksum, because a power cut may tear it.
type outcome struct {
	at      entryID
	version int  // in force
	newest  int  // of the program
	dropped bool // the state lacks a field of the version in force
	seal    string
}

func (o outcome) encode() []byte {
	line := fmt.Appendf(nil, "%d %d %d %d %d %t %s", o.at.index, o.at.term, o.at.time, o.version, o.newest, o.dropped, o.seal)
	return fmt.Appendf(line, " %08x\n", crc32.ChecksumIEEE(line))
}

// read returns zero values for what the file lacks. The rest of a longer line may follow the outcome.
func (f outcomeFile) read() (r appRun, o outcome) {
	text, _ := smallfile.Read(string(f), maxOutcomeBytes)
	first, second := text[:min(runBytes, len(text))], text[min(runBytes, len(text)):]
	_, _ = fmt.Sscanf(string(first), "%x %d", &r.binary, &r.end)
	_, _ = fmt.Sscan(string(second), &o.at.index, &o.at.term, &o.at.time, &o.version, &o.newest, &o.dropped, &o.seal)
	if !bytes.HasPrefix(second, o.encode()) {
		o = outcome{}
	}
	return r, o
}

// writeRun flushes, because the run must be known before its commands have any effect.
func (f outcomeFile) writeRun(r appRun) error {
	return errors.Join(f.write(r.encode(), 0, os.O_SYNC), smallfile.SyncDir(filepath.Dir(string(f))))
}

// writeOutcome needs no flush, because an old outcome is still a true one.
func (f outcomeFile) writeOutcome(o outcome) error { return f.write(o.encode(), runBytes, 0) }

func (f outcomeFile) write(line []byte, at int64, flags int) error {
	file, err := os.OpenFile(string(f), os.O_WRONLY|os.O_CREATE|flags, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(line, at)
	return errors.Join(err, file.Close())
}
