package stream

import (
	"errors"
	"os"
	"testing"
)

// newPairExcluding is newPair with other patterns.
func newPairExcluding(t *testing.T, patterns ...string) *pair {
	p := newPair(t, t.TempDir())
	p.config.Layout.Exclude = patterns
	p.capture([]string{p.from})
	return p
}

func writeFiles(t *testing.T, dir, content string, names ...string) {
	for _, name := range names {
		check(t, writeAt(dir+"/"+name, 0, []byte(content)))
	}
}

// expectFiles sends a version, and checks files of the standby after a restart. "" stands for none.
func (p *pair) expectFiles(want map[string]string) {
	p.Helper()
	p.send()
	check(p, p.store.Checkpoint(p.Context()))
	if p.reopen(); !p.store.Copy().Whole {
		p.Fatal("the standby takes its files for changed")
	}
	p.connect()
	for name, content := range want {
		if got, _ := os.ReadFile(p.to + "/" + name); string(got) != content {
			p.Errorf("%s has %q, want %q", name, got, content)
		}
	}
}

func TestCompanionsFollowTheirDatabase(t *testing.T) {
	p := newPairExcluding(t, "*-wal", "*-shm", "cache")
	check(t, os.Mkdir(p.from+"/pg-wal", 0o755))
	writeFiles(t, p.from, "holder", "db", "db-wal", "cache", "cache-journal", "pg-wal/f")
	writeFiles(t, p.to, "own", "db", "db-wal", "db-shm", "cache", "cache-journal")
	p.connect()
	p.expectFiles(map[string]string{"db-wal": "holder", "db-shm": "", "cache": "own", "cache-journal": "own", "pg-wal/f": ""})
}

func TestStaleCompanions(t *testing.T) {
	p := newPairExcluding(t, "*-wal")
	writeFiles(t, p.from, "holder", "db")
	p.connect()
	p.converge()
	outline := p.store.Index().Sums().Outline
	writeFiles(t, p.to, "stale", "db-wal")
	if stale, err := p.store.Folders().StaleCompanions(t.Context(), outline); len(stale) != 1 || stale["0/db-wal"] == nil {
		t.Errorf("%v: %v", stale, err)
	}
	writeFiles(t, p.to, "edited", "other")
	if stale, err := p.store.Folders().StaleCompanions(t.Context(), outline); stale != nil || err != nil {
		t.Errorf("%v: %v", stale, err)
	}
}

func TestExcludedFilesOutlastTheirDirectory(t *testing.T) {
	p := newPairExcluding(t, "*.key")
	check(t, os.MkdirAll(p.to+"/conf/deep", 0o755))
	writeFiles(t, p.to, "own", "conf/deep/a.key", "conf/deep/a.key-wal")
	p.connect()
	p.expectFiles(map[string]string{".edgeraft/excluded/conf/deep/a.key": "own"})
	if len(p.config.SetAside()) != 1 {
		t.Error("nothing tells of the files")
	}

	back := map[string]string{"conf/deep/a.key": "own", "conf/deep/a.key-wal": "own"}
	check(t, os.MkdirAll(p.from+"/conf/deep", 0o755))
	p.expectFiles(back)

	check(t, os.Rename(p.from+"/conf", p.from+"/old"))
	writeFiles(t, p.from, "a file", "conf")
	p.expectFiles(map[string]string{"conf": "a file"})
	check(t, errors.Join(os.Remove(p.from+"/conf"), os.Rename(p.from+"/old", p.from+"/conf")))
	p.expectFiles(back)
	if _, err := os.Stat(p.to + "/.edgeraft"); err == nil {
		t.Error("an empty directory remains")
	}
}
