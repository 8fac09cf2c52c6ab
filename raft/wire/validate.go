package wire

import (
	"cmp"
	"fmt"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/raft"
)

// checkMessage checks the values in a message that the types do not restrict. It
// runs before encoding and after decoding.
func checkMessage(m raft.Message) error {
	if !m.From.Valid() {
		return fmt.Errorf("%w: the sender %q is not an ID", ErrMalformed, clip(m.From))
	}
	if _, joins := m.Body.(raft.Join); !joins || m.To != "" {
		if !m.To.Valid() {
			return fmt.Errorf("%w: the addressee %q is not an ID", ErrMalformed, clip(m.To))
		}
	}
	if err := checkText("the notice", m.Notice, raft.MaxNoticeLen); err != nil {
		return err
	}
	switch b := m.Body.(type) {
	case raft.AppendRequest:
		return checkAppendRequest(m.Term, b)
	case raft.Forward:
		return checkForward(b)
	case raft.ForwardRefused:
		if !b.Reason.Valid() {
			return fmt.Errorf("%w: reason %d of a refusal is unknown", ErrMalformed, b.Reason)
		}
	case raft.Join:
		return cmp.Or(checkIDOrNone("member to replace", b.Replaces),
			checkText("the version", b.Version, raft.MaxVersionLen), checkText("the name", b.Name, raft.MaxNameLen))
	case raft.SnapshotRequest:
		return checkSnapshot(b)
	case raft.TransferRequest:
		return checkIDOrNone("successor", b.Successor)
	case raft.JoinAnswer:
		return cmp.Or(checkIDOrNone("leader", b.Leader),
			checkText("the name", b.Name, raft.MaxNameLen), checkText("the leader's name", b.LeaderName, raft.MaxNameLen),
			checkText("the version", b.Version, raft.MaxVersionLen), checkText("the reason", b.Reason, raft.MaxReasonLen))
	}
	return checkFounding(m.Body)
}

// checkAppendRequest checks that the entries directly follow PrevIndex, that
// terms and times never decrease along the log, and that they do not exceed
// those of the sender (thesis §3.5, log matching).
func checkAppendRequest(term raft.Term, b raft.AppendRequest) error {
	if len(b.Entries) > MaxItems {
		return fmt.Errorf("%w: %d entries, the limit is %d", ErrMalformed, len(b.Entries), MaxItems)
	}
	prev := raft.Entry{Index: b.PrevIndex, Term: b.PrevTerm}
	for _, e := range b.Entries {
		if err := checkEntry(e); err != nil {
			return err
		}
		if !e.Follows(prev) || e.Time > b.Clock {
			return fmt.Errorf("%w: entry %d (term %d, time %d) after entry %d (term %d, time %d), by a clock of %d",
				ErrMalformed, e.Index, e.Term, e.Time, prev.Index, prev.Term, prev.Time, b.Clock)
		}
		prev = e
	}
	if prev.Term > term {
		return fmt.Errorf("%w: entries of term %d from a sender in term %d", ErrMalformed, prev.Term, term)
	}
	return nil
}

func checkForward(b raft.Forward) error {
	if len(b.Proposals) > MaxItems {
		return fmt.Errorf("%w: %d proposals, the limit is %d", ErrMalformed, len(b.Proposals), MaxItems)
	}
	for _, p := range b.Proposals {
		if len(p.Data) > MaxData {
			return fmt.Errorf("%w: proposal %d has %d bytes, the limit is %d", ErrTooLarge, p.Seq, len(p.Data), MaxData)
		}
		if p.Change != nil && !p.Change.Valid() {
			return fmt.Errorf("%w: proposal %d is the impossible change %d of member %q", ErrMalformed, p.Seq, p.Change.Kind, clip(p.Change.ID))
		}
	}
	return nil
}

func checkSnapshot(b raft.SnapshotRequest) error {
	switch {
	case b.Index == 0 || b.Term == 0 || b.ConfigIndex > b.Index || b.Config == nil:
		return fmt.Errorf("%w: no snapshot ends at index %d, term %d", ErrMalformed, b.Index, b.Term)
	case b.Offset > b.Size || uint64(len(b.Data)) > b.Size-b.Offset:
		return fmt.Errorf("%w: %d bytes at %d of a snapshot of %d", ErrMalformed, len(b.Data), b.Offset, b.Size)
	case len(b.Data) > MaxData:
		return fmt.Errorf("%w: a piece of %d bytes, the limit is %d", ErrTooLarge, len(b.Data), MaxData)
	}
	return checkConfiguration(*b.Config)
}

// checkEntry checks that the content of an entry fits its kind.
func checkEntry(e raft.Entry) error {
	if e.Index == 0 {
		return fmt.Errorf("%w: an entry with index 0", ErrMalformed)
	}
	if len(e.Data) > MaxData {
		return fmt.Errorf("%w: entry %d has %d bytes, the limit is %d", ErrTooLarge, e.Index, len(e.Data), MaxData)
	}
	var fits bool
	switch e.Kind {
	case raft.EntryNoOp:
		fits = len(e.Data) == 0 && e.Config == nil
	case raft.EntryCommand:
		fits = e.Config == nil
	case raft.EntryConfig:
		fits = len(e.Data) == 0 && e.Config != nil
	default:
		return fmt.Errorf("%w: entry %d is of the unknown kind %d", ErrMalformed, e.Index, e.Kind)
	}
	if !fits {
		return fmt.Errorf("%w: the content of entry %d does not fit its kind %d", ErrMalformed, e.Index, e.Kind)
	}
	if e.Config != nil {
		return checkConfiguration(*e.Config)
	}
	return nil
}

// checkConfiguration checks that the members are valid, sorted, unique and not
// too many.
func checkConfiguration(c raft.Configuration) error {
	if len(c.Members) > raft.MaxMembers {
		return fmt.Errorf("%w: %d members, the limit is %d", ErrMalformed, len(c.Members), raft.MaxMembers)
	}
	for i, m := range c.Members {
		if !m.ID.Valid() {
			return fmt.Errorf("%w: the member %q is not an ID", ErrMalformed, clip(m.ID))
		}
		if i > 0 && m.ID <= c.Members[i-1].ID {
			return fmt.Errorf("%w: member %s follows on %s", ErrMalformed, m.ID, c.Members[i-1].ID)
		}
		if m.Role < raft.Learner || m.Role > raft.Voter {
			return fmt.Errorf("%w: member %s has the unknown role %d", ErrMalformed, m.ID, m.Role)
		}
		if err := checkText("the name of a member", m.Name, raft.MaxNameLen); err != nil {
			return err
		}
	}
	return nil
}

func checkIDOrNone(what string, id raft.NodeID) error {
	if id != "" && !id.Valid() {
		return fmt.Errorf("%w: the %s %q is not an ID", ErrMalformed, what, clip(id))
	}
	return nil
}

func checkText(what, s string, limit int) error {
	if len(s) > limit {
		return fmt.Errorf("%w: %s has %d bytes, the limit is %d", ErrTooLarge, what, len(s), limit)
	}
	if !utf8.ValidString(s) {
		return fmt.Errorf("%w: %s is not UTF-8", ErrMalformed, what)
	}
	return nil
}

// clip shortens an invalid ID for an error text.
func clip(id raft.NodeID) raft.NodeID {
	if len(id) > 2*raft.NodeIDLen {
		return id[:2*raft.NodeIDLen]
	}
	return id
}
