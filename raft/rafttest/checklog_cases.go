package rafttest

import (
	"hash/crc32"
	"math"
	"math/rand/v2"

	"github.com/edgeraft/edgeraft/raft"
)

// logCase is a sequence of saves for a new log.
type logCase struct {
	name  string
	saves []raft.Save
	// compacts: a compactor gets the snapshots through Compact. Their saves must change nothing else.
	compacts bool
}

func logCases() []logCase {
	cluster := raft.ClusterIDFrom([16]byte{1})
	members := sampleMembers()
	voter := members.Members[0].ID
	state := func(term raft.Term, commit raft.Index) raft.HardState {
		return raft.HardState{Cluster: cluster, Term: term, Commit: commit}
	}
	ballot := raft.Ballot{Round: 3, Proposer: voter}
	nine := raft.Save{State: state(1, 2), Entries: sampleEntries(1, 9, 1)}
	return []logCase{
		{name: "State is replaced as a whole", saves: []raft.Save{
			nine,
			{State: raft.HardState{Cluster: cluster, Term: 2, Vote: voter, Commit: 5}},
			{State: state(1<<40, 9)},
		}},
		{name: "entries keep their fields and order", saves: []raft.Save{
			nine,
			{State: state(2, 9), Entries: []raft.Entry{
				{Index: 10, Term: 2, Time: 10, Kind: raft.EntryNoOp},
				{Index: 11, Term: 2, Time: 11, Kind: raft.EntryCommand},
				{Index: 12, Term: 2, Time: 12, Kind: raft.EntryCommand, ID: 1, Data: sampleData(12, raft.DefaultMaxCommandBytes)},
			}},
			{State: state(2, 12), Entries: sampleEntries(13, 300, 2)},
		}},
		{name: "Entries replace all later entries", saves: []raft.Save{
			nine,
			{State: state(2, 2), Entries: sampleEntries(5, 6, 2)},
			{State: state(3, 2), Entries: sampleEntries(6, 6, 3)},
			{State: state(3, 2), Entries: sampleEntries(7, 7, 3)},
		}},
		{name: "a snapshot keeps the entries from First on", saves: []raft.Save{
			nine,
			{State: state(1, 6), Snapshot: sampleSnapshot(6, 1, 5000), First: 4},
			{State: state(2, 6), Entries: sampleEntries(8, 8, 2), First: 6},
			{State: state(2, 10), Entries: sampleEntries(9, 12, 2), Snapshot: sampleSnapshot(10, 2, 10), First: 10},
		}},
		{name: "a snapshot may be empty and cover all entries", saves: []raft.Save{
			nine,
			{State: state(1, 9), Snapshot: sampleSnapshot(9, 1, 0), First: 10},
			{State: state(1, 9), Entries: sampleEntries(10, 11, 1), First: 10},
		}},
		{name: "a large snapshot is stored whole", compacts: true, saves: []raft.Save{
			{State: state(1, 9), Entries: nine.Entries},
			{State: state(1, 9), Snapshot: sampleSnapshot(7, 1, 2<<20), First: 5},
			{State: state(1, 9), Entries: sampleEntries(10, 11, 1), First: 5},
		}},
		{name: "Reset deletes all earlier saved entries", saves: []raft.Save{
			nine,
			{State: state(2, 5), Reset: true, Snapshot: sampleSnapshot(5, 2, 100), First: 6},
			{State: state(2, 5), Entries: sampleEntries(6, 7, 2), First: 6},
			{State: state(3, 1<<33), Reset: true, Snapshot: sampleSnapshot(1<<33, 3, 100), Entries: sampleEntries(1<<33+1, 1<<33+2, 3), First: 1<<33 + 1},
		}},
		{name: "a new log may begin with a snapshot", saves: []raft.Save{
			{State: state(2, 0)},
			{State: state(2, 50), Reset: true, Snapshot: sampleSnapshot(50, 2, 100), First: 51},
			{State: state(2, 50), Entries: sampleEntries(51, 52, 2), First: 51},
		}},
		{name: "Founding stays until it is replaced", saves: []raft.Save{
			{Founding: &raft.Founding{Promised: ballot}},
			{Founding: &raft.Founding{Promised: ballot, Accepted: ballot, Charter: &raft.Charter{Cluster: cluster, Config: members}}},
			{},
			{State: nine.State, Entries: nine.Entries, Founding: &raft.Founding{}},
		}},
	}
}

func sampleMembers() *raft.Configuration {
	return &raft.Configuration{Members: []raft.Member{
		{ID: raft.NodeIDFrom([10]byte{1}), Name: "attic", Role: raft.Voter},
		{ID: raft.NodeIDFrom([10]byte{2}), Name: "cellar", Role: raft.Learner},
	}}
}

// sampleEntries returns commands whose IDs need all 64 bits. Entry 1 is a configuration, as in every log.
func sampleEntries(first, last raft.Index, term raft.Term) (entries []raft.Entry) {
	for i := first; i <= last; i++ {
		e := raft.Entry{Index: i, Term: term, Time: raft.Time(i)}
		if i == 1 {
			e.Kind = raft.EntryConfig
			e.Config = sampleMembers()
		} else {
			e.Kind = raft.EntryCommand
			e.ID = math.MaxUint64 - raft.ProposalID(i)
			e.Data = sampleData(byte(i)+byte(term), 20)
		}
		entries = append(entries, e)
	}
	return entries
}

func sampleSnapshot(index raft.Index, term raft.Term, size int) *raft.Snapshot {
	data := sampleData(byte(index), size)
	return &raft.Snapshot{
		Index: index, Term: term, Time: raft.Time(index), Config: sampleMembers(), ConfigIndex: 1,
		Data: data, Sum: crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)),
	}
}

func sampleData(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data) // it never fails
	return data
}
