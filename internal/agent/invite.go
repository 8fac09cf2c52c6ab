package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/trust"
	"github.com/edgeraft/edgeraft/raft"
)

// openAfterFounding is the age of a cluster up to which new devices may join by themselves, unless an
// invitation has set another time.
const openAfterFounding = time.Hour

// removalWait is how long ShutOut waits for the removal from the configuration: about two
// elections. The next leader removes the device in any case.
const removalWait = 5 * time.Second

// openKey is a key that exists while new devices may join. It expires by itself.
const openKey = "edgeraft/open"

// openSetKey says that openKey has replaced the time of openAfterFounding. It expires after that time.
const openSetKey = "edgeraft/open-set"

// mayJoin reports whether a device with the invitation is admitted by itself.
func (a *agent) mayJoin() bool { return a.openFor() > 0 }

// openFor returns for how long new devices may join.
func (a *agent) openFor() time.Duration {
	open, _ := a.store.Lookup(openKey)
	end := open.Deadline
	if _, isSet := a.store.Lookup(openSetKey); !isSet {
		end = max(end, raft.Time(openAfterFounding.Milliseconds()))
	}
	now := a.ClusterTime()
	return time.Duration(max(end, now)-now) * time.Millisecond
}

// setOpen lets new devices join for this time from now on, and no longer. It fails only if devices may
// join for longer than wanted, because a member without a quorum must still hand out the invitation.
func (a *agent) setOpen(ctx context.Context, wanted time.Duration) error {
	puts := []kv.Operation{{Kind: kv.OpPut, Key: openKey, TTL: kv.TTL(wanted.Milliseconds())}}
	if firstHour := openAfterFounding.Milliseconds(); a.ClusterTime() < raft.Time(firstHour) {
		puts = append(puts, kv.Operation{Kind: kv.OpPut, Key: openSetKey, TTL: kv.TTL(firstHour)})
	}
	command, err := kv.Txn(kv.Transaction{Then: puts})
	err = a.changeKey(ctx, command, err)
	if err != nil && a.openFor() > wanted {
		return fmt.Errorf("shorten the time for joining: %w", err)
	}
	if err != nil {
		a.log.Warn("the time for joining was not extended", "error", err)
	}
	return nil
}

// Invite implements app.Node.
func (a *agent) Invite(ctx context.Context, r api.InvitationRequest) (api.Invitation, error) {
	if r.Use != "" {
		return api.Invitation{}, a.useInvitation(ctx, r.Use)
	}
	d := a.current()
	if d == nil {
		return api.Invitation{}, a.errNotUp("invite")
	}
	if r.Replace {
		if err := d.replaceInvitation(ctx); err != nil {
			return api.Invitation{}, fmt.Errorf("replace the invitation: %w", err)
		}
	}
	key, known := d.trust.Invitation()
	if !known {
		return api.Invitation{}, errInvitationLost
	}
	st, err := d.server.Status(ctx)
	if err != nil {
		return api.Invitation{}, err
	}
	if _, isMember := st.Config.Member(d.self); !isMember { // it does not know the cluster's age
		return api.Invitation{Key: key.Text()}, nil
	}
	if r.OpenMS > 0 {
		if err := a.setOpen(ctx, time.Duration(r.OpenMS)*time.Millisecond); err != nil {
			return api.Invitation{}, err
		}
	}
	return api.Invitation{Key: key.Text(), OpenMS: a.openFor().Milliseconds()}, nil
}

var errInvitationLost = fmt.Errorf("this member has lost the invitation, and no other has sent it; "+
	"type sudo edgeraft invite on another member, or make a new one with sudo edgeraft invite --replace; %w", app.ErrRefused)

// replaceInvitation needs a quorum. On a member that is cut off, the old invitation would seem replaced
// while the leader still admits devices with it.
func (d *device) replaceInvitation(ctx context.Context) error {
	if !d.trust.IsMember() {
		return raft.ErrNotFounded
	}
	if err := d.server.PlainBarrier(ctx); err != nil {
		return err
	}
	return d.trust.Rotate(seal.NewKey())
}

// explainReplaced makes trust.ErrReplaced a refusal of the socket.
func explainReplaced(err error) error {
	if errors.Is(err, trust.ErrReplaced) {
		return fmt.Errorf("%w; %w", err, app.ErrRefused)
	}
	return err
}

// useInvitation replaces the invitation of a device that finds no leader.
func (a *agent) useInvitation(ctx context.Context, text string) error {
	a.setup.Lock()
	defer a.setup.Unlock()
	key, err := parseKey(text)
	if err != nil {
		return err
	}
	d := a.current()
	if d == nil {
		return fmt.Errorf("%w: this device has no invitation yet; type: sudo edgeraft join", app.ErrKeysInUse)
	}
	st, err := d.server.Status(ctx)
	if err != nil {
		return err
	}
	if st.Leader != "" {
		return fmt.Errorf("%w: this device has a leader, so its invitation is right; to take it to another cluster type: sudo edgeraft join --as-new --file FILE", app.ErrKeysInUse)
	}
	if !d.trust.IsMember() {
		if err := storeOtherKey(a.cfg, d.trust, key); err != nil {
			return explainReplaced(err)
		}
	}
	if err := d.trust.UseInvitation(key); err != nil {
		return explainReplaced(err)
	}
	if st, err := d.server.Status(ctx); err == nil { // a leader may have appeared meanwhile
		d.noteLeader(st.Config, st.Leader)
	}
	return nil
}

// noteLeader tells the keeper of a leader that is a member, and so needs no invitation.
func (d *device) noteLeader(c *raft.Configuration, leader raft.NodeID) {
	if _, member := c.Member(leader); member {
		d.trust.LeaderFound()
	}
}

// UseInvitationOffline replaces the invitation while no agent runs.
func UseInvitationOffline(ctx context.Context, cfg config.Config, key seal.Key) error {
	keeper := offlineTrust(ctx, cfg)
	if keeper.IsMember() {
		return keeper.UseInvitation(key)
	}
	return storeOtherKey(cfg, keeper, key)
}

// storeOtherKey gives a device the invitation that it will use as a new device.
func storeOtherKey(cfg config.Config, keeper *trust.Keeper, key seal.Key) error {
	if err := keeper.RefuseReplaced(key); err != nil {
		return err
	}
	if err := seal.WriteKeyFile(cfg.KeyFile, key, true); err != nil { // first, because it may be read-only
		return err
	}
	if err := keeper.Disown(); err != nil {
		return err
	}
	return noteJoining(cfg, key)
}

// ShutOut implements app.Node. The device is shut out first, on all members that can
// be reached. Its removal from the configuration needs a majority, which may first have to
// elect another leader.
func (a *agent) ShutOut(ctx context.Context, id raft.NodeID) error {
	d := a.current()
	if d == nil {
		return a.errNotUp("remove a stolen device")
	}
	if id == d.self {
		return fmt.Errorf("remove a stolen device: %s is this device; type the command on another member: %w", id, app.ErrRefused)
	}
	err := d.trust.Block(id)
	if errors.Is(err, trust.ErrTooManyBlocked) {
		return fmt.Errorf("remove a stolen device: %w: %w", err, app.ErrRefused)
	}
	if err != nil {
		a.log.Error("the device is shut out until this one restarts; then another member must tell it again", "error", err)
	}
	a.log.Warn("a device was removed as stolen", "device", id)
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	for {
		err := d.server.ChangeMember(ctx, raft.Change{Kind: raft.Remove, ID: id})
		if st, statusErr := d.server.Status(ctx); statusErr == nil && st.Leader != id {
			// A barrier shows that a majority works, so that the removal is committed.
			if _, member := st.Config.Member(id); err == nil || !member && d.server.Barrier(ctx) == nil {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is shut out by every member that can be reached; it is listed until there is a leader: %w", id, raft.ErrNoLeader)
		case <-time.After(d.cfg.Pace().Brief()):
		}
	}
}
