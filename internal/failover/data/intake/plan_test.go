package intake

import (
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// planOf runs a script that prints an archive, beside a folder named data. change may alter the Survey of that folder.
func planOf(t *testing.T, script string, change func(*Survey), folders ...string) (*Plan, error) {
	t.Helper()
	dir := testenv.ShortDir(t)
	run := func(script string) []byte {
		cmd := exec.Command("sh", "-ec", "umask 022; "+script)
		cmd.Dir = dir
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", script, err)
		}
		return out
	}
	run("mkdir -p data/conf; printf A >data/conf/a; printf D >data/db")
	layout := tree.Layout{Dirs: []string{dir + "/data"}, Owners: tree.ByNumber}
	survey, err := TakeSurvey(t.Context(), layout, dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(&survey)
	}
	archive := bytes.NewReader(run(script))
	return NewPlan(io.NewSectionReader(archive, 0, archive.Size()), folders, Device{Places: [][]string{layout.Dirs}, Owners: layout.Owners, Survey: survey})
}

func listing(t *testing.T, plan *Plan, verb tree.Verb, describe func(tree.Op) string) string {
	t.Helper()
	var words []string
	err := plan.Each(func(op tree.Op) error {
		if op.Verb == verb && op.Offset == 0 {
			words = append(words, op.Path+"="+describe(op))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestArchivesAsPeopleMakeThem(t *testing.T) {
	const same = "0/conf/a=A 0/db=D"
	for _, c := range []struct{ script, want string }{
		{"tar -C data -c .", same},
		{"tar -c data", same},
		{"tar -cz ./data", same},
		{"tar -c $PWD/data", same},
		{"cd data; tar -c *", same},
		{"cd data; tar -c ./*", same},
		{"cd data; tar -c conf/a db db", same},
		{"tar -cz data; head -c 512 /dev/zero", same},
		{"cd data; find . -type f | tar -cT -", same},
		{"tar -cf t data; printf N >data/db; tar -rf t data/db; cat t", "0/conf/a=A 0/db=N"},
		{"ln data/db data/e; tar -cz data", same + " 0/e=D"},
		{"truncate -s 9M data/db; ln data/db data/e; tar -czS data", same + " 0/e=D"},
		{`cd data; printf '\0\5\26\7' | tee ._. >conf/._a; printf O >._own; tar -c ._. --hard-dereference .`, "0/._own=O " + same},
	} {
		expectContent(t, c.script, c.want)
	}
}

// expectContent imports an archive into a filled and into an empty folder.
func expectContent(t *testing.T, script, want string, folders ...string) {
	t.Helper()
	for _, change := range []func(*Survey){nil, func(s *Survey) { s.Landmarks = nil }} {
		plan, err := planOf(t, script, change, folders...)
		if err != nil {
			t.Errorf("%s: %v", script, err)
			continue
		}
		if got := listing(t, plan, tree.Write, func(op tree.Op) string { return string(op.Data[:1]) }); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

func TestRefusalNamesTheOptionThatSettlesADoubt(t *testing.T) {
	const same = "0/conf/a=A 0/db=D"
	for _, c := range []struct{ script, folder, want string }{
		{"mv data backup; tar -c backup", "backup", same},
		{"tar -c .", "data", same},
		{"echo >compose.yaml; tar -c .", "data", same},
		{"mkdir -p home/pi; mv data home/pi; tar -c home", "home/pi/data", same},
		{"mkdir -p home/pi; mv data home/pi; echo >notes; tar -c notes home/pi/data", "home/pi/data", same},
		{"tar -C data -c conf", ".", "0/conf/a=A"},
	} {
		if _, err := planOf(t, c.script, nil); !strings.Contains(fmt.Sprint(err), "`--folder "+c.folder+"`") {
			t.Errorf("%s: got %v, want advice for %s", c.script, err, c.folder)
		}
		expectContent(t, c.script, c.want, c.folder)
	}
}

func TestPlanNamesWhatArrivesGoesAndIsLeftOut(t *testing.T) {
	const script = "mkdir etc; touch etc/hosts; cd data; rm -r conf; mkdir cache new; touch 3.log cache/4.log new/5.log old old-wal db-wal; tar -cC .. ."
	plan, err := planOf(t, script, func(s *Survey) { s.Exclude = []string{"*.log", "/cache", "old", "db-wal"} }, "data")
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(plan.Changes[0].Arrive, plan.Changes[0].Go, plan.Excluded, plan.Skipped, plan.Files)
	if want := "[db db-wal new] [conf] [data/3.log data/cache data/new/5.log data/old data/old-wal] [etc] 2"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRefusals(t *testing.T) {
	smallDisk := func(s *Survey) { s.StateDisk.Bytes = 2 << 20 }
	for _, c := range []struct {
		script string
		change func(*Survey)
		want   string
	}{
		{`printf '\3757zXZ\0'`, nil, "unxz"},
		{`printf 'PK\3\4'`, nil, "zip archive"},
		{"tar -cz data | head -c -3", nil, "incomplete"},
		{"tar -cz data | head -c -8; printf 12345678", nil, "checksum"},
		{"tar -c /etc/passwd", nil, "in doubt"},
		{"truncate -s 200G data/db; tar -c data/db | head -c 9999 | gzip", smallDisk, "unpacks to at least 200"},
		{"truncate -s 9M data/db; tar -czS data", smallDisk, "<nil>"},
		{"truncate -s 9M data/db; tar -czS --posix data", smallDisk, "<nil>"},
		{"head -c 1M /dev/urandom >data/db; tar -c data", smallDisk, "make room"},
		{"truncate -s 9M data/db; tar -c data", smallDisk, "<nil>"},
		{"cd data; touch 1 2; tar -c .", func(s *Survey) { s.Disks[0].Inodes = 1 }, "inodes"},
		{"cd data; touch $(seq 2000); tar -c .", func(s *Survey) { s.Memory = 25 << 20 }, "memory"},
	} {
		if _, err := planOf(t, c.script, c.change); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.script, err, c.want)
		}
	}
}

func TestOwnersFitThePresentData(t *testing.T) {
	present := func(s *Survey) {
		var b tree.Batch
		b.Add(tree.Op{Verb: tree.Put, Path: "0", Meta: tree.Meta{Kind: tree.Dir, Mode: 0o770, Owner: "0:7"}})
		b.Add(tree.Op{Verb: tree.Put, Path: "0/conf", Meta: tree.Meta{Kind: tree.Dir, Mode: 0o755, Owner: "8:8"}})
		s.Landmarks = b.Bytes
	}
	for _, c := range []struct{ script, want string }{
		{"tar -c --owner 501 --group 20 data", "0/conf/a=8:8,644 0/conf=8:8,755 0/db=0:7,664 0=0:7,770"},
		{"tar -cf t --owner 0 --group 0 data; tar -rf t --owner 8 --group 8 data/db; cat t", "0/conf/a=8:8,644 0/conf=8:8,755 0/db=8:8,644 0=0:7,770"},
	} {
		plan, err := planOf(t, c.script, present)
		if err != nil {
			t.Fatal(err)
		}
		if got := listing(t, plan, tree.Put, func(op tree.Op) string { return fmt.Sprintf("%s,%o", op.Meta.Owner, op.Meta.Mode) }); got != c.want {
			t.Errorf("%s: got %q, want %q", c.script, got, c.want)
		}
	}
}
