package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNightlyBackupReplacesOnlyItsOwn(t *testing.T) {
	fresh := backupOf(t, []byte("new state"))
	a := archiveAgent(t, fresh, len(fresh))
	own := backupOf(t, []byte("old state"))
	for name, c := range map[string]struct {
		old  []byte
		kept int
	}{
		"this cluster":    {own, 0},
		"another cluster": {backupFrom(t, "another", []byte("old state")), 1},
		"damaged":         {own[:len(own)-1], 1},
		"no backup":       {[]byte("a letter"), 1},
	} {
		file := filepath.Join(t.TempDir(), savedName)
		if err := os.WriteFile(file, c.old, 0o600); err != nil {
			t.Fatal(err)
		}
		first, second := a.run(t, "", "backup", "--overwrite", file), a.run(t, "", "backup", "--overwrite", file)
		kept, _ := filepath.Glob(file + ".kept-*")
		now, _ := os.ReadFile(file)
		if first.code != exitDone || second.code != exitDone || second.stderr != "" || len(kept) != c.kept || !bytes.Equal(now, fresh) {
			t.Errorf("%s: %+v, %+v, kept are %q", name, first, second, kept)
		}
		for _, path := range kept {
			if text, _ := os.ReadFile(path); !bytes.Equal(text, c.old) || !strings.Contains(first.stderr, path) {
				t.Errorf("%s: %s has %q, and the command said %q", name, path, text, first.stderr)
			}
		}
	}
}
