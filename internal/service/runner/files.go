package runner

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// saveTimeout is the limit of the last save. The session does not renew the lock meanwhile. The
// default TTL is longer, and a save after the loss of the lock has no effect.
const saveTimeout = 5 * time.Second

// fetchFiles starts to put the files in place, if necessary. The session renews the lock meanwhile.
// The result tells whether the program may start.
func (s *session) fetchFiles(ctx context.Context) (ready bool) {
	if (s.Files == nil && s.Data == nil) || (s.fetched && !s.filesOutdated(ctx)) {
		return true
	}
	s.fetched = false
	if s.fetching == nil {
		fetching := make(chan error, 1)
		s.fetching = fetching
		go func() {
			err := s.fetch(ctx)
			s.followFiles(ctx, err)
			fetching <- err
		}()
	}
	return false
}

func (s *session) fetch(ctx context.Context) (err error) {
	if s.Files != nil {
		err = s.Files.Fetch(ctx, s.held.Token)
	}
	if s.Data != nil && err == nil {
		err = s.Data.Take(ctx, s.held.Token, s.pin.relied.Load())
	}
	return err
}

// filesOutdated reports whether the files must be fetched again before the program restarts.
func (s *session) filesOutdated(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, retryAfter)
	defer cancel()
	files, ok := s.Files.(interface{ Outdated(context.Context) bool })
	return ok && files.Outdated(ctx)
}

// followFiles hands the lock over if the error of Fetch names another device that has the files.
func (s *session) followFiles(ctx context.Context, err error) {
	var refused interface{ Holder() string }
	if !s.Restart || !errors.As(err, &refused) {
		return
	}
	members, err := s.Agent.Members(ctx)
	canRun := func(m api.Member) bool { return m.ID == refused.Holder() && !m.Self && m.State == api.MemberAlive }
	if err == nil && slices.ContainsFunc(members.Members, canRun) {
		_, _ = s.Agent.MoveLock(ctx, s.Name, refused.Holder()) // the next attempt to start asks again
	}
}

// saveFiles saves the files after the end of the program. cancel ends a Fetch that is under way.
func (s *session) saveFiles(ctx context.Context, cancel func()) {
	if s.fetching != nil {
		cancel()
		<-s.fetching
	}
	if s.Files == nil {
		return
	}
	ctx, stop := context.WithTimeout(ctx, saveTimeout)
	defer stop()
	s.Files.Save(ctx)
}
