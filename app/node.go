package app

import (
	"context"
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// Errors of a Node. The Node wraps them with the reason and the next step.
var (
	// ErrBadKey means that a text is not an invitation.
	ErrBadKey = errors.New("this is not an invitation")
	// ErrKeysInUse means that the keys cannot be changed now or on this device.
	ErrKeysInUse = errors.New("the invitation of this device stays as it is")
	// ErrRefused means that a request was harmful or impossible.
	ErrRefused = errors.New("nothing was changed")
)

// Node is the agent as the socket uses it. All methods may be called at any time from any
// goroutine. An error is one of package raft or of this package, wrapped with the name of the
// operation, or the error of the caller's context.
type Node interface {
	// Propose commits a command of package envelope and returns its result. After ErrOutcomeUnknown
	// the command may still take effect. After any other error the command has no effect.
	Propose(ctx context.Context, command []byte) (envelope.Result, error)
	// Barrier returns when the state of this device has every write that was acknowledged on any
	// device before the call (thesis §6.4, ReadIndex).
	Barrier(ctx context.Context) error
	// Status describes the device and its cluster. It also answers without a key, a cluster or a
	// leader.
	Status(ctx context.Context) (api.Status, error)
	// ClusterTime is this device's estimate of cluster time.
	ClusterTime() raft.Time
	// LeaderContact returns the time since the last message of a leader, and 0 on the leader. ok is
	// false if no message has arrived since the start. Every stale read calls LeaderContact, so it
	// must not block.
	LeaderContact() (ago time.Duration, ok bool)
	// Backup returns the whole replicated state at one index, and a header with that index. The
	// caller must not change the data.
	Backup(ctx context.Context) (backup.Header, []byte, error)

	// Init founds a new cluster on this device.
	Init(ctx context.Context) (api.Setup, error)
	// Join stores the key, and the device joins the cluster of that key.
	Join(ctx context.Context, r api.JoinRequest) (api.Setup, error)
	// Invite returns the invitation and admits new devices for exactly the given time. Or it
	// replaces the invitation of a device that finds no leader.
	Invite(ctx context.Context, r api.InvitationRequest) (api.Invitation, error)
	// ChangeMember adds, promotes, demotes or removes a member.
	ChangeMember(ctx context.Context, change raft.Change) error
	// ShutOut removes a stolen device. All reachable members exclude the device at once. Then the
	// leader removes it from the configuration.
	ShutOut(ctx context.Context, id raft.NodeID) error
	// Transfer hands leadership to a voter, and returns the new leader once it is known. The leader
	// chooses the voter if to is "".
	Transfer(ctx context.Context, to raft.NodeID) (raft.NodeID, error)
	// Recover starts a new one-device cluster with the data of this device.
	Recover(ctx context.Context, r api.RecoverRequest) (api.Recovered, error)

	// Probe sends UDP packets to each other member and waits for the answers. The result is
	// empty if the agent does not use UDP, and never nil.
	Probe(ctx context.Context) ([]api.Probe, error)
	// ChangePage opens, changes or closes the status page on all devices.
	ChangePage(ctx context.Context, change api.PageChange) (api.Page, error)
}
