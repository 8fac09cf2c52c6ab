package queue

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/stamp"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// format is the first byte of every command of this package. A Command in CBOR follows.
const format = 19

// These limits are part of the format, because all devices must refuse the same commands.
const (
	// MaxQueues limits the queues that have jobs. From lock.LevelBatches on, a small reserve is added.
	MaxQueues      = 256
	MaxAttempts    = 1000
	MaxReasonBytes = 200
	MaxJobsInPut   = 256
	// MaxBatchJobs and MaxBatchBytes bound the jobs that one command puts or takes, and their values. A lone job may
	// be larger.
	MaxBatchJobs  = kv.MaxBatchCommands
	MaxBatchBytes = kv.MaxBatchBytes
	// MaxWait bounds After and Within. It is ten years.
	MaxWait = raft.Time(10 * 365 * 24 * 3600 * 1000)
	// ReservedBytes is the room in the state that queues leave to keys and objects.
	ReservedBytes = 2 << 20
	// maxJobsPerEntry limits the jobs that one entry looks at, so that a long queue does not block the loop of Raft.
	maxJobsPerEntry = 512
)

// ErrBadCommand means that the caller's input breaks the format.
var ErrBadCommand = errors.New("invalid call for a queue")

// Kind is the kind of a Command. The numbers are stored.
type Kind uint8

// Each kind is listed with its main fields. The comments in Command name the further ones.
const (
	Put    Kind = 1 // Value, More, Attempts
	Take   Kind = 2 // Lock, Token, Batch
	Done   Kind = 3 // ID, Receipt; Last for a batch
	Fail   Kind = 4 // ID, Receipt, Reason
	Return Kind = 5 // ID, Receipt
	Retry  Kind = 6 // ID, Last, State
	Drop   Kind = 7 // ID, Last, State

	// The kinds from here on need lock.LevelWorkers.
	// PutMany stores the puts in Jobs in order, up to the first put that is refused.
	PutMany Kind = 8
	Alive   Kind = 9 // Signs
	// Advance has no fields. It changes the jobs whose deadline, pause or scheduled time has passed.
	Advance Kind = 10
	// Expire sets aside a job that its worker must not begin, because its deadline may have passed. It uses ID and
	// Receipt.
	Expire Kind = 11

	// The kinds from here on need lock.LevelSubscriptions, and have no fields.
	Subscribe   Kind = 12
	Unsubscribe Kind = 13
)

var kindNames = [...]string{
	Put: "put", Take: "take", Done: "done", Fail: "fail", Return: "return", Retry: "retry", Drop: "drop",
	PutMany: "put", Alive: "alive", Advance: "advance", Expire: "expire", Subscribe: "subscribe", Unsubscribe: "unsubscribe",
}

// Command is a change of one queue.
type Command struct {
	Kind  Kind   `cbor:"1,keyasint"`
	Queue string `cbor:"2,keyasint"`
	Value []byte `cbor:"3,keyasint,omitempty"`
	// Attempts is the number of failures after which the job of a Put is set aside.
	Attempts uint64     `cbor:"4,keyasint,omitempty"`
	Lock     string     `cbor:"5,keyasint,omitempty"`
	Token    raft.Index `cbor:"6,keyasint,omitempty"`
	ID       uint64     `cbor:"7,keyasint,omitempty"`
	Receipt  raft.Index `cbor:"8,keyasint,omitempty"`
	Reason   string     `cbor:"9,keyasint,omitempty"`
	// Last ends the range of jobs that begins at ID. For a Retry or a Drop, 0 stands for the newest job.
	Last uint64 `cbor:"10,keyasint,omitempty"`
	// State limits a Retry or a Drop to the jobs in that state. The value 0 stands for any state.
	State State `cbor:"11,keyasint,omitempty"`

	// The fields from here on need lock.LevelWorkers. Times are in milliseconds.
	//
	// Ordered makes all later jobs wait until the job of a Put is done or set aside.
	Ordered bool `cbor:"12,keyasint,omitempty"`
	// After delays the job of a Put.
	After raft.Time `cbor:"13,keyasint,omitempty"`
	// Within is the time in which an attempt must begin, counted from the end of After. The value 0 sets no deadline.
	Within raft.Time `cbor:"14,keyasint,omitempty"`
	// Stamp is when the agent received the Put. A Put with Within needs it.
	Stamp *stamp.Stamp `cbor:"15,keyasint,omitempty"`
	// Waited is the time that has surely passed between the Stamp and the proposal. It shortens After.
	Waited raft.Time `cbor:"16,keyasint,omitempty"`
	Jobs   []Command `cbor:"17,keyasint,omitempty"`
	// Heard is the sign of life that comes with a Take. See Sign.Heard.
	Heard raft.Index `cbor:"18,keyasint,omitempty"`
	Signs []Sign     `cbor:"19,keyasint,omitempty"`
	// Unstarted says in a Return that the job has not run.
	Unstarted bool `cbor:"20,keyasint,omitempty"`
	// Lag is the time from the caller's first try of a Put to the Stamp. It shortens Within.
	Lag raft.Time `cbor:"21,keyasint,omitempty"`

	// The fields from here on need lock.LevelBatches.
	//
	// More has the values of further jobs of a Put. All jobs of the Put are stored, or none.
	More [][]byte `cbor:"22,keyasint,omitempty"`
	// Batch is the greatest number of jobs that a Take accepts at once.
	Batch uint64 `cbor:"23,keyasint,omitempty"`
}

// Sign is a sign of life of a worker that has a job, as its agent has seen it.
type Sign struct {
	Token raft.Index `cbor:"1,keyasint"`
	// Heard is the index of an entry after which the worker was alive.
	Heard raft.Index `cbor:"2,keyasint"`
	// Begun is the receipt of an attempt that the worker is known to have received.
	Begun raft.Index `cbor:"3,keyasint,omitempty"`
}

// Essence returns what all repetitions of the command have in common (see envelope.Variant), or nil if the repetitions
// are equal byte for byte. Each repetition of a Put has a new Stamp, and would otherwise be refused as a different
// command under the same idempotency key.
func (c Command) Essence() []byte {
	if c.Kind != PutMany && c.Stamp == nil {
		return nil
	}
	return append(fmt.Appendln(nil, uint8(c.Kind), c.Queue, c.Attempts, c.Ordered, uint64(c.After), uint64(c.Within)), c.content()...)
}

// content returns bytes that tell the values of a Put from those of another.
func (c Command) content() []byte {
	if len(c.More) == 0 {
		return c.Value
	}
	return kv.Batch(c.Values())
}

// Values returns the value of each job of a Put.
func (c Command) Values() [][]byte { return append([][]byte{c.Value}, c.More...) }

// Puts returns the puts of a command: the Put itself, or the Jobs of a PutMany.
func (c Command) Puts() []Command {
	if c.Kind == Put {
		return []Command{c}
	}
	return c.Jobs
}

// CheckName returns an error that wraps ErrBadCommand if name is not a valid name of a queue.
func CheckName(name string) error {
	if lock.CheckName(name) != nil {
		return fmt.Errorf("%w: the name %.80q must have 1 to %d letters, digits, or one of _ . @ -, and not begin with . @ or -", ErrBadCommand, name, lock.MaxNameBytes)
	}
	return nil
}

// Encode returns the stored form.
func (c Command) Encode() ([]byte, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	b, err := wire.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode a command for a queue: %w", err)
	}
	return append([]byte{format}, b...), nil
}

func isCommand(data []byte) bool { return len(data) > 0 && data[0] == format }

// Decode is the reverse of Command.Encode.
func Decode(data []byte) (c Command, ok bool) {
	if !isCommand(data) {
		return Command{}, false
	}
	if err := wire.Unmarshal(data[1:], &c); err != nil {
		return Command{}, false
	}
	return c, c.check() == nil
}

// jobCount counts the jobs of a Put or PutMany.
func (c Command) jobCount() (n int) {
	for _, put := range c.Puts() {
		n += 1 + len(put.More)
	}
	return n
}

// usesBatch reports whether the command puts, takes or finishes a batch.
func (c Command) usesBatch() bool {
	putsBatch := c.jobCount() > len(c.Puts())
	return putsBatch || c.Batch != 0 || c.finishesBatch()
}

func (c Command) finishesBatch() bool { return c.Kind == Done && c.Last != 0 }

func (c Command) endsAttempt() bool {
	return slices.Contains([]Kind{Done, Fail, Return, Expire}, c.Kind)
}

// check validates a command before encoding and after decoding.
func (c Command) check() error {
	switch {
	case c.Kind < Put || c.Kind > Unsubscribe:
		return fmt.Errorf("%w: unknown kind of command %d", ErrBadCommand, c.Kind)
	case c.Kind == Put && (c.Attempts < 1 || c.Attempts > MaxAttempts):
		return fmt.Errorf("%w: a job gets 1 to %d attempts, not %d", ErrBadCommand, MaxAttempts, c.Attempts)
	case c.endsAttempt() && (c.ID == 0 || c.Receipt == 0):
		return fmt.Errorf("%w: give the id and the receipt that came with the job", ErrBadCommand)
	case len(c.Value) > kv.MaxValueBytes || len(c.Reason) > MaxReasonBytes:
		return fmt.Errorf("%w: the value or the reason is too long", ErrBadCommand)
	case max(c.After, c.Within, c.Waited) > MaxWait:
		return fmt.Errorf("%w: the times of a job may be ten years at most", ErrBadCommand)
	case c.Within != 0 && c.Stamp == nil:
		return fmt.Errorf("%w: a job with a deadline needs the time of its put", ErrBadCommand)
	case len(c.Jobs) > MaxJobsInPut:
		return fmt.Errorf("%w: one command puts at most %d jobs", ErrBadCommand, MaxJobsInPut)
	case c.Batch > MaxBatchJobs || c.jobCount() > MaxBatchJobs:
		return fmt.Errorf("%w: a batch has at most %d jobs", ErrBadCommand, MaxBatchJobs)
	case len(c.More) > 0 && kv.BatchBytes(c.Values()) > MaxBatchBytes:
		return fmt.Errorf("%w: the values of a batch have at most %d bytes", ErrBadCommand, MaxBatchBytes)
	}
	for _, put := range c.Jobs {
		if put.Kind != Put || put.Queue != c.Queue {
			return fmt.Errorf("%w: the jobs of one command must be puts into its queue", ErrBadCommand)
		}
		if err := put.check(); err != nil {
			return err
		}
	}
	return CheckName(c.Queue)
}

// Describe describes a stored command for people. It reports false for a command of another package.
func Describe(data []byte) (op, name, text string, ok bool) {
	c, ok := Decode(data)
	switch {
	case !ok:
		return "", "", "", false
	case c.Kind == Put && len(c.More) == 0:
		text = fmt.Sprintf("%.200q", c.Value)
	case c.Kind == Take:
		text = fmt.Sprintf("under the lock %s (token %d)", c.Lock, c.Token)
	case c.Kind == Put, c.Kind == PutMany:
		text = fmt.Sprintf("%d jobs", c.jobCount())
	case c.Kind == Alive:
		text = fmt.Sprintf("%d workers", len(c.Signs))
	case c.Kind == Advance:
		text = "the jobs that are due"
	case c.Kind == Subscribe, c.Kind == Unsubscribe:
		text = "all commands"
	case c.ID == noJob:
		return "queue put", c.Queue, "is refused", true
	case c.State != 0:
		text = "all jobs of one state"
	default:
		text = fmt.Sprintf("job %d", c.ID)
	}
	return "queue " + kindNames[c.Kind], c.Queue, text, true
}

// Outcome tells why a command had no effect. The numbers are stored with idempotency keys.
type Outcome uint8

const (
	OK        Outcome = 0
	Malformed Outcome = 1
	// Full means that the state has no room for the jobs.
	Full Outcome = 2
	// TooMany means that the limit of queues with jobs, or of subscriptions, is reached.
	TooMany Outcome = 3
	// LockLost means that the lock of a Take has ended.
	LockLost Outcome = 4
	// JobLost means that the job has been handed out again, or restored, since the reported attempt.
	JobLost Outcome = 5
	// Mixed means that the queue would have both commands and the jobs of puts.
	Mixed Outcome = 6
	// NotSubscribed means that an Unsubscribe has found no subscription.
	NotSubscribed Outcome = 7
)

// Result is the result of a Command.
type Result struct {
	Outcome Outcome
	// ID is the first job of a Put or Take, or 0 if a Take got no job. For a PutMany it is the first job of the last
	// stored put. After a Retry or a Drop it is 0 if the range is finished. Otherwise a further command has to go on
	// from ID to Last.
	ID   uint64
	Last uint64
	// Count is the number of jobs that a Retry or a Drop has changed, or of puts that a PutMany has stored. For a
	// subscription it is the number of commands in its queue.
	Count uint64
	// Queue is the subscription for which opaque commands were refused, and "" in all other results.
	Queue string
}

func (r Result) encode() []byte {
	b := binary.AppendUvarint([]byte{byte(r.Outcome)}, r.ID)
	b = binary.AppendUvarint(b, r.Last)
	return append(binary.AppendUvarint(b, r.Count), r.Queue...)
}

// ParseResult decodes the result of Apply. Other bytes give the outcome Malformed.
func ParseResult(b []byte) Result {
	in := wire.Reader{Rest: b}
	r := Result{Outcome: Outcome(in.Byte()), ID: in.Number(), Last: in.Number(), Count: in.Number()}
	r.Queue = string(in.Rest)
	if in.Failed || (r.Queue != "" && r.Outcome != Full) {
		return Result{Outcome: Malformed}
	}
	return r
}
