package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const maxPinBytes = 16 << 10

// pinFile implements runner.Pin.
type pinFile struct {
	path   string
	order  func() *api.ServiceOrder
	stored atomic.Pointer[storedPin]
}

// storedPin has all that a start without the cluster needs.
type storedPin struct {
	Lock api.Lock     `json:"lock"`
	Spec service.Spec `json:"spec"`
}

func loadPin(path string, order func() *api.ServiceOrder) (*pinFile, error) {
	p := &pinFile{path: path, order: order}
	var stored storedPin
	err := smallfile.ReadJSON(p.path, maxPinBytes, &stored)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the pin: %w; without the file %s the service runs with a lease again", err, p.path)
	}
	p.stored.Store(&stored)
	return p, nil
}

func (p *pinFile) spec() *service.Spec {
	if stored := p.stored.Load(); stored != nil {
		return &stored.Spec
	}
	return nil
}

// Wanted implements runner.Pin.
func (p *pinFile) Wanted() bool {
	order := p.order()
	if order == nil || (order.Shutdown && p.spec() != nil) { // without the pin, the service would stop
		return p.spec() != nil
	}
	return order.Spec != nil && order.Spec.PinnedTo == order.Device
}

// Stored implements runner.Pin.
func (p *pinFile) Stored() (api.Lock, bool) {
	if stored := p.stored.Load(); stored != nil {
		return stored.Lock, true
	}
	return api.Lock{}, false
}

// Store implements runner.Pin.
func (p *pinFile) Store(held api.Lock) error {
	order := p.order()
	if order == nil || order.Spec == nil {
		return errors.New("the cluster has no such service")
	}
	stored := storedPin{held, *order.Spec}
	if err := smallfile.ReplaceJSON(p.path, stored); err != nil {
		return fmt.Errorf("store the pin: %w", err)
	}
	p.stored.Store(&stored)
	return nil
}

// Forget implements runner.Pin.
func (p *pinFile) Forget() error {
	if err := smallfile.Remove(p.path); err != nil {
		return fmt.Errorf("give up the pin: %w", err)
	}
	p.stored.Store(nil)
	return nil
}
