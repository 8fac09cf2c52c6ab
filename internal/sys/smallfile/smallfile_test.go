package smallfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	_ "github.com/edgeraft/edgeraft/internal/test/testenv" // sets the umask
)

func TestReplace(t *testing.T) {
	dir := t.TempDir()
	path, other := filepath.Join(dir, "file"), filepath.Join(dir, "file.new")
	if err := os.WriteFile(other, []byte("precious"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, filepath.Join(dir, ".file.new")); err != nil { // a trap
		t.Fatal(err)
	}
	for _, text := range []string{"one", "two"} {
		if err := Replace(path, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadSecret(path, 3); err != nil || string(got) != text {
			t.Errorf("%q, %v", got, err)
		}
	}
	if _, err := Read(path, 2); err == nil {
		t.Error("a file above the limit was read")
	}
	if got, err := Read(other, 100); err != nil || string(got) != "precious" {
		t.Errorf("another file was changed: %q, %v", got, err)
	}
	if _, err := ReadSecret(other, 100); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a secret that others may read: %v", err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 2 {
		t.Errorf("%v, %v", left, err)
	}
}
