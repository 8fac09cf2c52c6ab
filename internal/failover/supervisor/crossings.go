package supervisor

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// maxCrossingsBytes limits the file. It has a few entries for each part.
const maxCrossingsBytes = 64 << 10

// crossings has the changes of architecture after which the service has run well on this device.
type crossings struct {
	path   string
	proven []profile.Crossing
	// passed says that `service test` has just passed here. Only this field may be used beside the inspector's goroutine.
	passed atomic.Bool
}

// loadCrossings goes on without a file that it cannot read. The device then goes last until the next test.
func loadCrossings(path string) *crossings {
	c := &crossings{path: path}
	_ = smallfile.ReadJSON(path, maxCrossingsBytes, &c.proven)
	return c
}

func (c *crossings) prove(all []profile.Crossing) error {
	added := slices.DeleteFunc(all, func(one profile.Crossing) bool { return slices.Contains(c.proven, one) })
	if len(added) == 0 {
		return nil
	}
	c.proven = append(c.proven, added...)
	if err := smallfile.ReplaceJSON(c.path, c.proven); err != nil {
		return fmt.Errorf("store that the data of another architecture works here: %w", err)
	}
	return nil
}

// serveTestPassed answers failover.TopicTestPassed.
func (i *inspector) serveTestPassed(context.Context, string, []byte) ([]byte, error) {
	i.reference.crossings.passed.Store(true)
	i.reinspect.Wake()
	return nil, nil
}
