package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// errReopen ends an agent whose database was changed. Another agent follows in the same process.
var errReopen = errors.New("the agent begins anew")

// awaitReopen ends the agent with errReopen after restartWith.
func (a *agent) awaitReopen(ctx context.Context) error {
	select {
	case <-a.reopen:
		return errReopen
	case <-ctx.Done():
		return nil
	}
}

// restartWith stops the device, closes the database, has change work on the files, and starts
// another agent, also after an error. The socket answers the present request before it closes.
func (a *agent) restartWith(ctx context.Context, change func() error) error {
	defer a.reopen.Wake()
	if err := a.device.stop(ctx); err != nil {
		return fmt.Errorf("the device did not stop in time (is its disk stuck?), so nothing was changed: %w", raft.ErrStopped)
	}
	if err := a.db.Close(); err != nil {
		return err
	}
	return change()
}

// Recover implements app.Node.
func (a *agent) Recover(ctx context.Context, r api.RecoverRequest) (api.Recovered, error) {
	a.setup.Lock()
	defer a.setup.Unlock()
	d := a.current()
	if d == nil {
		return api.Recovered{}, a.errNotUp("recover")
	}
	st, err := d.server.Status(ctx)
	if err != nil {
		return api.Recovered{}, err
	}
	if done, err := checkClusterID(st.Cluster, r.ClusterID); err != nil || done.Already {
		return done, err
	}
	reason := reasonNotToRecover(st, d.votersHeard(st), r.AlthoughBehind, a.cfg.Pace())
	if wait := listenFirst*a.cfg.Timing.Election - time.Since(a.started); reason == "" && wait > 0 {
		reason = fmt.Sprintf("this agent has just started, and may not have heard the others yet; try again in %v", wait.Round(time.Second)+time.Second)
	}
	if reason != "" {
		return api.Recovered{}, fmt.Errorf("recover: %s: %w", reason, app.ErrRefused)
	}
	if r.Check {
		return api.Recovered{}, nil
	}
	_, others := newestLog(st)
	if r.AlthoughBehind {
		others = raft.Holding{}
	}
	var recovered api.Recovered
	err = a.restartWith(ctx, func() error {
		// The recovery goes on if the caller disconnects.
		recovered, err = recoverFiles(context.WithoutCancel(ctx), a.cfg, r.ClusterID, others)
		return err
	})
	if err != nil {
		return api.Recovered{}, err
	}
	a.log.Warn("recovered: this device is a cluster of its own now", "cluster_id", recovered.ClusterID, "was_cluster_id", recovered.Was,
		"index", recovered.Index, "kept_as", recovered.KeptAs)
	return recovered, nil
}

// listenFirst is the number of election timeouts for which an agent must run before it may recover.
// Other survivors, which have no leader either, report the end of their logs within two.
const listenFirst = 5

// reasonNotToRecover returns why this device must not recover the cluster, or "".
func reasonNotToRecover(st server.Status, heard int, althoughBehind bool, beat pace.Pace) string {
	switch {
	case st.Removed:
		return "this device was removed from the cluster; take a backup of it (edgeraft backup --stale), found a new cluster and restore into that"
	case st.Leader != "":
		return "the cluster has a leader, so it works; to remove lost members: edgeraft members remove"
	}
	if f := foreignOf(st, beat); f.Relation == health.ForeignSuccessor {
		return fmt.Sprintf("another device has already recovered this cluster, as %s; to join that one: edgeraft join --as-new. If it is lost, too, restart the agent here, and recover again",
			f.Other)
	}
	if heard >= st.Config.Quorum() {
		return fmt.Sprintf("%d of %d voters are heard, which is a quorum, so the cluster will work by itself; see edgeraft why", heard, st.Config.Voters())
	}
	if id, end := newestLog(st); end.Beyond(raft.Holding{Index: st.Last, Term: st.LastTerm}) && !althoughBehind {
		return fmt.Sprintf("%s (%s) has a newer log than this device; recover there, and then type here: edgeraft join --as-new. If that device is lost too: edgeraft recover --although-behind",
			nameOf(st.Config, id), id[:8])
	}
	return ""
}

// newestLog returns the other member with the newest known log, and the end of that log. Logs are
// compared as in elections: by the term of the last entry, then by its index (§3.6.1).
func newestLog(st server.Status) (id raft.NodeID, end raft.Holding) {
	for _, m := range st.Config.Members {
		if h := st.Known[m.ID].Holding; m.ID != st.ID && h.Beyond(end) {
			id, end = m.ID, h
		}
	}
	return id, end
}

// checkClusterID returns an error if this device is not in the cluster that the operator wants to
// recover. If the device has already recovered it, done has the result, so a command whose answer
// was lost can be repeated.
func checkClusterID(own raft.ClusterID, asked string) (done api.Recovered, err error) {
	was, bad := raft.ParseClusterID(asked)
	switch {
	case bad != nil || was.IsZero():
		return done, fmt.Errorf("recover: %q is no UUID of a cluster: %w", asked, app.ErrRefused)
	case own.Succeeds(was):
		return api.Recovered{ClusterID: own.String(), Was: was.String(), Already: true}, nil
	case own != was:
		return done, fmt.Errorf("recover: this device belongs to the cluster %v, not to %s: %w", own, asked, app.ErrRefused)
	}
	return done, nil
}

// recoverFiles recovers the cluster in a database that is not open, and keeps a copy of the old
// database. others is the end of the newest log of another survivor. Only the entries on the disk
// are compared with it, because entries in memory are lost.
//
// A power cut at any time leaves the device either unchanged or recovered. After that, and after any
// error, recoverFiles can be called again.
func recoverFiles(ctx context.Context, cfg config.Config, cluster string, others raft.Holding) (_ api.Recovered, err error) {
	opt := boltlog.Options{ClusterName: cfg.Cluster}
	// KeepCopy replaces an older copy, so all checks come before it.
	in, err := boltlog.Inspect(ctx, cfg.DataDir)
	if err != nil {
		return api.Recovered{}, fmt.Errorf("recover, and nothing was changed: %w", err)
	}
	if done, err := checkClusterID(in.Stored.State.Cluster, cluster); err != nil || done.Already {
		return done, err
	}
	if has := in.Stored.Holding(); others.Beyond(has) {
		return api.Recovered{}, fmt.Errorf("recover: the disk of this device has entries up to %d of term %d, and another survivor up to %d of term %d; recover there: %w",
			has.Index, has.Term, others.Index, others.Term, app.ErrRefused)
	}
	kept, err := boltlog.KeepCopy(cfg.DataDir)
	if err != nil {
		return api.Recovered{}, fmt.Errorf("recover, and nothing was changed: %w", err)
	}
	db, opened, err := boltlog.Open(cfg.DataDir, opt)
	if err != nil {
		return api.Recovered{}, fmt.Errorf("recover: %w", err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	old := opened.Stored.State.Cluster
	if _, err := checkClusterID(old, cluster); err != nil {
		return api.Recovered{}, err
	}
	var random [16]byte
	rand.Read(random[:]) // never fails: it ends the program instead
	fresh := raft.SuccessorID(old, random)
	name := cmp.Or(nameOf(opened.Stored.Config(), opened.Identity.ID), cfg.Name)
	save, err := raft.Recover(opened.Stored, raft.Member{ID: opened.Identity.ID, Name: name}, fresh)
	if err != nil {
		return api.Recovered{}, err
	}
	if err := db.Save(save); err != nil {
		return api.Recovered{}, fmt.Errorf("recover, with an unknown result; type the same command again to see it: %w", err)
	}
	e := save.Entries[0]
	return api.Recovered{ClusterID: fresh.String(), Was: old.String(), Index: uint64(e.Index), Term: uint64(e.Term), KeptAs: kept}, nil
}

// startOver removes this device from its cluster and restarts it as a new device. The caller has to
// name the cluster. The device keeps its key if that of the request is "".
func (a *agent) startOver(ctx context.Context, r api.JoinRequest) error {
	d := a.current()
	if d == nil {
		return a.errNotUp("join as a new device")
	}
	st, err := d.server.Status(ctx)
	if err != nil {
		return err
	}
	nothingToLeave := st.Cluster.IsZero() && d.twins.place() == ""
	if st.Cluster.String() != r.LeaveCluster || nothingToLeave {
		return fmt.Errorf("join as a new device: this device belongs to the cluster %v, not to %s: %w", st.Cluster, r.LeaveCluster, app.ErrRefused)
	}
	var key seal.Key
	if r.Key != "" {
		if key, err = parseKey(r.Key); err != nil {
			return fmt.Errorf("join as a new device: %w", err)
		}
	}
	if err := a.checkQuorumWithout(ctx, st); err != nil {
		return fmt.Errorf("join as a new device: %w", err)
	}
	return a.leave(ctx, st.Cluster, key)
}

// leave puts the data of this device aside and starts it as a new device. The new device searches
// for the cluster of the key. If key is zero, it keeps its present key.
func (a *agent) leave(ctx context.Context, cluster raft.ClusterID, key seal.Key) error {
	if err := a.current().trust.RefuseReplaced(key); err != nil {
		return explainReplaced(err)
	}
	hasTwin := a.current().twins.place() != ""
	err := a.restartWith(ctx, func() error {
		if err := startOverFiles(a.cfg, key); err != nil {
			return err
		}
		if hasTwin { // it keeps the old ID and its place
			return boltlog.ForgetEarlierIDs(a.cfg.DataDir)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("join as a new device: %w", err)
	}
	a.log.Warn("this device left its cluster and joins as a new one", "was_cluster_id", cluster, "kept_as", filepath.Join(a.cfg.DataDir, boltlog.LeftName))
	return nil
}

// startOverFiles does the work of leave on the files of a device whose agent does not run. A power
// cut at any time leaves the device unchanged, with boltlog.ErrLostDatabase, or new. After that, and
// after any error, startOverFiles can be called again.
//
// A new key is written first. If the power fails then, the old member stays in its
// cluster. In the other order, a new device with the old key would join the old cluster.
func startOverFiles(cfg config.Config, key seal.Key) error {
	if !key.IsZero() {
		if err := storeOtherKey(cfg, offlineTrust(context.Background(), cfg), key); err != nil {
			return err
		}
	}
	if err := boltlog.Replace(cfg.DataDir, boltlog.LeftName, boltlog.Options{ClusterName: cfg.Cluster}); err != nil {
		return err
	}
	// The new device has an identity of its own, so it is no copy any more.
	return releaseIdentity(cfg.DataDir)
}

// votersHeard counts the voters that are not silent. It includes this device, if that is a voter.
func (d *device) votersHeard(st server.Status) int {
	n := 0
	for id := range d.heardLately() {
		if st.Config.IsVoter(id) {
			n++
		}
	}
	return n
}
