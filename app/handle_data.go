package app

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// dataWait is how long the refusal of a caller without the current data is delayed. The wait is short, because the
// caller's next call may name another copy.
const dataWait = 500 * time.Millisecond

func (s *Server) getData(ctx context.Context, req *request) (any, error) {
	if err := lock.CheckName(req.name); err != nil {
		return nil, err
	}
	ctx, cancel := s.untilStop(ctx)
	defer cancel()
	if err := s.Node.Barrier(ctx); err != nil {
		return nil, readFailure(err)
	}
	cluster, err := s.cluster.id(ctx)
	if err != nil {
		return nil, readFailure(err)
	}
	s.awaitLocks(ctx, func() bool { return s.showData(req.name, "").Tag != req.query["after"] })
	return s.showData(req.name, cluster), nil
}

func (s *Server) showData(name, cluster string) api.DataSet {
	stored := s.Locks.State().Lock(name)
	l := s.showLock(stored)
	d := s.Locks.State().Data(name)
	set := api.DataSet{
		ID: d.ID, BeganEmpty: d.BeganEmpty, Recovered: d.ID != "" && d.Cluster != cluster, Revision: uint64(d.Revision),
		Device: string(s.Locks.Self()), Holder: l.Owner, Token: l.Token, Pinned: l.Pin != 0,
	}
	if l.LeaseMS != 0 {
		set.Gone = string(stored.Lost)
	}
	for _, device := range d.Current {
		set.Current = append(set.Current, string(device))
	}
	set.Tag = fmt.Sprintf("%s-%d-%d-%d", set.Device, set.Revision, l.Token, l.Pin)
	return set
}

func (s *Server) changeData(ctx context.Context, req *request, change api.DataChange) (any, error) {
	cluster, err := s.cluster.id(ctx)
	if err != nil {
		return nil, err
	}
	next := lock.Data{ID: change.ID, BeganEmpty: change.BeganEmpty, Cluster: cluster, Revision: raft.Index(change.Revision)}
	for _, device := range change.Current {
		next.Current = append(next.Current, raft.NodeID(device))
	}
	err = s.Services.Catalog.ChangeData(ctx, lock.Held{Name: req.name, Token: raft.Index(change.Token)}, next)
	return s.showData(req.name, cluster), err
}

// awaitData refuses a caller that lacks the current data. Like awaitUnbarred, it first waits for that to change, and
// returns the refusal in any case, so that the caller asks again.
func (s *Server) awaitData(ctx context.Context, r lock.Request) error {
	err := s.Locks.CheckData(r.Name, r.DataID)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, min(r.Wait, dataWait))
		defer cancel()
		s.awaitLocks(ctx, func() bool { return s.Locks.CheckData(r.Name, r.DataID) == nil })
	}
	return err
}
