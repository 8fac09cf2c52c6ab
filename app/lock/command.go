package lock

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// format is the first byte of every command of this package. Commands of the inner App must begin
// with another byte.
const format = 3

// Limits of the format: the same on every device.
const (
	MaxNameBytes    = 64
	MaxAddressBytes = 64
	MaxLocks        = 256 // held or reserved
	// MaxRelease is the maximum number of locks in one release command. It fits the smallest
	// limit on commands that can be configured.
	MaxRelease = 6
	// MinTTL and MaxTTL are in milliseconds.
	MinTTL = raft.Time(1000)
	MaxTTL = raft.Time(15 * 60 * 1000)
	// MinLease is the shortest Lock.Lease.
	MinLease = MinTTL
)

// ErrBadCommand: the caller's input breaks the format.
var ErrBadCommand = errors.New("this is not possible with a lock")

// names matches names that are also valid in file names, units and environment variables.
var names = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)

// CheckName returns an error that wraps ErrBadCommand if name is not a valid name of a lock.
func CheckName(name string) error {
	if len(name) > MaxNameBytes || !names.MatchString(name) {
		return fmt.Errorf("%w: the name %.80q must have 1 to %d letters, digits, or one of _ . @ -, and not begin with . @ or -", ErrBadCommand, name, MaxNameBytes)
	}
	return nil
}

// kind is the kind of a command. The numbers are stored.
type kind uint8

const (
	kindAcquire kind = 1
	kindRelease kind = 2
	// kindMove is the positive answer to kindAsk: the owner has to hand the lock over to the device. If
	// the device is the owner, the command reserves the lock for a restart of its program.
	kindMove kind = 3
	// kindAsk is the question to a device whether a program waits there for the lock. If the device is
	// the owner, the command withdraws the last question.
	kindAsk kind = 4

	// The kinds of LevelServices.
	kindSet   kind = 5
	kindPin   kind = 6
	kindUnpin kind = 7 // Token is the pin
	kindEvict kind = 8 // frees a pinned lock; Token is the pin
	kindData  kind = 9

	kindLevel kind = 10 // raises the level of the cluster to LevelObjects or above
)

// Held identifies a lock and one period of ownership.
type Held struct {
	Name  string     `cbor:"1,keyasint"`
	Token raft.Index `cbor:"2,keyasint"`
}

// record is a stored command.
type record struct {
	Kind    kind        `cbor:"1,keyasint"`
	Name    string      `cbor:"2,keyasint,omitempty"`
	Device  raft.NodeID `cbor:"3,keyasint,omitempty"` // new owner or successor
	TTL     raft.Time   `cbor:"4,keyasint,omitempty"`
	Address string      `cbor:"5,keyasint,omitempty"`
	Token   raft.Index  `cbor:"6,keyasint,omitempty"` // kindAsk, kindMove
	Release []Held      `cbor:"7,keyasint,omitempty"`
	Term    raft.Term   `cbor:"8,keyasint,omitempty"`  // of the leader that releases
	Boot    uint64      `cbor:"9,keyasint,omitempty"`  // kindAcquire
	Agent   uint64      `cbor:"10,keyasint,omitempty"` // kindAcquire
	Setting *Setting    `cbor:"11,keyasint,omitempty"` // kindSet
	Data    *Data       `cbor:"12,keyasint,omitempty"` // kindData
	DataID  string      `cbor:"13,keyasint,omitempty"` // kindAcquire, of a lock with Data
	Level   int         `cbor:"14,keyasint,omitempty"` // kindLevel
	Lease   raft.Time   `cbor:"15,keyasint,omitempty"` // kindAcquire
}

// Start identifies the present run of a device. Both numbers change with each start.
type Start struct {
	Boot  uint64 // of the operating system
	Agent uint64 // of the agent
}

// Acquire encodes the command with which a device takes a free lock. address is the floating
// address that moves with the lock, or "". It is only displayed.
func Acquire(name string, device raft.NodeID, ttl raft.Time, address string, start Start) ([]byte, error) {
	return encode(record{Kind: kindAcquire, Name: name, Device: device, TTL: ttl, Address: address, Boot: start.Boot, Agent: start.Agent})
}

// AcquireWithLease is Acquire with a Lock.Lease.
func AcquireWithLease(name string, device raft.NodeID, ttl, lease raft.Time, start Start) ([]byte, error) {
	return encode(record{Kind: kindAcquire, Name: name, Device: device, TTL: ttl, Lease: lease, Boot: start.Boot, Agent: start.Agent})
}

// Release encodes the command that frees locks if their tokens match. term is 0 if the owner
// releases them, and the leader's term if the leader revokes them.
func Release(term raft.Term, locks ...Held) ([]byte, error) {
	return encode(record{Kind: kindRelease, Release: locks, Term: term})
}

func encode(r record) ([]byte, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	b, err := wire.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode a command for a lock: %w", err)
	}
	return append([]byte{format}, b...), nil
}

// isCommand reports whether data is a command of this package.
func isCommand(data []byte) bool { return len(data) > 0 && data[0] == format }

func decode(data []byte) (r record, ok bool) {
	if !isCommand(data) || wire.Unmarshal(data[1:], &r) != nil {
		return record{}, false
	}
	return r, r.check() == nil
}

// check validates a record before encoding and after decoding.
func (r *record) check() error {
	if r.Kind == kindSet {
		return r.Setting.check()
	}
	if r.Kind == kindLevel {
		if r.Level < LevelObjects { // a level above KnownLevel is valid, and stops the device: see State.Failure
			return fmt.Errorf("%w: there is no level %d", ErrBadCommand, r.Level)
		}
		return nil
	}
	if r.Kind == kindRelease {
		if len(r.Release) == 0 || len(r.Release) > MaxRelease {
			return fmt.Errorf("%w: a release of %d locks", ErrBadCommand, len(r.Release))
		}
		return nil
	}
	if err := CheckNameOrSession(r.Name); err != nil {
		return err
	}
	switch {
	case IsSession(r.Name) && (r.Kind != kindAcquire || r.Address != "" || r.DataID != "" || r.Lease != 0):
		return fmt.Errorf("%w: a session has no address, data or short lease, and stays on its device", ErrBadCommand)
	case !r.Device.Valid():
		return fmt.Errorf("%w: %.40q is not the ID of a device", ErrBadCommand, r.Device)
	case r.Kind == kindAcquire && (r.TTL < MinTTL || r.TTL > MaxTTL):
		return fmt.Errorf("%w: a TTL must be 1 s to 15 min, not %d ms", ErrBadCommand, r.TTL)
	case r.Lease != 0 && (r.Lease < MinLease || r.Lease >= r.TTL):
		return fmt.Errorf("%w: a lease must be at least 1 s, and shorter than the TTL, not %d ms", ErrBadCommand, r.Lease)
	case len(r.Address) > MaxAddressBytes:
		return fmt.Errorf("%w: the address has %d bytes", ErrBadCommand, len(r.Address))
	case r.Kind == kindData:
		return r.Data.check()
	case r.Kind < kindAcquire || r.Kind > kindEvict:
		return fmt.Errorf("%w: unknown kind of command %d", ErrBadCommand, r.Kind)
	}
	return nil
}

// Describe describes a stored command for people. It reports false for a command of another
// package.
func Describe(data []byte) (op, name, text string, ok bool) {
	r, ok := decode(data)
	if !ok {
		return "", "", "", false
	}
	switch r.Kind {
	case kindAcquire:
		return "acquire", r.Name, fmt.Sprintf("for device %s, TTL %d ms", r.Device, r.TTL), true
	case kindAsk:
		return "ask", r.Name, fmt.Sprintf("device %s to take it", r.Device), true
	case kindSet:
		return "set", r.Setting.Key, string(r.Setting.Value), true
	case kindLevel:
		return "level", "", fmt.Sprintf("members need level %d", r.Level), true
	case kindData:
		return "data", r.Name, fmt.Sprintf("is current on %v", r.Data.Current), true
	case kindPin:
		return "pin", r.Name, fmt.Sprintf("to device %s", r.Device), true
	case kindUnpin:
		return "unpin", r.Name, "", true
	case kindEvict:
		return "unpin", r.Name, "by force", true
	case kindMove:
		return "move", r.Name, fmt.Sprintf("to device %s", r.Device), true
	}
	var parts []string
	for _, l := range r.Release {
		parts = append(parts, fmt.Sprintf("%s (token %d)", l.Name, l.Token))
	}
	if r.Term != 0 {
		parts = append(parts, fmt.Sprintf("by the leader of term %d", r.Term))
	}
	return "release", "", strings.Join(parts, ", "), true
}
