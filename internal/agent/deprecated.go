//lint:file-ignore SA1019 This file serves the deprecated calls and fields.

package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// This file has what only programs for release 0.1 need.

// warningCodes has the findings whose warning has another code.
var warningCodes = map[string]string{
	"awaiting_quorum":     "no_leader",
	"election":            "no_leader",
	"no_quorum":           "no_leader",
	"looking_for_cluster": "no_cluster",
	"wrong_key":           "no_cluster",
	"wrong_name":          "no_cluster",
	"member_gone":         "member_missing",
	"member_silent":       "member_missing",
	"second_cluster":      "foreign_cluster",
	"disk_stuck":          "storage_slow",
	"new_identity":        "storage_lost",
	"mqtt_connecting":     "mqtt_disconnected",
}

// informingWarnings are the only findings of level fine that are warnings.
var informingWarnings = []string{"storage_lost", "storage_kept", "copied_device", "other_name", "stranger"}

// fillWarnings derives Healthy and Warnings. Unlike the answer, Healthy is about this device alone.
func fillWarnings(s *api.Status) {
	s.Healthy = s.Node.State == "member" && s.Cluster.Leader != ""
	s.Warnings = []api.Warning{}
	for _, f := range s.Findings {
		code := cmp.Or(warningCodes[f.Code], f.Code)
		own := f.Device == s.Node.Name
		switch {
		case f.Level == api.LevelFine && !slices.Contains(informingWarnings, code):
			continue
		case code == "disk_full" && !own:
			code = "member_disk_full"
		case code == "disk_full", code == "majority_full", code == "log_full" && own:
			s.Healthy = false
		}
		s.Warnings = append(s.Warnings, api.Warning{Code: code, Message: strings.TrimSpace(f.Text + " " + f.Detail), Next: f.Next})
	}
}

func (a *agent) fillDeprecated(s *api.Status) {
	fillWarnings(s)
	if d := a.current(); d != nil {
		key, _ := d.trust.Invitation()
		s.Keys = &api.Keys{Preferred: key.ID().String()}
	}
	// Writes are not counted by purpose. All count as the log's, which keeps the sum right.
	if w := s.Storage.Written; w != nil {
		w.SinceStart.LogBytes = w.SinceStart.Bytes
		w.Ever.LogBytes = w.Ever.Bytes
		if w.TodayBytes != nil {
			w.Today = &api.Amount{Bytes: *w.TodayBytes, LogBytes: *w.TodayBytes}
		}
	}
	if f := s.Storage.Forecast; f != nil {
		f.Basis = api.BasisEver
	}
}

// serveMetrics serves the setting metrics.listen.
func (a *agent) serveMetrics(ctx context.Context) error {
	if a.cfg.MetricsListen == "" {
		return nil
	}
	l, err := net.Listen("tcp", a.cfg.MetricsListen)
	if err != nil {
		return fmt.Errorf("metrics.listen: %w", err)
	}
	return a.socket.ServeScrapes(ctx, l)
}

// ChangeKeys implements app.KeyKeeper. A rotation replaces the invitation, which then reaches all members
// by itself. So adding it there changes nothing, and there is no old key to drop.
func (a *agent) ChangeKeys(ctx context.Context, change api.KeyChange) (api.KeyChanged, error) {
	d := a.current()
	if d == nil {
		return api.KeyChanged{}, fmt.Errorf("%w: there is none yet; type: sudo edgeraft join", app.ErrKeysInUse)
	}
	present, _ := d.trust.Invitation()
	key, changed, err := nextInvitation(present, change)
	switch {
	case err != nil:
		return changed, err
	case change.Action == api.KeyDropOld:
		return changed, nil
	case change.Action == api.KeyReplace:
		return changed, a.useInvitation(ctx, change.Key)
	}
	return changed, explainReplaced(d.trust.Rotate(key))
}

// ChangeKeysOffline is a step of a rotation while no agent runs.
func ChangeKeysOffline(ctx context.Context, cfg config.Config, change api.KeyChange) (api.KeyChanged, error) {
	if _, err := seal.ReadKeyFile(cfg.KeyFile); err != nil {
		return api.KeyChanged{}, err
	}
	keeper := offlineTrust(ctx, cfg)
	present, _ := keeper.Invitation()
	key, changed, err := nextInvitation(present, change)
	if err != nil || change.Action == api.KeyDropOld {
		return changed, err
	}
	return changed, keeper.Rotate(key)
}

// nextInvitation returns the invitation after a change, and the answer to the caller.
func nextInvitation(present seal.Key, change api.KeyChange) (key seal.Key, changed api.KeyChanged, err error) {
	switch change.Action {
	case api.KeyRotate:
		key = seal.NewKey()
		changed.Key = key.Text()
	case api.KeyDropOld:
		key = present
	default:
		key, err = parseKey(change.Key)
	}
	changed.Keys.Preferred = key.ID().String()
	return key, changed, err
}

// StatusOffline returns the cluster and the end of the log, as they are stored.
func StatusOffline(ctx context.Context, cfg config.Config) (api.Status, error) {
	in, err := boltlog.Inspect(ctx, cfg.DataDir)
	if err != nil {
		return api.Status{}, err
	}
	if in.Stored.State.Cluster.IsZero() {
		return api.Status{}, nil // the device is in no cluster yet
	}
	end := in.Stored.Holding()
	s := api.Status{
		Cluster: api.Cluster{Name: in.Identity.Cluster, ID: in.Stored.State.Cluster.String()},
		Node: api.Node{
			ID: string(in.Identity.ID), Name: cmp.Or(nameOf(in.Stored.Config(), in.Identity.ID), cfg.Name),
			Last: uint64(end.Index), LastTerm: uint64(end.Term), Commit: uint64(in.Stored.State.Commit),
		},
	}
	for _, m := range in.Stored.Config().Members {
		s.Members = append(s.Members, api.Member{ID: string(m.ID), Name: m.Name, Role: m.Role.String(), Self: m.ID == in.Identity.ID})
	}
	return s, nil
}

// RecoverOffline is Recover while no agent runs. It cannot compare the logs of other survivors.
func RecoverOffline(ctx context.Context, cfg config.Config, r api.RecoverRequest) (api.Recovered, error) {
	if !r.Check {
		return recoverFiles(ctx, cfg, r.ClusterID, raft.Holding{})
	}
	in, err := boltlog.Inspect(ctx, cfg.DataDir)
	if err != nil {
		return api.Recovered{}, err
	}
	return checkClusterID(in.Stored.State.Cluster, r.ClusterID)
}
