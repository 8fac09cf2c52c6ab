package conffile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// folder returns a folder with these files, which does not count as one of the system.
func folder(t *testing.T, files map[string]string) string {
	before := ofDevice
	ofDevice = []string{"/dev"}
	t.Cleanup(func() { ofDevice = before })
	dir := Resolve(testenv.ShortDir(t))
	for name, text := range files {
		put(t, filepath.Join(dir, name), text)
	}
	return dir
}

func put(t *testing.T, path, text string) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyTheMeaningOfATextCounts(t *testing.T) {
	path := filepath.Join(folder(t, nil), "a.conf")
	var r Reader
	sum := func(text string) string {
		put(t, path, text)
		return r.Text(path, false)[0].Sum
	}
	first := sum("port 1\n  nested\n")
	if got := sum("# why\r\nport 1 \r\n\r\n; so\r\n  nested"); got != first {
		t.Errorf("a comment or a line end counts: %s", got)
	}
	for _, other := range []string{"port 22\n  nested\n", "port 1\nnested\n", "port 1\n  nested\n#include x\n"} {
		if sum(other) == first {
			t.Errorf("%q makes no difference", other)
		}
	}
}

func TestFolderHasOnlyConfiguration(t *testing.T) {
	dir := folder(t, map[string]string{
		"a.conf": "a", "conf.d/b": "b", "a.conf~": "", "a.conf.dpkg-dist": "", ".git/HEAD": "", "state.db": "\x00", "data/c": "",
		"large": strings.Repeat("x", maxTextBytes+1),
	})
	r := Reader{Follows: []string{dir + "/data"}}
	var names []string
	for _, s := range r.Folder(dir) {
		names = append(names, strings.TrimPrefix(s.Name, dir))
	}
	if !slices.Equal(names, []string{"/a.conf", "/conf.d/b"}) {
		t.Error(names)
	}
	for i := range maxEntries {
		put(t, fmt.Sprint(dir, "/many/", i), "")
	}
	if got := r.Folder(dir); len(got) > 0 {
		t.Errorf("a folder with data has %d settings", len(got))
	}
}

func TestProgramHasAnArchitectureUnlessItIsAScript(t *testing.T) {
	dir := folder(t, map[string]string{"script": "#!/bin/sh\n", "binary": "\x7fELF\x00"})
	var r Reader
	script, binary := r.Program(dir+"/script"), r.Program(dir+"/binary")
	if len(script) != 1 || script[0].Arch != "" || len(binary) != 1 || binary[0].Arch == "" {
		t.Errorf("%v, %v", script, binary)
	}
}

func TestContent(t *testing.T) {
	dir := folder(t, map[string]string{"full/file": ""})
	if err := os.Symlink(dir+"/full", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]profile.Content{
		dir + "/link": profile.Folder, dir + "/link/file": profile.File, dir + "/link/none": profile.Nothing,
		testenv.ShortDir(t): profile.EmptyFolder, "/dev/null": profile.Special,
	} {
		if _, got := Look(path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
	if got := Resolve(dir + "/link/none/deep"); got != dir+"/full/none/deep" {
		t.Error(got)
	}
}

func TestShareCountsOnlyWhereItCanBeMounted(t *testing.T) {
	const root, fstab = "1 0 8:1 / / rw - ext4 /dev/sda rw\n", "nas:/a /mnt/no/nas nfs defaults\n"
	for kind, want := range map[string]profile.Content{"nfs4": profile.Share, "autofs": profile.Share, "ext4": profile.Nothing} {
		if _, got := look("/mnt/no/nas/movies", mounts.Parse(root+"2 1 0:9 / /mnt/no/nas rw - "+kind+" x rw\n"), fstab); got != want {
			t.Errorf("%s: %q", kind, got)
		}
	}
}

func TestNothingIsReadBehindALinkOfAUser(t *testing.T) {
	testenv.Root(t)
	dir := t.TempDir()
	if err := errors.Join(os.Symlink("secret", dir+"/link"), os.Lchown(dir+"/link", 4711, 4711)); err != nil {
		t.Fatal(err)
	}
	sums := map[string]bool{}
	for _, text := range []string{"one", "other"} {
		if err := os.WriteFile(dir+"/secret", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		sums[new(Reader).read(dir+"/link", true, textSum)[0].Sum] = true
	}
	if len(sums) != 1 {
		t.Error("the sum tells the content")
	}
}

func TestArchitecture(t *testing.T) {
	dir := t.TempDir()
	for text, want := range map[string]string{
		"\x7fELF\x01\x01\x01" + strings.Repeat("\x00", 9) + "\x02\x00\x28\x00": "arm",
		"#!/usr/bin/perl -w\nexec 'postgres';\n":                               machineOf("/bin/sh"),
	} {
		if err := os.WriteFile(dir+"/program", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := Architecture(dir + "/program"); got != want || got == "" {
			t.Errorf("%q is %q", text, got)
		}
	}
}
