package server

import (
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

// ErrCopied: another device runs, or ran later, with a copy of this device's
// storage. Two devices must not use one ID: they would vote twice, and each
// would acknowledge entries that only the other one has stored.
var ErrCopied = errors.New("another device runs under this one's ID, with a copy of its data directory, or a newer one")

// CopiedError is ErrCopied with the boot number that another device knows.
type CopiedError struct{ Boot uint64 }

func (CopiedError) Error() string { return ErrCopied.Error() }

// Unwrap returns ErrCopied.
func (CopiedError) Unwrap() error { return ErrCopied }

// hello is the state of the exchange about runs of devices.
type hello struct {
	// copyCheck is the number of ticks for which this device takes no part, because
	// it may run on a copy of the storage of a running device. confirmedBy has the
	// members that know no other run of this device.
	copyCheck   int
	confirmedBy map[raft.NodeID]bool
}

// beginCopyCheck makes a member that has just started take no part for now. The
// check ends when enough members know no other run of this device, or after
// an election timeout. If fewer members are up, the cluster has no majority, and
// waits for an election anyway.
func (s *Server) beginCopyCheck() {
	s.hello.confirmedBy = map[raft.NodeID]bool{}
	if s.isMember(s.cfg.Core.ID) && len(s.core.Config().Members) > 1 && s.cfg.Session != 0 {
		s.hello.copyCheck = s.cfg.Core.ElectionTicks
	}
}

func (s *Server) run() raft.Run {
	if s.cfg.Session == 0 {
		return raft.Run{}
	}
	return raft.Run{Boot: s.cfg.Core.Boot, Session: s.cfg.Session}
}

// recordRun stores the run of a device. If the known run and the new run cannot both
// belong to one device, recordRun returns the known run. That is the case if they
// differ and the new one has the same boot number or a lower one.
func (s *Server) recordRun(id raft.NodeID, run raft.Run, version string) raft.Run {
	if run == (raft.Run{}) {
		return raft.Run{}
	}
	p := s.peer(id)
	if p.Run != (raft.Run{}) && run != p.Run && run.Boot <= p.Run.Boot {
		// A volatile device repeats its boot number after each reboot, and the copy of a new device needs no person.
		if !p.volatile && s.isMember(id) {
			p.copied = time.Now()
		}
		return p.Run
	}
	if restarted := p.Run != (raft.Run{}) && run != p.Run; restarted && s.pace().Slow() {
		s.core.SuspectLeader(id) // if it was the leader, nobody need wait for its next heartbeat
	}
	p.Run, p.Version = run, version
	return raft.Run{}
}

// receiveJoinAnswer handles the answer of a member to a device that asked to
// join or has just started.
func (s *Server) receiveJoinAnswer(m raft.Message, b raft.JoinAnswer) {
	cluster := s.core.State().Cluster
	if !cluster.IsZero() && !m.Cluster.IsZero() && m.Cluster != cluster {
		s.foreign(m)
		return
	}
	if s.knownElsewhere(m.From, b.Known) || m.Cluster.IsZero() {
		return
	}
	s.join.answered(m.From, b)
	s.followReferral(m.From, b)
	s.core.HearCluster()
	if cluster.IsZero() {
		return
	}
	s.recordRun(m.From, b.Run, b.Version)
	if !s.isMember(m.From) {
		return
	}
	if b.Leader != "" {
		s.outsiders.leader = b.Leader
	}
	s.hello.confirmedBy[m.From] = true
	if len(s.hello.confirmedBy) >= max(s.core.Config().Quorum()-1, 1) {
		s.hello.copyCheck = 0
	}
}

// knownElsewhere stops this device if another device knows a different run of it
// with the same boot number or a higher one.
func (s *Server) knownElsewhere(by raft.NodeID, known raft.Run) bool {
	own := s.run()
	if own == (raft.Run{}) || known == (raft.Run{}) || known == own || known.Boot < own.Boot || s.cfg.MadeRun != nil && !s.cfg.MadeRun(known) {
		return false
	}
	s.failed = fmt.Errorf("%s (boot %d) is known to %s: %w", s.cfg.Core.ID, known.Boot, by, CopiedError{Boot: known.Boot})
	return true
}

// sayHello introduces this device to another device. With "" it sends to all
// reachable devices.
func (s *Server) sayHello(to raft.NodeID) {
	// Only members get entries, so a device with a configuration is a member, or
	// was one.
	member := len(s.core.Config().Members) > 0
	expect := 0
	if s.core.Founds() {
		expect = s.cfg.Core.Founding.Expect
	}
	s.say(to, raft.Join{
		Name: clip(s.cfg.Name, raft.MaxNameLen), Member: member, Replaces: s.replaces(), Expect: expect,
		Run: s.run(), Version: s.version(), Level: s.cfg.Level, AppVersion: s.cfg.AppVersion,
	})
}

// say sends a message of the server, not of the core.
func (s *Server) say(to raft.NodeID, body raft.Body) {
	s.parts.Comms.Send(raft.Message{
		Cluster: s.core.State().Cluster, From: s.cfg.Core.ID, To: to, Body: body, Volatile: s.cfg.Volatile,
	})
}

func (s *Server) version() string { return clip(s.cfg.Version, raft.MaxVersionLen) }
