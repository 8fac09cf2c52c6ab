package tree

import (
	"os/exec"
	"path/filepath"
	"testing"
)

func TestCensusTellsARestoreFromAnAddition(t *testing.T) {
	for script, want := range map[string]bool{
		"true": false,
		"tar cf ../backup.tar . && cp -al . ../linked": false,
		"echo new >sub/added":                          false,
		"echo more >>program.log":                      false,
		"mv ../data ../old && cp -a ../old ../data":    false,
		": >db": true,
		"echo other >db && touch -d 2020-01-01 db": true,
		"rm sub/page":       true,
		"mv ../data ../old": true,
		"mv ../data ../old && mkdir ../data && cp -a ../old/db ../data": true,
	} {
		dir := filepath.Join(t.TempDir(), "data")
		shell := func(script string) {
			if out, err := exec.Command("sh", "-ec", `mkdir -p "$0"; cd "$0"; `+script, dir).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", script, err, out)
			}
		}
		shell("mkdir sub; echo whole >db; echo text >sub/page; echo line >program.log")
		census := TakeCensus(t.Context(), Layout{Dirs: []string{dir}, Exclude: []string{"*.log"}})
		shell(script)
		if at, err := census.Altered(t.Context()); err != nil || at.IsZero() == want {
			t.Errorf("%s: %v, %v", script, at, err)
		}
	}
}
