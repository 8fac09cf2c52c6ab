package places

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

const (
	// thoroughEntries and quickEntries are the sizes of the sample that is taken of one place.
	thoroughEntries = 20_000
	quickEntries    = 1_000
	// maxPlaces is the number of places of one unit.
	maxPlaces = 128
	// maxLayerPlaces is the number of folders in one container that are named.
	maxLayerPlaces = 8
)

// Observer looks at a device. It needs root's rights, and belongs to one goroutine.
type Observer struct {
	// Thorough is for a look that a person waits for. It takes larger samples, and also looks at the
	// processes of other programs.
	Thorough bool
	// AgentFolders has the paths that the agent's settings name.
	AgentFolders []string

	testRoot string                 // stands for / in tests
	owners   map[string]*dpkg.Owner // by the file of a unit
}

// look is the state of one call of Observe.
type look struct {
	*Observer
	disk
	spec    service.Spec
	others  map[string]string // see disk.rivals
	claimed map[string]string // the folders of other services, with their names
	rights  *rights           // of the unit that is looked at; nil for a container
}

// Observe returns a Part for each trace.
func (o *Observer) Observe(ctx context.Context, traces []failover.Trace, spec service.Spec) []Part {
	l := look{Observer: o, disk: openDisk(o.testRoot), spec: spec, claimed: claimedFolders(spec.Name)}
	if o.Thorough {
		own := map[int]bool{}
		for _, t := range traces {
			for _, pid := range t.Processes {
				own[pid] = true
			}
		}
		l.others = l.otherWriters(own)
	}
	parts := []Part{}
	for _, t := range traces {
		part := Part{Name: t.Part, Container: t.Unit == "", Running: len(t.Processes) > 0}
		t.Processes = t.Processes[:min(len(t.Processes), maxProcesses)]
		var open []written
		for _, pid := range t.Processes {
			open = append(open, l.writtenBy(pid)...)
		}
		if o.Thorough {
			part.Hardware = l.hardwareOf(t)
		}
		if part.Container {
			l.rights = nil
			part.Places = l.ofContainer(t, open)
		} else {
			l.rights = l.rightsOf(t)
			clear(l.aliases)
			part.Places = l.ofUnit(t, o.packageOf(ctx, t), open)
			part.Aliases = l.folderAliases()
		}
		for i, p := range part.Places {
			part.Places[i].Lure = l.userLink(p.Path)
		}
		parts = append(parts, part)
	}
	return parts
}

func claimedFolders(but string) map[string]string {
	claimed := map[string]string{}
	for _, name := range failover.AcceptedNames() {
		other, _ := failover.LoadAccepted(name) // one that cannot be read copies nothing
		for _, folder := range other.Spec.Data {
			if name != but {
				claimed[folder] = name
			}
		}
	}
	return claimed
}

func (o *Observer) packageOf(ctx context.Context, t failover.Trace) dpkg.Package {
	if o.owners == nil {
		o.owners = map[string]*dpkg.Owner{}
	}
	if o.owners[t.File] == nil {
		o.owners[t.File] = new(dpkg.Owner)
	}
	return o.owners[t.File].Of(ctx, t.File)
}

func (l *look) ofContainer(t failover.Trace, open []written) (all []Place) {
	for _, v := range t.Volumes {
		p := Place{Target: v.Target, Clues: Mounted, ReadOnly: v.ReadOnly, Anonymous: v.Anonymous}
		if v.Source != "" {
			p.Path = l.resolve(v.Source)
			p.Common = isCommon(p.Path)
			p.Device = failover.OfDocker(p.Path, l.resolve(t.DockerRoot))
			l.fill(&p, open)
		}
		// A read-only mount does not keep a container from using a socket.
		p.ReadOnly = p.ReadOnly && path.Base(p.Path) != "docker.sock"
		all = append(all, p)
	}
	return append(all, l.ofLayer(t, open)...)
}

// ofLayer returns one file for each folder in which a container keeps data outside of its volumes.
func (l *look) ofLayer(t failover.Trace, open []written) (all []Place) {
	var seen []string
	counts := func(file string) bool {
		return len(seen) < maxLayerPlaces && !fspath.WithinAny(file, seen...) && !transientTarget(file) && !l.excluded(file, "/")
	}
	add := func(file string, content Content) {
		folder := path.Dir(file)
		if folder == "/" {
			folder = file
		}
		seen = append(seen, folder)
		all = append(all, Place{Target: file, Clues: Open, Kind: Layer, Content: content})
	}
	for _, file := range open {
		if !file.layer || !counts(file.inner) {
			continue
		}
		if info := l.stat(file.path); info != nil && info.Mode().IsRegular() && info.Size() > 0 {
			var content Content
			content.add(file.inner, info)
			add(file.inner, content)
		}
	}
	// The points of its mounts are no files of its own, and its start scripts make those in imageTrees again.
	others := slices.Clone(imageTrees)
	for _, v := range t.Volumes {
		others = append(others, v.Target)
	}
	for _, file := range t.Added {
		if !fspath.WithinAny(file.Path, others...) && counts(file.Path) && file.HasContent() {
			add(file.Path, Content{Files: 1})
		}
	}
	return all
}

// fill adds what the disk tells about a place.
func (l *look) fill(p *Place, open []written) {
	p.Mount = l.mounts.Of(p.Path)
	p.Kind = l.kind(p.Path)
	p.Inner = l.mounts.Below(p.Path)
	p.Device = p.Device || failover.CheckOwnFolders(p.Path, l.AgentFolders...) != nil || failover.CheckSystemFolders(p.Path) != nil
	if p.Device || p.ReadOnly || (p.Common && p.Clues&Mounted == 0) || fspath.WithinAny(p.Path, l.spec.Data...) {
		return
	}
	for folder, name := range l.claimed {
		if fspath.Overlap(p.Path, folder) {
			p.Service = max(p.Service, name)
		}
	}
	p.Content = l.measure(p.Path)
	// The sample may lack the files that matter most.
	for _, file := range open {
		if info := l.stat(file.path); info != nil && fspath.Within(file.path, p.Path) && l.lasts(file.path, p.Path) && info.ModTime().After(p.Changed) {
			p.add(file.path, info)
		}
	}
	for file, program := range l.others {
		if fspath.Within(file, p.Path) && (p.Rival == "" || program < p.Rival) {
			p.Rival = program
		}
	}
}

func (l *look) sampleSize() int {
	if l.Thorough {
		return thoroughEntries
	}
	return quickEntries
}

func (l *look) measure(top string) (c Content) {
	l.walk(top, l.sampleSize(), func(p string) bool { return !l.lasts(p, top) }, func(file string, info fs.FileInfo) {
		if info.ModTime().After(c.Changed) && l.mayBeOutput(file, info) {
			c.add(file, info)
		} else {
			c.count(file, info)
		}
	})
	return c
}

// lasts reports whether a path within a place is worth a copy, and has none.
func (l *look) lasts(p, top string) bool {
	return !slices.ContainsFunc(strings.Split(strings.TrimPrefix(p, top), "/"), transient) && !l.excluded(p, top) && !fspath.WithinAny(p, l.spec.Data...)
}

// excluded applies the patterns of --exclude as if top were a folder of --data.
func (l *look) excluded(p, top string) bool {
	layout := failover.DataLayout(l.spec)
	for p = strings.TrimPrefix(p, top); path.Base(p) != "/" && path.Base(p) != "."; p = path.Dir(p) {
		if layout.Excludes(path.Join("0", p)) {
			return true
		}
	}
	return false
}

func (c *Content) count(file string, info fs.FileInfo) {
	if !info.Mode().IsRegular() {
		return
	}
	c.Files++
	c.Bytes += info.Size()
	if hasSuffix(file, mediaSuffixes) {
		c.MediaBytes += info.Size()
	}
}

// add counts a file that the part may have written.
func (c *Content) add(file string, info fs.FileInfo) {
	c.count(file, info)
	if info.Mode().IsRegular() && info.ModTime().After(c.Changed) {
		c.Newest = file
		c.Changed = info.ModTime()
	}
}
