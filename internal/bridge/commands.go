package bridge

import (
	"context"
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// position tells the next bridge where the commands go on. It lies at the broker, because the cluster
// would pay for it with a second commit for each command.
type position struct {
	Cluster  string `json:"cluster"`            // the ID
	Next     uint64 `json:"next,omitempty"`     // the first index that may have an unpublished command; 0: the next new one
	Previous uint64 `json:"previous,omitempty"` // as in api.BridgeCommand

	guessed bool // no bridge has told this one where it stopped
}

// after returns where to go on with the position that the broker has.
func (own position) after(found *position) position {
	if found != nil && found.Next != 0 && (own.guessed || found.Next > own.Next) {
		return *found
	}
	own.guessed = false
	return own
}

// afterError returns where to go on when a watch has ended.
func (own position) afterError(err error) position {
	switch answer, _ := errors.AsType[*client.Error](err); client.Code(err) {
	case api.CodeCompacted:
		if answer.ResumeFrom > own.Next {
			return position{Cluster: own.Cluster, Next: answer.ResumeFrom}
		}
	case api.CodeUnknownPosition:
		return position{Cluster: own.Cluster}
	}
	return own
}

func (s *session) position() position {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term.commands
}

func (s *session) setPosition(at position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.term.commands = at
}

func (s *session) adoptPosition() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.term.commands = s.term.commands.after(s.found)
}

func (s *session) publishPosition(ctx context.Context) error {
	at := position{Cluster: s.term.cluster}
	if s.cfg.Propose {
		at = s.position()
	}
	return s.broker.Publish(ctx, mqttcomms.Message{Topic: s.topics.position(), Payload: toJSON(at), Retain: true, Expiry: liveExpiry})
}

// publishCommands publishes the committed commands in order, until the broker fails or ctx ends.
func (s *session) publishCommands(ctx context.Context) error {
	for {
		at := s.position()
		var err error
		var batch uint64 // the last index that has several commands
		watchErr := s.agent.Watch(ctx, client.WatchOptions{From: at.Next, Commands: true, Progress: true}, func(e api.Event) error {
			if e.More && e.Kind == string(kv.EventCommand) {
				batch = e.Index
			}
			err = s.publishCommand(ctx, e, e.Index == batch)
			return err
		})
		if err != nil {
			return err
		}
		if client.Code(watchErr) == api.CodeCompacted {
			s.leaveOut(s.position().Next, errOutrun)
		}
		s.setPosition(s.position().afterError(watchErr))
		if s.position() != at {
			continue
		}
		if !clock.Sleep(ctx, roundPause) {
			return ctx.Err()
		}
	}
}

// errBatch is why a batch is left out. Clients ignore an index that they know, so they would lose all commands but the
// first without noticing.
var errBatch = errors.New("it is a batch, which a device without bridge.propose has accepted; set that on all devices")

var errOutrun = errors.New("it or a later one is no longer kept, because the broker was away or too slow")

// leaveOut makes a finding of a command that MQTT clients do not get.
func (s *session) leaveOut(index uint64, why error) {
	s.tally.addUnpublished()
	s.losses.addCommand(index, why, time.Now())
	s.cfg.Log.Warn("the bridge leaves out a command", "index", index, "error", why)
}

// publishCommand moves the position past an event, and publishes the event if it is a command.
func (s *session) publishCommand(ctx context.Context, e api.Event, inBatch bool) error {
	if e.Kind == api.KindNoLeader || e.More {
		return nil // a command is the last event of its index
	}
	at := s.position()
	at.Next = e.Index + 1
	if e.Kind != string(kv.EventCommand) {
		s.setPosition(at)
		return nil
	}
	command := api.BridgeCommand{Index: e.Index, Previous: at.Previous, Bytes: e.Bytes}
	err := errBatch
	if !inBatch {
		err = s.broker.Publish(ctx, mqttcomms.Message{Topic: s.topics.of(levelCommands), Payload: toJSON(command)})
	}
	if inBatch || errors.Is(err, mqttcomms.ErrTooLarge) {
		s.leaveOut(e.Index, err)
	} else if err != nil {
		return err
	}
	at.Previous = e.Index
	s.setPosition(at)
	s.advanced.Wake()
	return nil
}
