package tree

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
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
		shellIn(t, dir, "mkdir sub; echo whole >db; echo text >sub/page; echo line >program.log")
		census := TakeCensus(t.Context(), Layout{Dirs: []string{dir}, Exclude: []string{"*.log"}})
		shellIn(t, dir, script)
		if at, err := census.Altered(t.Context()); err != nil || at.IsZero() == want {
			t.Errorf("%s: %v, %v", script, at, err)
		}
	}
}

func TestCensusLetsAReaderRecoverADatabase(t *testing.T) {
	testenv.Command(t, "sqlite3", "sqlite3")
	const killed = `sqlite3 db "PRAGMA journal_mode=wal" "CREATE TABLE t AS SELECT zeroblob(99999)" ".system kill -KILL \$PPID" || test -s db-wal`
	for script, want := range map[string]bool{
		`sqlite3 db ".backup ../copy" && test ! -e db-wal`: false,
		`sqlite3 -readonly db "SELECT count(*) FROM t"`:    false,
		`rm db-wal db-shm`: true,
		`sqlite3 db ".backup ../copy" && head -c 8192 ../copy >db`: true,
		`sqlite3 db ".backup ../copy" && rm attachment`:            true,
	} {
		dir := filepath.Join(t.TempDir(), "data")
		shellIn(t, dir, "echo text >attachment; "+killed)
		census := TakeCensus(t.Context(), Layout{Dirs: []string{dir}})
		shellIn(t, dir, script)
		if at, err := census.Altered(t.Context()); err != nil || at.IsZero() == want {
			t.Errorf("%s: %v, %v", script, at, err)
		}
	}
}

func shellIn(t *testing.T, dir, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", `mkdir -p "$0"; cd "$0"; `+script, dir).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}
