package raft

// Message is a message from one device to another. The network may lose, repeat,
// reorder and delay messages without limit. The Core relies on no other
// property.
type Message struct {
	Cluster ClusterID `cbor:"2,keyasint,omitzero"` // ID of the sender's cluster; zero if it belongs to none
	From    NodeID    `cbor:"3,keyasint,omitempty"`
	To      NodeID    `cbor:"4,keyasint,omitempty"` // "" only for Join: all reachable devices
	Term    Term      `cbor:"5,keyasint,omitempty"` // the sender's term; 0 in Join and JoinAnswer
	Body    Body      `cbor:"-"`                    // package wire adds it
	// Notice is a text about the health of devices, at most MaxNoticeLen bytes.
	// NoticeSeen is the checksum of the last notice that the sender has received.
	// Both belong to the driver.
	Notice     string `cbor:"8,keyasint,omitempty"`
	NoticeSeen uint32 `cbor:"9,keyasint,omitempty"`
	// Volatile says that the storage of the sender does not survive a reboot. It
	// belongs to the driver.
	Volatile bool `cbor:"12,keyasint,omitempty"`
	// Awaited says that a caller or an election may be waiting for the message. A
	// transport that loses packets should repeat it after about one round trip,
	// because the Core makes up for a loss only at the pace of heartbeats. The
	// messages of an idle cluster are not awaited. The field is not sent.
	Awaited bool `cbor:"-"`
}

// MaxNoticeLen limits Message.Notice, in bytes. With the longest notice, a
// heartbeat still fits into one datagram.
const MaxNoticeLen = 900

// Body is the content of a message. Each kind of message has its own type, so no
// field changes its meaning with the kind. Package wire encodes the bodies. The
// cbor tags have the numbers of the fields: never reuse one. A type with the tag
// "toarray" is sent as a list of its fields, which must keep their order.
type Body interface{ body() }

// PreVoteRequest asks whether the receiver would vote for the sender in term
// Message.Term+1. It changes no term (thesis §9.6).
//
// A follower also sends it to a silent leader. The leader of the term answers
// with a heartbeat.
type PreVoteRequest struct {
	LastIndex Index `cbor:"1,keyasint,omitempty"`
	LastTerm  Term  `cbor:"2,keyasint,omitempty"`
	// LeaderGone says that the leader of this term was reported gone. The other
	// followers of that leader then probe it too.
	LeaderGone bool `cbor:"3,keyasint,omitempty"`
}

// PreVoteResponse answers a PreVoteRequest. For is the term of the request, so
// that an answer to an earlier request does not count.
type PreVoteResponse struct {
	For     Term `cbor:"1,keyasint,omitempty"`
	Granted bool `cbor:"2,keyasint,omitempty"`
}

// VoteRequest is RequestVote (thesis §3.4). It is sent only after the
// candidate's own term and vote are durable.
type VoteRequest struct {
	LastIndex Index `cbor:"1,keyasint,omitempty"`
	LastTerm  Term  `cbor:"2,keyasint,omitempty"`
	// Transfer says that the leader requested this campaign. Then receivers need
	// not protect the leader (§4.2.3).
	Transfer bool `cbor:"3,keyasint,omitempty"`
}

// TimeoutNow asks a voter with the leader's whole log to campaign at once
// (§3.10). It has the leader's term.
type TimeoutNow struct{}

// VoteResponse answers a VoteRequest of the same term. SinceLeader is the time
// since the voter last heard a leader, in milliseconds (LedBefore).
type VoteResponse struct {
	Granted     bool `cbor:"1,keyasint,omitempty"`
	SinceLeader Time `cbor:"2,keyasint,omitempty"`
}

// AppendRequest is AppendEntries (thesis §3.5). Without entries it is a
// heartbeat.
type AppendRequest struct {
	PrevIndex Index   `cbor:"1,keyasint,omitempty"`
	PrevTerm  Term    `cbor:"2,keyasint,omitempty"`
	Entries   []Entry `cbor:"-"` // contiguous from PrevIndex+1
	Commit    Index   `cbor:"4,keyasint,omitempty"`
	// Read is the newest read round (thesis §6.4, step 3). The answer returns it.
	Read uint64 `cbor:"5,keyasint,omitempty"`
	// Clock is the leader's cluster time when it sent the request. No entry has a
	// later time.
	Clock Time `cbor:"6,keyasint,omitempty"`
}

// AppendResponse answers an AppendRequest. It promises that all entries up to
// Match are on the sender's stable storage and agree with the leader's log.
type AppendResponse struct {
	Match Index  `cbor:"1,keyasint,omitempty"`
	Read  uint64 `cbor:"2,keyasint,omitempty"`
	// Rejected says that the log has no entry with PrevTerm at Prev. ConflictTerm
	// is the term of the entry at Prev, or 0 if the log is too short. ConflictIndex
	// is the first index that the leader should try (thesis §3.5, the optimisation
	// for logs that diverge in long runs).
	Rejected      bool  `cbor:"3,keyasint,omitempty"`
	Prev          Index `cbor:"4,keyasint,omitempty"`
	ConflictTerm  Term  `cbor:"5,keyasint,omitempty"`
	ConflictIndex Index `cbor:"6,keyasint,omitempty"`
	// Received is the last entry in memory that agrees with the leader's log, if it
	// is above Match. It is no promise. With it, the leader can continue to send
	// while the disk is slow.
	Received Index `cbor:"7,keyasint,omitempty"`
	// Short says that the sender's disk has no room for more commands.
	Short bool `cbor:"8,keyasint,omitempty"`
	// Diverged says that the sender has another committed entry than the leader, and
	// can take no more entries. Such an answer only carries the sender's notice.
	Diverged bool `cbor:"9,keyasint,omitempty"`
}

// CommitNotice tells a follower that the entries up to Commit are committed. The
// follower has these entries. It sends no answer: if the notice is lost, the
// next AppendRequest has the same commit index.
type CommitNotice struct {
	Commit Index `cbor:"1,keyasint,omitempty"`
}

// SnapshotRequest is InstallSnapshot (§5.1). It has a piece of a snapshot, for a
// member that needs entries which the log no longer has.
type SnapshotRequest struct {
	Index       Index          `cbor:"1,keyasint,omitempty"`
	Term        Term           `cbor:"2,keyasint,omitempty"`
	Time        Time           `cbor:"9,keyasint,omitempty"` // of entry Index
	Config      *Configuration `cbor:"3,keyasint,omitempty"`
	ConfigIndex Index          `cbor:"4,keyasint,omitempty"`
	Size        uint64         `cbor:"5,keyasint,omitempty"` // of the whole data
	Sum         uint32         `cbor:"6,keyasint,omitempty"` // CRC-32C of the whole data
	Offset      uint64         `cbor:"7,keyasint,omitempty"`
	Data        []byte         `cbor:"8,keyasint,omitempty"`
}

// SnapshotResponse answers a SnapshotRequest while the snapshot at Index is
// incomplete. Offset is the offset of the next piece. A complete snapshot is
// answered by an AppendResponse once it is durable.
type SnapshotResponse struct {
	Index  Index  `cbor:"1,keyasint,omitempty"`
	Offset uint64 `cbor:"2,keyasint,omitempty"`
}

// Forward sends proposals to the leader of Message.Term. It may be repeated:
// within its term, the leader takes each pair of Boot and Seq from a sender at
// most once.
type Forward struct {
	Boot      uint64              `cbor:"1,keyasint,omitempty"` // boot number of the sender, which only increases
	Proposals []ForwardedProposal `cbor:"2,keyasint,omitempty"`
}

// ForwardedProposal is one proposal of a Forward: a command, or a membership
// change. Seq counts the sender's proposals since its boot, from 1.
type ForwardedProposal struct {
	Seq    uint64     `cbor:"1,keyasint,omitempty"`
	ID     ProposalID `cbor:"2,keyasint,omitempty"`
	Data   []byte     `cbor:"3,keyasint,omitempty"`
	Change *Change    `cbor:"4,keyasint,omitempty"` // nil for a command
}

// TransferRequest asks the leader of Message.Term to hand over to a voter. With
// "" the leader chooses one.
type TransferRequest struct {
	Successor NodeID `cbor:"1,keyasint,omitempty"`
}

// Removed tells a device that it is not a member in the sender's log, which is
// committed up to the entry with this Index and Term.
type Removed struct {
	Index Index `cbor:"1,keyasint,omitempty"`
	Term  Term  `cbor:"2,keyasint,omitempty"`
}

// ForwardRefused says that the leader of Message.Term refused a proposal. The
// proposal is not in the log, and will not be in this term.
type ForwardRefused struct {
	Boot   uint64        `cbor:"1,keyasint,omitempty"`
	Seq    uint64        `cbor:"2,keyasint,omitempty"`
	Reason RefusalReason `cbor:"3,keyasint,omitempty"`
}

// RefusalReason is the reason for which a leader refused a proposal. The numbers
// are sent: never reuse one.
type RefusalReason uint8

// The reasons for a refusal.
const (
	RefusedBusy    RefusalReason = 1 // too much is in flight
	RefusedLogFull RefusalReason = 2 // the log is at its limit

	RefusedChangePending RefusalReason = 3 // an earlier membership change is not finished
	RefusedBadChange     RefusalReason = 4 // the change does not fit the configuration
	RefusedTooLarge      RefusalReason = 5 // the command is larger than the leader's limit
	RefusedBehind        RefusalReason = 6 // the learner to promote lacks too much of the log

	RefusedDiskFull RefusalReason = 7 // the disk of the leader, or of a majority, is full

	RefusedNoQuorum RefusalReason = 8 // after the change, the leader would hear no majority of the voters
)

// ReadRequest asks the leader of Message.Term for a read index (thesis §6.4).
type ReadRequest struct {
	Seq uint64 `cbor:"1,keyasint,omitempty"`
	// Plain says that no lease depends on the answer. A leader may ignore it.
	Plain bool `cbor:"2,keyasint,omitempty"`
}

// ReadResponse answers a ReadRequest. The reads up to number Seq can be served
// after the App has applied Index.
type ReadResponse struct {
	Seq   uint64 `cbor:"1,keyasint,omitempty"`
	Index Index  `cbor:"2,keyasint,omitempty"`
}

// Join asks to be admitted to the cluster as a learner. From a member, it
// announces the sender's current address. The driver handles it, not the core.
type Join struct {
	Name string `cbor:"1,keyasint,omitempty"`
	// Member says that the sender is a member in its last known configuration. A
	// sender that was removed since is told so, and is not admitted again.
	Member bool `cbor:"2,keyasint,omitempty"`
	// Replaces, if not "", is the sender's ID before it lost its storage. The
	// sender asks to take the place of that member.
	Replaces NodeID `cbor:"3,keyasint,omitempty"`
	// Run is the current run of the sender, and Version the version of its program.
	Run
	Version string `cbor:"7,keyasint,omitempty"`
	// Expect, if not 0, says that the sender is blank. It founds a cluster together
	// with other devices, and Expect is the total number.
	Expect int `cbor:"4,keyasint,omitempty"`
	// Level is the highest level of commands that the sender's state machine can apply. 0 stands for 1.
	Level int `cbor:"9,keyasint,omitempty"`
	// AppVersion is the newest version of the sender's own state machine, 0 if it has none.
	AppVersion int `cbor:"10,keyasint,omitempty"`
}

// MaxReasonLen limits JoinAnswer.Reason, in bytes.
const MaxReasonLen = 200

// JoinAnswer answers a Join.
type JoinAnswer struct {
	Leader NodeID `cbor:"1,keyasint,omitempty"` // the leader, "" if unknown
	Reason string `cbor:"2,keyasint,omitempty"` // why the device is not admitted yet, for people; at most MaxReasonLen bytes
	// Run and Version belong to the sender of the answer.
	Run
	Version string `cbor:"7,keyasint,omitempty"`
	// Known is a different run of the asking device with the same boot number or a
	// higher one. It shows that the device runs on a copy of its database, or on an
	// old database. Otherwise it is zero.
	Known Run `cbor:"3,keyasint,omitempty"`
	// Name and LeaderName are the names of the sender and of Leader, for a device that knows no members.
	Name       string `cbor:"8,keyasint,omitempty"`
	LeaderName string `cbor:"9,keyasint,omitempty"`
}

// Run identifies one run of a device: the boot number, and a random number that
// distinguishes the device from a copy of its database. The zero Run is unknown.
type Run struct {
	Boot    uint64 `cbor:"5,keyasint,omitempty"`
	Session uint64 `cbor:"6,keyasint,omitempty"`
}

// Leaving says that the sender stops on purpose, and will probably return soon.
// The driver handles it.
type Leaving struct{}

// MaxVersionLen limits the version in Join and JoinAnswer, in bytes.
const MaxVersionLen = 32

func (PreVoteRequest) body()   {}
func (PreVoteResponse) body()  {}
func (VoteRequest) body()      {}
func (VoteResponse) body()     {}
func (TimeoutNow) body()       {}
func (TransferRequest) body()  {}
func (Removed) body()          {}
func (AppendRequest) body()    {}
func (AppendResponse) body()   {}
func (CommitNotice) body()     {}
func (SnapshotRequest) body()  {}
func (SnapshotResponse) body() {}
func (Forward) body()          {}
func (ForwardRefused) body()   {}
func (ReadRequest) body()      {}
func (ReadResponse) body()     {}
func (Join) body()             {}
func (JoinAnswer) body()       {}
func (Leaving) body()          {}
