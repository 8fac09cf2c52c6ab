package filesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service/filestatus"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// evidence is the evidence that a copy in the cluster belongs to a folder. The path alone does not
// tell, because it may differ between devices, and not every head records it.
type evidence int

const (
	unrelated  evidence = iota // the copy belongs to another folder of this device
	unclear                    // nothing speaks for it or against it
	plausible                  // the content fits
	remembered                 // the folder has been in step with this copy
	lastWriter                 // the folder wrote the newest version
	samePath
)

// assignCopies gives each folder its copy in the cluster, by the strongest evidence first. It refuses
// to guess: a wrong copy would replace the folder's files, and a needless new one would split the data.
func (f *Folders) assignCopies(ctx context.Context) error {
	copies, err := f.copies(ctx)
	if err != nil {
		return err
	}
	type pair struct {
		folder *Locked
		copy   *store
		kin    evidence
	}
	var pairs []pair
	for _, l := range f.all {
		if err := l.checkHeld(ctx); err != nil {
			return err
		}
		for _, c := range copies {
			kin, err := l.evidenceFor(c, len(f.all) == 1 && len(copies) == 1)
			if err != nil {
				return err
			}
			pairs = append(pairs, pair{l, c, kin})
		}
	}
	sort.SliceStable(pairs, func(i, j int) bool { return pairs[i].kin > pairs[j].kin })
	open := slices.Clone(f.all)
	for len(pairs) > 0 && pairs[0].kin != unrelated {
		best := pairs[0]
		competes := func(p pair) bool { return p.folder == best.folder || p.copy == best.copy }
		if best.kin == unclear || slices.ContainsFunc(pairs[1:], func(p pair) bool { return competes(p) && p.kin == best.kin }) {
			return best.folder.refuseToGuess(best.copy)
		}
		best.folder.store = best.copy
		pairs = slices.DeleteFunc(pairs, competes)
		open = slices.DeleteFunc(open, func(l *Locked) bool { return l == best.folder })
	}
	for i, l := range open {
		name := f.lock + ":" + l.dir
		if len(copies) == 0 && i == len(open)-1 {
			name = f.lock // wrappers that know only one folder use this copy, for their last --files
		}
		l.store = newStore(f.cluster, "lock", name)
		if taken := slices.IndexFunc(copies, func(c *store) bool { return c.name == name }); taken >= 0 {
			return l.refuseToGuess(copies[taken])
		}
	}
	return nil
}

func (l *Locked) refuseToGuess(c *store) error {
	return &RefusedError{holder: c.last.Member, reason: fmt.Sprintf("the cluster has %s of %s, and %s may be another folder; "+
		"give --files the same paths as there, or drop that copy with `edgeraft files remove %s`",
		cmp.Or(c.last.Dir, "a folder"), cmp.Or(c.last.Device, "another device"), l.dir, c.name)}
}

// copies returns the copies of the lock's folders, with their heads read.
func (f *Folders) copies(ctx context.Context) (all []*store, err error) {
	const locks = keyPrefix + "lock/"
	for after := ""; ; {
		list, err := f.cluster.List(ctx, locks+url.PathEscape(f.lock), client.ListOptions{After: after, Limit: 1})
		if err != nil {
			return nil, err
		}
		if len(list.Items) == 0 {
			return all, nil
		}
		key := list.Items[0].Key
		after = filestatus.AfterFolder(key)
		escaped, isHead := strings.CutSuffix(key[len(locks):], "/head")
		name, err := url.PathUnescape(escaped)
		if err != nil || !isHead || filestatus.LockOf(name) != f.lock {
			continue
		}
		s := newStore(f.cluster, "lock", name)
		if _, err := s.head(ctx); err != nil {
			return nil, err
		}
		all = append(all, s)
	}
}

// evidenceFor compares the folder with a copy. only is true if the lock has no other folder or copy.
func (l *Locked) evidenceFor(c *store, only bool) (evidence, error) {
	h := c.last
	if h.Dir == l.dir || (h.Dir == "" && c.name == l.lock+":"+l.dir) {
		return samePath, nil
	}
	root, err := safepath.OpenRoot(l.dir)
	if err != nil {
		return unclear, err
	}
	defer root.Close()
	own, err := readState(root)
	if err != nil {
		return unclear, err
	}
	if own.wrote(h.version) {
		return lastWriter, nil
	}
	if own.ID != "" && cmp.Or(own.Copy, l.lock) == c.name && (h.Origin == "" || h.Origin == own.Origin) {
		return remembered, nil
	}
	switch other, exists := stateAt(h.Dir); {
	case exists && other.Member == l.member:
		return unrelated, nil
	case exists && other.ID == "":
		return unclear, nil
	}
	here, err := l.scanner.list(root)
	if err != nil {
		return unclear, err
	}
	shared := slices.ContainsFunc(here.files, func(f found) bool { return f.name != IgnoreFile && h.tree[f.name].exists() })
	blank := len(here.files) == 0 || h.tree.files() == 0
	if shared || (blank && (only || path.Base(h.Dir) == path.Base(l.dir))) {
		return plausible, nil
	}
	return unclear, nil
}

// stateAt returns the state of another folder of this device, as far as it can be read.
func stateAt(dir string) (s state, exists bool) {
	root, err := safepath.OpenRoot(dir)
	if err != nil {
		return state{}, errors.Is(err, fs.ErrPermission)
	}
	defer root.Close()
	s, _ = readState(root)
	return s, true
}
