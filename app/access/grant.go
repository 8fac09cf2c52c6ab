package access

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/edgeraft/edgeraft/app/lock"
)

const (
	// MaxGrants limits the grants of a device, so that their sockets together leave room for the main one.
	MaxGrants = 16
	// MaxEntries limits each list of a Grant.
	MaxEntries = 64
)

// Grant has the rights of one program. A Grant with only a name allows nothing.
type Grant struct {
	Name string `json:"name" toml:"-"`
	// Group may enter the folder of the socket. It is a name or a number; "" admits only root and the agent's user.
	Group string `json:"group,omitempty" toml:"group,omitempty"`

	Read    []string `json:"read,omitempty" toml:"read,omitempty"`   // prefixes of keys
	Write   []string `json:"write,omitempty" toml:"write,omitempty"` // prefixes of keys; they do not imply Read
	Locks   []string `json:"lock,omitempty" toml:"lock,omitempty"`
	Objects []string `json:"object,omitempty" toml:"object,omitempty"`
	Queues  []string `json:"queue,omitempty" toml:"queue,omitempty"`     // every call on these queues
	Enqueue []string `json:"enqueue,omitempty" toml:"enqueue,omitempty"` // only new jobs for these queues
	Propose bool     `json:"propose,omitempty" toml:"propose,omitempty"` // send commands, and watch all of them
}

// Right names a list of a Grant. Its text is the flag of `edgeraft access add`.
type Right string

// The rights that apply to a key or a name.
const (
	Read    Right = "read"
	Write   Right = "write"
	Lock    Right = "lock"
	Object  Right = "object"
	Queue   Right = "queue"
	Enqueue Right = "enqueue"
)

// Rights returns each Right, in the order in which people see them.
func Rights() []Right { return []Right{Read, Write, Lock, Object, Queue, Enqueue} }

// OnKeys reports whether the entries of the right are prefixes of keys. All others are whole names.
func (r Right) OnKeys() bool { return r == Read || r == Write }

// Check returns why an entry cannot be granted.
func (r Right) Check(entry string) error {
	if r.OnKeys() {
		return CheckPrefix(entry)
	}
	if lock.CheckName(entry) != nil {
		return fmt.Errorf("the name %.80q must have 1 to %d letters, digits, or one of _ . @ -, and not begin with . @ or -", entry, lock.MaxNameBytes)
	}
	return nil
}

func (g *Grant) entries(r Right) *[]string {
	switch r {
	case Read:
		return &g.Read
	case Write:
		return &g.Write
	case Lock:
		return &g.Locks
	case Object:
		return &g.Objects
	case Queue:
		return &g.Queues
	case Enqueue:
		return &g.Enqueue
	}
	return new([]string)
}

// Allows reports whether the grant has a right on a key or a name.
func (g *Grant) Allows(r Right, subject string) bool {
	if r.OnKeys() {
		return Covers(*g.entries(r), subject)
	}
	return slices.Contains(*g.entries(r), subject) || (r == Enqueue && g.Allows(Queue, subject))
}

// Add adds entries to a right. An empty entry removes all before it.
func (g *Grant) Add(r Right, entries ...string) {
	list := slices.Clone(*g.entries(r))
	for _, entry := range entries {
		if entry == "" {
			list = nil
		} else if !slices.Contains(list, entry) {
			list = append(list, entry)
		}
	}
	*g.entries(r) = list
}

// Flags returns the options of `edgeraft access add` that give these rights. Their order is fixed, so grants
// can be compared by them.
func (g *Grant) Flags() (flags []string) {
	for _, r := range Rights() {
		for _, entry := range slices.Compact(slices.Sorted(slices.Values(*g.entries(r)))) {
			flags = append(flags, "--"+string(r)+"="+entry)
		}
	}
	if g.Propose {
		flags = append(flags, "--propose")
	}
	return flags
}

// plainName matches what needs no quotes in a path, a unit, or a line of tmpfiles.d.
var plainName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

const maxNameBytes = 32

// CheckName returns why a text cannot name a grant or its group.
func CheckName(name string) error {
	if len(name) > maxNameBytes || !plainName.MatchString(name) {
		return fmt.Errorf("the name %.80q must have 1 to 32 letters, digits, or one of _ . -, and not begin with . or -", name)
	}
	return nil
}

// Validate returns the first mistake in the grant.
func (g *Grant) Validate() error {
	if err := CheckName(g.Name); err != nil {
		return err
	}
	if g.Group != "" {
		if err := CheckName(g.Group); err != nil {
			return fmt.Errorf("--group: %w", err)
		}
	}
	for _, r := range Rights() {
		entries := *g.entries(r)
		if len(entries) > MaxEntries {
			return fmt.Errorf("--%s has %d entries, and may have %d", r, len(entries), MaxEntries)
		}
		for _, entry := range entries {
			if err := r.Check(entry); err != nil {
				return fmt.Errorf("--%s: %w", r, err)
			}
		}
	}
	return nil
}
