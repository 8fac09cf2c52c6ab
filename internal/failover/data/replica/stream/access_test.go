package stream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// aclForUser lets the owner and one user read and write, and nobody else.
func aclForUser(uid uint32) []byte {
	const noID = 1<<32 - 1
	b := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range [][3]uint32{{0x01, 7, noID}, {0x02, 6, uid}, {0x04, 0, noID}, {0x10, 6, noID}, {0x20, 0, noID}} {
		b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, e[0]|e[1]<<16), e[2])
	}
	return b
}

func describeAttributes(t testing.TB, dir string) string {
	var text strings.Builder
	check(t, filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		for _, attribute := range []string{tree.AccessACL, tree.DefaultACL, "user.DOSATTRIB", "security.NTACL"} {
			value := make([]byte, 200)
			if n, err := syscall.Getxattr(name, attribute, value); err == nil {
				fmt.Fprintf(&text, "%s %s %x\n", name[len(dir):], attribute, value[:n])
			}
		}
		return err
	}))
	return text.String()
}

func (p *pair) convergeWithAttributes() {
	p.Helper()
	p.converge()
	if got, want := describeAttributes(p, p.to), describeAttributes(p, p.from); got != want {
		p.Fatalf("the standby has\n%s\nwant\n%s", got, want)
	}
	if p.reopen(); !p.store.Copy().Whole {
		p.Fatal("the standby takes its files for changed")
	}
	p.connect()
}

func TestAccessFollows(t *testing.T) {
	testenv.Root(t)
	p := newPair(t, t.TempDir())
	check(t, errors.Join(os.Mkdir(p.from+"/share", 0o700), syscall.Chmod(p.from+"/share", 0o2770),
		writeAt(p.from+"/share/older", 0, []byte("no ACL")), writeAt(p.from+"/tax", 0, []byte("secret")),
		syscall.Setxattr(p.from+"/share", tree.DefaultACL, aclForUser(1), 0), syscall.Setxattr(p.from+"/tax", tree.AccessACL, aclForUser(54321), 0),
		syscall.Setxattr(p.from+"/tax", "user.DOSATTRIB", []byte{0, 1}, 0), syscall.Setxattr(p.from+"/tax", "security.NTACL", []byte{4}, 0)))
	p.connect()
	p.convergeWithAttributes()

	check(t, errors.Join(writeAt(p.from+"/share/inherits", 0, nil), os.Mkdir(p.from+"/share/sub", 0o777), syscall.Chmod(p.from+"/share/sub", 0o555),
		syscall.Removexattr(p.from+"/tax", tree.AccessACL), syscall.Setxattr(p.from+"/tax", "user.DOSATTRIB", nil, 0)))
	p.convergeWithAttributes()

	check(t, syscall.Removexattr(p.from+"/share", tree.DefaultACL))
	p.convergeWithAttributes()
}

// A release that copied no ACLs has stored the same outline as if there were none.
func TestStandbyWithItsOwnACLStaysWhole(t *testing.T) {
	p := newPair(t, t.TempDir())
	check(t, errors.Join(os.Mkdir(p.from+"/d", 0o755), os.Chmod(p.from+"/d", 0o755)))
	p.connect()
	p.converge()
	check(t, errors.Join(syscall.Setxattr(p.to+"/d", tree.DefaultACL, aclForUser(1), 0), syscall.Chmod(p.to+"/d", 0o2555)))
	if p.reopen(); !p.store.Copy().Whole {
		t.Fatal("the copy is not whole")
	}
	p.connect()
	p.convergeWithAttributes()
}

func TestReadOnlyDirectoriesWithoutRoot(t *testing.T) {
	if os.Geteuid() == 0 {
		cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = []string{"TMPDIR=/tmp"}
		cmd.Dir = "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	p := newPair(t, t.TempDir())
	t.Cleanup(func() { check(t, exec.Command("/bin/chmod", "-R", "u+w", p.from, p.to).Run()) })
	modes := func(mode fs.FileMode) error {
		return errors.Join(os.Chmod(p.from, mode), os.Chmod(p.from+"/a", mode), os.Chmod(p.from+"/a/b", mode))
	}
	check(t, errors.Join(os.MkdirAll(p.from+"/a/b", 0o755), writeAt(p.from+"/a/b/f", 0, []byte("x")),
		syscall.Setxattr(p.from+"/a/b/f", "user.DOSATTRIB", []byte{1}, 0), os.Chmod(p.from+"/a/b/f", 0o444), modes(0o555)))
	p.connect()
	p.convergeWithAttributes()
	check(t, errors.Join(modes(0o755), os.Rename(p.from+"/a/b/f", p.from+"/a/g"), os.Symlink("g", p.from+"/link"),
		syscall.Setxattr(p.from+"/a", "user.DOSATTRIB", []byte{2}, 0), modes(0o555)))
	p.convergeWithAttributes()
	check(t, errors.Join(modes(0o755), os.RemoveAll(p.from+"/a"), os.Chmod(p.from, 0o555)))
	p.convergeWithAttributes()
}

func TestCheckMeta(t *testing.T) {
	testenv.Root(t)
	bare := t.TempDir()
	check(t, syscall.Mount("none", bare, "ramfs", 0, "")) // it has no extended attributes
	defer syscall.Unmount(bare, syscall.MNT_DETACH)
	folders, err := tree.Open(tree.Layout{Dirs: []string{t.TempDir(), bare}, Owners: tree.ByName})
	check(t, err)
	defer folders.Close()
	acl := func(user string) string {
		return "user::rw-\nuser:" + user + ":rw-\ngroup::---\nmask::rw-\nother::---\n"
	}
	for _, c := range []struct{ path, name, value, want string }{
		{"0/d", tree.DefaultACL, acl("root"), "<nil>"},
		{"0/d", "user.x", "y", "<nil>"},
		{"0/d", tree.AccessACL, acl("stranger"), `no user "stranger"`},
		{"1/d", tree.AccessACL, acl("root"), "/d: this device cannot store"},
		{"1/d", tree.DefaultACL, acl("root"), "/d: this device cannot store"},
		{"1/d", "user.x", "y", "/d: this device cannot store"},
	} {
		attributes, err := tree.NewAttributes(map[string]string{c.name: c.value})
		check(t, err)
		if err := folders.CheckMeta(c.path, tree.Meta{Kind: tree.Dir, Attributes: attributes}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if folders.CheckMeta("0/f", tree.Meta{Kind: tree.File, Owner: "stranger:root"}) == nil {
		t.Error("an unknown owner is accepted")
	}
}

// The operations come as from a holder whose system and file system have every date.
func TestDatesThatAStandbyCannotSet(t *testing.T) {
	for _, year := range []int{1960, 2040, 2300, 2480} {
		p := newPair(t, t.TempDir())
		p.connect()
		p.send()
		seconds := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
		meta := tree.Meta{Kind: tree.File, Mode: 0o644, ModTime: seconds * int64(time.Second)}
		check(t, p.store.Folders().CheckMeta("0/f", meta))
		check(t, p.store.Receive(t.Context(), []tree.Op{{Verb: tree.Put, Path: "0/f", Meta: meta}}))
		v, err := p.source.Capture(t.Context())
		check(t, err)
		v.Number++
		v.Sums = p.store.Index().Sums()
		check(t, p.store.Commit(t.Context(), p.sender.Offer.Commit(v, p.store.Copy().Safe)))
		check(t, p.store.Checkpoint(t.Context()))
		if p.reopen(); !p.store.Copy().Whole {
			t.Errorf("a file of %d keeps the standby from taking over", year)
		}
	}
}
