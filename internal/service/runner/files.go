package runner

import (
	"context"
	"time"
)

// saveTimeout is the limit of the last save. The session does not renew the lock meanwhile. The
// default TTL is longer, and a save after the loss of the lock has no effect.
const saveTimeout = 5 * time.Second

// fetchFiles starts to put the files in place, if necessary. The session renews the lock meanwhile.
// The result tells whether the program may start.
func (s *session) fetchFiles(ctx context.Context) (ready bool) {
	if s.Files == nil || s.fetched {
		return true
	}
	if s.fetching == nil {
		fetching := make(chan error, 1)
		s.fetching = fetching
		go func() { fetching <- s.Files.Fetch(ctx, s.held.Token) }()
	}
	return false
}

// saveFiles saves the files after the end of the program. cancel ends a Fetch that is under way.
func (s *session) saveFiles(ctx context.Context, cancel func()) {
	if s.fetching != nil {
		cancel()
		<-s.fetching
	} else if !s.fetched {
		return
	}
	ctx, stop := context.WithTimeout(ctx, saveTimeout)
	defer stop()
	s.Files.Save(ctx)
}
