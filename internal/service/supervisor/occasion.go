package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// lastStart says that the containers of this device have served under the accepted configuration.
type lastStart struct {
	Restarts uint64 `json:"restarts"` // of the definition at that time
}

// occasionAfter takes nil for a start or a definition that is unknown.
func occasionAfter(last *lastStart, ranLast bool, spec *service.Spec) compose.Occasion {
	switch {
	case last == nil || !ranLast:
		return compose.Arrival
	case spec != nil && spec.Restarts != last.Restarts:
		return compose.Request
	}
	return compose.Return
}

func (s *supervisor) past() compose.Past {
	return compose.Past{
		Occasion: occasionAfter(s.project.started.get(), s.ranUnder.Load() != 0, s.project.defined()),
		LastRun:  s.project.lastRun(),
		Known:    s.project.known(),
	}
}

// lastStartFile keeps a lastStart across reboots. `service add` removes the file. It is safe for concurrent use.
type lastStartFile struct {
	path string

	mu     sync.Mutex
	last   *lastStart
	unkept error // why the file is outdated
}

func (f *lastStartFile) load(path string) {
	f.path = path
	err := smallfile.ReadJSON(path, maxRanBytes, &f.last)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logf("the next start follows the tags of the images: read %s: %v", path, err)
		f.last = nil
	}
}

func (f *lastStartFile) get() *lastStart {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last
}

// note also counts if the card refuses it, and the next call tries again.
func (f *lastStartFile) note(start lastStart) {
	f.mu.Lock()
	defer f.mu.Unlock()
	known := f.last != nil && *f.last == start
	if known && f.unkept == nil {
		return
	}
	f.last = &start
	f.unkept = smallfile.ReplaceJSON(f.path, start)
}

func (f *lastStartFile) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last != nil {
		f.last = nil
		f.unkept = smallfile.Remove(f.path)
	}
}

// failure returns the reason why the next supervisor would not know the last start.
func (f *lastStartFile) failure() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unkept == nil {
		return nil
	}
	return fmt.Errorf("store the last start: %w", f.unkept)
}
