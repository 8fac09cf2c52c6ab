package compose

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// A person's container is replaced from its origin, which is the configuration that it was made from. Files are accepted
// only if all such containers fit them, so most have the accepted one. After an `up -d` for some parts, these have their own.

func originsDir(name string) string { return filepath.Join(service.AcceptedDir, name, "origins") }

// keepAsOrigin stores the configuration for the containers that fit it.
func (p *Project) keepAsOrigin(made []HandMade, misfits map[string]error) error {
	dir := originsDir(p.spec.Name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, h := range made {
		if misfits[h.Part] == nil && slices.Contains(p.Parts(), h.Part) {
			if err := smallfile.Replace(filepath.Join(dir, h.ID), p.resolved); err != nil {
				return err
			}
		}
	}
	return p.dropOrigins(made)
}

// dropOrigins removes all origins but those of these containers.
func (p *Project) dropOrigins(kept []HandMade) (err error) {
	all, _ := filepath.Glob(filepath.Join(originsDir(p.spec.Name), "*")) // the pattern is valid
	for _, file := range all {
		if !slices.ContainsFunc(kept, HandMade{ID: filepath.Base(file)}.Is) {
			err = errors.Join(err, os.Remove(file))
		}
	}
	return err
}

func (p *Project) originOf(container string) (*Project, error) {
	origin, err := load(p.spec, filepath.Join(originsDir(p.spec.Name), container))
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	return origin, err
}

// batch is for one run of Compose.
type batch struct {
	origin     *Project
	containers []observation
}

// byOrigin keeps the order of the containers.
func (p *Project) byOrigin(all []observation) (batches []batch, err error) {
	for _, s := range all {
		origin, err := p.originOf(s.ID)
		if err != nil {
			return nil, err
		}
		if len(batches) == 0 || !bytes.Equal(batches[len(batches)-1].origin.resolved, origin.resolved) {
			batches = append(batches, batch{origin: origin})
		}
		last := &batches[len(batches)-1]
		last.containers = append(last.containers, s)
	}
	return batches, nil
}
