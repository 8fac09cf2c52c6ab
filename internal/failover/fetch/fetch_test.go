package fetch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill replaces the content of a folder.
func fill(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	must(t, os.RemoveAll(dir))
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o640))
	}
}

func TestStandbyGetsTheFilesAndKeepsItsOwn(t *testing.T) {
	testenv.Root(t)
	dir := filepath.Join(t.TempDir(), "wiki")
	spec := service.Spec{Compose: dir + "/compose.yaml", Meant: []string{"NODE", dir + "/local.env"}}
	const file = "env_file: [conf/db.env, local.env]\n"
	fill(t, dir, map[string]string{"compose.yaml": file, ".env": "TAG=2\nNODE=kitchen\n", "conf/db.env": "A=1\n", "local.env": "kitchen"})
	sum, err := compose.Sum(spec)
	must(t, err)
	bundle, err := Pack(spec, nil)
	must(t, err)

	fill(t, dir, map[string]string{"compose.yaml": file, "compose.override.yaml": "old", ".env": "TAG=1\nexport NODE=attic\n", "local.env": "attic"})
	changes, err := Plan(spec, bundle)
	must(t, err)
	var kept []string
	for _, c := range changes {
		path, err := c.Apply(spec, time.Now())
		must(t, err)
		text, _ := os.ReadFile(path)
		kept = append(kept, string(text))
	}
	if want := []string{"TAG=1\nexport NODE=attic\n", "", "old"}; !slices.Equal(kept, want) {
		t.Errorf("kept are %q", kept)
	}
	for name, want := range map[string]string{".env": "TAG=2\nexport NODE=attic\n", "conf/db.env": "A=1\n", "local.env": "attic"} {
		if got, err := read(spec, filepath.Join(dir, name)); err != nil || string(got.Text) != want || got.Mode != 0o640 {
			t.Errorf("%s: %q, %v, %v", name, got.Text, got.Mode, err)
		}
	}
	if now, _ := compose.Sum(spec); now != sum {
		t.Error("the Compose files still differ")
	}
	if again, err := Plan(spec, bundle); err != nil || len(again) > 0 {
		t.Errorf("a second fetch would change %v, %v", again, err)
	}
}

func TestNoFileOutsideOfTheProjectTravels(t *testing.T) {
	top := t.TempDir()
	fill(t, top, map[string]string{"secret": "x", "etc/secret": "x", "wiki/compose.yaml": "env_file: [../secret, conf/secret]\n"})
	spec := service.Spec{Compose: top + "/wiki/compose.yaml"}
	must(t, os.Symlink(top+"/secret", top+"/wiki/.env"))
	must(t, os.Symlink(top+"/etc", top+"/wiki/conf"))
	bundle, err := Pack(spec, nil)
	if err != nil || len(bundle.Files) != 1 || len(bundle.Withheld) != 3 {
		t.Errorf("%+v, %v", bundle, err)
	}
	for _, path := range []string{"/secret", "/new", "/wiki/../new", "/wiki/conf/new", "/wiki/.env", "/wiki"} {
		if changes, err := Plan(spec, Bundle{Files: []File{{Path: top + path}}}); err == nil {
			t.Errorf("%s: %+v", path, changes)
		}
	}
}

func TestLinesOfAChange(t *testing.T) {
	for _, c := range [][3]string{
		{"a\nb\nc\n", "a\nx\nc\n", "- b|+ x"},
		{"a\r\nb\r\n", "a\nb\nc", "+ c"},
		{"a\nb\nc\nd", "b\nc\nd\na", "- a|+ a"},
		{"a\nb", "a", "- b"},
	} {
		change := Change{Old: &File{Text: []byte(c[0])}, New: &File{Text: []byte(c[1])}}
		if got := strings.Join(change.Lines(), "|"); got != c[2] {
			t.Errorf("%q: %q", c, got)
		}
	}
}
