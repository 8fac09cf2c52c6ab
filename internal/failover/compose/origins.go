package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// Compose replaces and starts the containers of a part from their origin, which is the configuration that they were made
// from. That is the accepted one, unless a person has applied an edit to only some parts. Then it is a file for each part.

func (p *Project) originsDir() string {
	return filepath.Join(failover.AcceptedDir, p.spec.Name, "origins")
}

func (p *Project) originFile(part string) string { return filepath.Join(p.originsDir(), part+".json") }

// examinedFile lists the containers of a person for which the origins were stored.
func (p *Project) examinedFile() string { return filepath.Join(p.originsDir(), "examined") }

func (p *Project) originOf(part string) (*Project, error) {
	origin, err := load(p.spec, p.originFile(part))
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil && bytes.Equal(origin.resolved, p.resolved) {
		return p, nil // `docker compose ls` shows the file
	}
	return origin, err
}

// Mixed reports whether a part has another origin than the accepted configuration.
func (p *Project) Mixed() bool {
	return slices.ContainsFunc(p.Parts(), func(part string) bool {
		origin, err := p.originOf(part)
		return err == nil && origin != p
	})
}

// keepOrigins gives the files of next to the parts whose new containers fit them. The others keep what they have, also when
// those files are accepted.
func (p *Project) keepOrigins(next *Project, fitting []string, made []HandMade) error {
	if containsAll(fitting, next.Parts()) {
		return p.DropOrigins()
	}
	if err := os.MkdirAll(p.originsDir(), 0o700); err != nil {
		return err
	}
	for _, part := range slices.Concat(p.Parts(), fitting) {
		origin, err := p.originOf(part)
		if err != nil {
			return err
		}
		if slices.Contains(fitting, part) {
			origin = next
		}
		if err := store(p.originFile(part), origin.resolved); err != nil {
			return err
		}
	}
	var examined []byte
	for _, h := range made {
		examined = fmt.Appendln(examined, h.ID)
	}
	return store(p.examinedFile(), examined)
}

// store spares the card, because a failed adoption is repeated.
func store(file string, text []byte) error {
	if stored, _ := os.ReadFile(file); bytes.Equal(stored, text) {
		return nil
	}
	return smallfile.Replace(file, text)
}

// dropOutdatedOrigins is for the parts that a person has given a new container since keepOrigins.
func (p *Project) dropOutdatedOrigins(all []observation) (err error) {
	examined, _ := os.ReadFile(p.examinedFile()) // most projects have no origins
	for _, s := range all {
		if p.stray(s.container) && !bytes.Contains(examined, []byte(s.ID)) {
			err = errors.Join(err, os.RemoveAll(p.originFile(s.Labels[labelPart])))
		}
	}
	return err
}

// DropOrigins lets the accepted configuration count for all parts.
func (p *Project) DropOrigins() error {
	if err := os.RemoveAll(p.originsDir()); err != nil {
		return fmt.Errorf("forget the earlier settings of the containers: %w", err)
	}
	return nil
}

// batch is for one run of Compose.
type batch struct {
	origin     *Project
	containers []observation
}

// byOrigin keeps the order of the containers.
func (p *Project) byOrigin(all []observation) (batches []batch, err error) {
	for _, s := range all {
		origin, err := p.originOf(s.Labels[labelPart])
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
