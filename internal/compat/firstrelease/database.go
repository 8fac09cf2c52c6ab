package firstrelease

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// ErrOtherFormat means that a file is not a database of release 0.1.
var ErrOtherFormat = errors.New("not a database of release 0.1")

// Log is the content of one device's database.
type Log struct {
	Device      raft.NodeID
	ClusterName string

	stored raft.Stored // with commands and snapshot in their old encoding
	first  raft.Index  // of stored.Entries
}

// The versions and sizes of the format.
const (
	formatMark     = "\x02\xfd" // format 2, and its complement
	stateVersion   = 1          // of the values in the bucket "state"
	recordVersion  = 2          // of an entry, and of the head of a snapshot
	chunkHeadBytes = 32
)

var (
	littleEndian = binary.LittleEndian
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
)

// values has the raw content of a database.
type values struct {
	state        map[string][]byte
	chunks       [][]byte // in the order of their first entries
	ring         []byte
	snapshotHead []byte
	snapshotData []byte
}

func (v *values) add(bucket, key, value []byte) {
	switch name := string(bucket); {
	case name == "state":
		v.state[string(key)] = value
	case name == "ring":
		v.ring = value
	case name == "snapshot" && string(key) == "head":
		v.snapshotHead = value
	case name == "snapshot":
		v.snapshotData = append(v.snapshotData, value...)
	case string(key) == "c": // each chunk has a bucket of its own
		v.chunks = append(v.chunks, value)
	}
}

// ReadFile is Read for the file at path.
func ReadFile(path string) (*Log, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	l, err := Read(f, info.Size())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return l, nil
}

// Read reads and checks a whole database. Errors about its content are ErrOtherFormat and
// boltlog.ErrDamaged.
func Read(f io.ReaderAt, size int64) (*Log, error) {
	v := values{state: map[string][]byte{}}
	if err := boltlog.Walk(f, size, v.add); err != nil {
		return nil, err
	}
	if string(v.state["format"]) != formatMark {
		return nil, ErrOtherFormat
	}
	l, err := v.decode()
	switch {
	case errors.Is(err, wire.ErrVersion):
		return nil, fmt.Errorf("%w: %w", ErrOtherFormat, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", boltlog.ErrDamaged, err)
	}
	return l, nil
}

func (v *values) decode() (*Log, error) {
	var device struct {
		_       struct{} `cbor:",toarray"`
		ID      raft.NodeID
		Cluster string
		Boot    uint64
	}
	var hard struct {
		_       struct{} `cbor:",toarray"`
		Cluster []byte
		Term    raft.Term
		Vote    raft.NodeID
		Commit  raft.Index
	}
	var ring struct {
		_           struct{} `cbor:",toarray"`
		ID          []byte
		Epoch       uint64
		First, Last raft.Index // of the entries in chunks
		FileBytes   uint64
	}
	if err := errors.Join(
		wire.DecodeStored(v.state["device"], stateVersion, &device),
		wire.DecodeStored(v.state["hard"], stateVersion, &hard),
		wire.DecodeStored(v.state["ring"], stateVersion, &ring),
	); err != nil {
		return nil, err
	}
	if !device.ID.Valid() || ring.First == 0 {
		return nil, errors.New("the device or the start of its log is invalid")
	}
	l := &Log{Device: device.ID, ClusterName: device.Cluster, first: ring.First}
	l.stored.State = raft.HardState{Term: hard.Term, Commit: hard.Commit}
	copy(l.stored.State.Cluster[:], hard.Cluster)
	if err := l.readSnapshot(v.snapshotHead, v.snapshotData); err != nil {
		return nil, err
	}
	seed := crc32.Checksum(ring.ID, castagnoli)
	for _, chunk := range v.chunks {
		if err := l.readChunk(chunk, seed); err != nil {
			return nil, err
		}
	}
	if l.next() != ring.Last+1 {
		return nil, fmt.Errorf("the chunks end with entry %d instead of %d", l.next()-1, ring.Last)
	}
	if err := l.readRing(v.ring, ring.Epoch, seed); err != nil {
		return nil, err
	}
	if l.first > l.snapshotIndex()+1 || l.stored.State.Commit > l.End().Index {
		return nil, errors.New("committed entries are missing")
	}
	return l, nil
}

func (l *Log) readSnapshot(storedHead, data []byte) error {
	if storedHead == nil {
		return nil
	}
	var head struct {
		_           struct{} `cbor:",toarray"`
		Index       raft.Index
		Term        raft.Term
		ConfigIndex raft.Index
		Members     []raft.Member
		Size        uint64
		Sum         uint32
		Time        raft.Time
	}
	if err := wire.DecodeStored(storedHead, recordVersion, &head); err != nil {
		return fmt.Errorf("the snapshot: %w", err)
	}
	if head.Size != uint64(len(data)) || head.Sum != crc32.Checksum(data, castagnoli) {
		return errors.New("the snapshot does not match its checksum")
	}
	l.stored.Snapshot = &raft.Snapshot{
		Index: head.Index, Term: head.Term, Time: head.Time, Config: &raft.Configuration{Members: head.Members}, Data: data,
	}
	return nil
}

// readChunk reads a run of entries. Its head begins with a checksum, and ends with the length of
// the records.
func (l *Log) readChunk(chunk []byte, seed uint32) error {
	r := wire.Reader{Rest: chunk}
	head := r.Take(chunkHeadBytes)
	if r.Failed || littleEndian.Uint32(head) != crc32.Update(seed, castagnoli, head[4:]) {
		return errors.New("a chunk does not match its checksum")
	}
	records := r.Take(int(littleEndian.Uint32(head[chunkHeadBytes-4:])))
	if r.Failed {
		return errors.New("a chunk is cut off")
	}
	return l.readRecords(records)
}

// readRecords reads entries, each after its length. The length 0 and an index truncate the log.
func (l *Log) readRecords(records []byte) error {
	r := wire.Reader{Rest: records}
	for len(r.Rest) > 0 {
		var err error
		if size := r.Size(len(records)); size > 0 {
			err = l.readEntry(r.Take(size))
		} else if index := r.Take(8); !r.Failed {
			err = l.truncate(raft.Index(littleEndian.Uint64(index)))
		}
		if err != nil {
			return err
		}
	}
	if r.Failed {
		return errors.New("a record is cut off")
	}
	return nil
}

// readEntry adds an entry, which replaces all from its index on.
func (l *Log) readEntry(record []byte) error {
	var stored struct {
		_       struct{} `cbor:",toarray"`
		Index   raft.Index
		Term    raft.Term
		Kind    raft.EntryKind
		ID      raft.ProposalID
		Data    []byte
		Members []raft.Member
		Time    raft.Time
	}
	if err := wire.DecodeStored(record, recordVersion, &stored); err != nil {
		return fmt.Errorf("entry %d: %w", l.next(), err)
	}
	if err := l.truncate(stored.Index); err != nil {
		return err
	}
	e := raft.Entry{Index: stored.Index, Term: stored.Term, Time: stored.Time, Kind: stored.Kind, Data: stored.Data}
	if e.Kind == raft.EntryConfig {
		e.Config = &raft.Configuration{Members: stored.Members}
	}
	if e.Index >= l.first { // the oldest chunk may begin with compacted entries
		l.stored.Entries = append(l.stored.Entries, e)
	}
	return nil
}

// truncate drops the entries from an index on.
func (l *Log) truncate(from raft.Index) error {
	if from > l.next() {
		return fmt.Errorf("entry %d is missing", l.next())
	}
	l.stored.Entries = l.stored.Entries[:max(from, l.first)-l.first]
	return nil
}

func (l *Log) next() raft.Index { return l.first + raft.Index(len(l.stored.Entries)) }

func (l *Log) snapshotIndex() raft.Index {
	if l.stored.Snapshot == nil {
		return 0
	}
	return l.stored.Snapshot.Index
}

// tail returns the entries after the snapshot.
func (l *Log) tail() []raft.Entry {
	return l.stored.Entries[min(l.snapshotIndex()+1, l.next())-l.first:]
}
