package stream

import (
	"os"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

func TestOwnFilesInAnAddedFolderAreKept(t *testing.T) {
	for what, c := range map[string]struct {
		ranHere bool
		files   []string
	}{
		"a standby":       {files: []string{"letter"}},
		"a former holder": {files: []string{"letter"}, ranHere: true},
		"an empty folder": {},
	} {
		p := newPair(t, t.TempDir())
		// The first folder has most of the data, so this is a repair and no first copy.
		check(t, writeAt(p.from+"/db", 0, noise(1, 50_000)))
		p.connect()
		p.converge()
		if c.ranHere {
			check(t, p.store.BecomePrimary(t.Context(), p.store.Copy().Version.Live()))
		}

		theirs, ours := t.TempDir(), t.TempDir()
		writeFiles(t, theirs, "holder", "photo")
		writeFiles(t, ours, "standby", c.files...)
		p.capture([]string{p.from, theirs})
		p.config.Layout.Dirs = []string{p.to, ours}
		p.reopen()
		p.connect()
		p.sender.Offer.Run = takeover.Version{}.Next(8)
		p.converge()

		if describe(t, ours) != describe(t, theirs) || p.keepsOwnData() != (c.files != nil) {
			t.Errorf("%s has\n%sand the saved states %+v", what, describe(t, ours), p.store.States().List())
		}
	}
}

func TestOwnFilesAreKeptWhenTheirExclusionEnds(t *testing.T) {
	for _, files := range [][]string{nil, {"a.local"}, {"cache/a"}} {
		p := newPairExcluding(t, "*.local", "/cache")
		check(t, writeAt(p.from+"/db", 0, noise(1, 50_000)))
		p.connect()
		p.converge()
		writeFiles(t, p.from, "holder", "b.local")
		if slices.Contains(files, "cache/a") {
			check(t, os.Mkdir(p.to+"/cache", 0o755))
		}
		writeFiles(t, p.to, "standby", files...)

		p.config.Layout.Exclude = nil
		p.capture([]string{p.from})
		p.reopen()
		p.connect()
		p.sender.Offer.Run = takeover.Version{}.Next(8)
		p.converge()

		if describe(t, p.to) != describe(t, p.from) || p.keepsOwnData() != (files != nil) {
			t.Errorf("with %q, the standby has\n%sand the saved states %+v", files, describe(t, p.to), p.store.States().List())
		}
	}
}

func (p *pair) keepsOwnData() bool {
	return slices.ContainsFunc(p.store.States().List(), func(point store.Point) bool { return point.Kept && point.Reason == packstore.OwnData })
}
