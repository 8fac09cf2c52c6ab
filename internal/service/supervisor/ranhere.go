package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service/compose"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const maxRanBytes = 64 << 10

// ranHere has what has last run on this device. Its images count while the cluster does not answer, as for a pinned service.
type ranHere struct {
	Images []api.UsedImage `json:"images"`
	Unsent bool            `json:"unsent,omitempty"` // the cluster does not have them yet
	// IDs has the ID of each on this device, by its part. It alone tells two local builds apart.
	IDs     map[string]string         `json:"ids,omitempty"`
	Origins map[string]compose.Origin `json:"origins,omitempty"`
	// Jobs has the parts that have done their work. They do not run again beside a stopped part.
	Jobs []string `json:"jobs,omitempty"`
}

func (r ranHere) equal(other ranHere) bool {
	if !maps.Equal(r.Origins, other.Origins) {
		return false
	}
	return r.Unsent == other.Unsent && slices.Equal(r.Images, other.Images) && maps.Equal(r.IDs, other.IDs) && slices.Equal(r.Jobs, other.Jobs)
}

func loadRanHere(path string) *ranHere {
	var ran ranHere
	err := smallfile.ReadJSON(path, maxRanBytes, &ran)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logf("only the cluster knows which images have run: read %s: %v", path, err)
	}
	return &ran
}

// keep is called with recording held. A full card stops no service, and the next call tries again.
func (p *project) keep(ran ranHere) {
	if p.unkept == nil && ran.equal(*p.ran.Load()) {
		return
	}
	p.ran.Store(&ran)
	err := smallfile.ReplaceJSON(p.ranFile, ran)
	if err != nil {
		err = fmt.Errorf("store the images and jobs that have run: %w", err)
	}
	if err != nil && p.unkept == nil {
		logf("%v", err)
	}
	p.unkept = err
}

// recordJobs returns the reason why the next supervisor would not know them.
func (p *project) recordJobs() error {
	p.recording.Lock()
	defer p.recording.Unlock()
	ran := *p.ran.Load()
	ran.Jobs = p.Load().DoneJobs()
	p.keep(ran)
	return p.unkept
}
