package safepath

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const user = 4711

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// home returns a folder of root with the folder "home" of a user, and with "secret/file".
func home(t *testing.T) string {
	testenv.Root(t)
	top := t.TempDir()
	must(t, os.Mkdir(top+"/home", 0o755))
	must(t, os.Chown(top+"/home", user, user))
	must(t, os.Mkdir(top+"/secret", 0o700))
	must(t, os.WriteFile(top+"/secret/file", []byte("text"), 0o600))
	return top
}

func link(t *testing.T, target, name string, owner int) {
	must(t, os.Symlink(target, name))
	must(t, os.Lchown(name, owner, owner))
}

func TestOnlyLinksOfRootAreFollowed(t *testing.T) {
	top := home(t)
	link(t, "../secret", top+"/home/roots", 0)
	link(t, "../secret", top+"/home/users", user)
	link(t, top+"/home/users", top+"/indirect", 0)
	link(t, top+"/secret", top+"/first", 0)
	must(t, os.Link(top+"/first", top+"/home/second"))
	t.Chdir(top)
	for dir, refused := range map[string]bool{"home/roots": false, "first": false, "home/users": true, "indirect": true, "home/second": true, "home/users/../secret": true} {
		_, resolve := Resolve(dir + "/file")
		_, open := Open(dir+"/file", os.O_RDONLY)
		_, root := OpenRoot(dir)
		for _, err := range []error{resolve, open, root, MkdirAll(dir+"/new", 0o755)} {
			if IsRefused(err) != refused || (err == nil) == refused {
				t.Errorf("%s: %v", dir, err)
			}
		}
		if err := os.Remove("secret/new"); (err != nil) != refused {
			t.Errorf("%s: the new folder: %v", dir, err)
		}
	}
}

func TestRootsLinksLeadWhereTheKernelGoes(t *testing.T) {
	testenv.Slow(t)
	names := []string{"a", "b", "l", "m", "file", ".", "..", ""}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		top := filepath.Join(t.TempDir(), "1/2/3/4/5/6")
		some := func() string {
			parts := []string{[]string{top, "."}[random.IntN(2)]}
			for range random.IntN(4) {
				parts = append(parts, names[random.IntN(len(names))])
			}
			return strings.Join(parts, "/")
		}
		must(t, os.MkdirAll(top+"/a/b", 0o755))
		for _, dir := range []string{top, top + "/a", top + "/a/b"} {
			must(t, os.WriteFile(dir+"/file", nil, 0o600))
			must(t, os.Symlink(some(), dir+"/l"))
			must(t, os.Symlink(some(), dir+"/m"))
		}
		t.Chdir(top)
		for range 50 {
			path := some()
			want, wantErr := os.Stat(path)
			resolved, err := Resolve(path)
			if wantErr != nil {
				if !errors.Is(err, errors.Unwrap(wantErr)) {
					t.Fatalf("seed %d: %s: %v, want %v", seed, path, err, wantErr)
				}
				continue
			}
			if got, _ := os.Lstat(resolved); err != nil || !os.SameFile(got, want) {
				t.Fatalf("seed %d: %s leads to %s: %v", seed, path, resolved, err)
			}
		}
	}
}

func TestAnOpenFolderStaysWhenItsNameIsTaken(t *testing.T) {
	top := home(t)
	dir, err := MakeDir(top+"/home/journal", 0o700)
	must(t, err)
	defer dir.Close()
	must(t, os.Rename(top+"/home/journal", top+"/home/moved"))
	link(t, top+"/secret", top+"/home/journal", user)
	must(t, os.WriteFile(dir.Path("file"), []byte("new"), 0o600))
	if text, _ := os.ReadFile(top + "/secret/file"); string(text) != "text" {
		t.Errorf("the file behind the link has %q", text)
	}
	if text, _ := os.ReadFile(top + "/home/moved/file"); string(text) != "new" {
		t.Errorf("the file in the folder has %q", text)
	}
}

func TestNoFolderIsMadeBehindALinkWithoutTarget(t *testing.T) {
	top := t.TempDir()
	must(t, os.Symlink(top+"/usb/data", top+"/link"))
	if err := MkdirAll(top+"/link/new", 0o700); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestAPipeOfTheShellIsOpened(t *testing.T) {
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()
	f, err := Open(fmt.Sprint("/dev/fd/", r.Fd()), os.O_RDONLY)
	must(t, err)
	defer f.Close()
	_, err = w.WriteString("text")
	must(t, err)
	must(t, w.Close())
	if text, _ := io.ReadAll(f); string(text) != "text" {
		t.Errorf("read %q", text)
	}
}
