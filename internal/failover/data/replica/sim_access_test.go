package replica_test

import (
	"archive/tar"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// The extended attributes that the program sets.
const (
	tagAttribute = "user.tag"
	aclAttribute = "system.posix_acl_access"
)

// withACL ends the description of a file that has an ACL.
const withACL = "+acl"

// aclFor encodes the ACL of a file with mode 600 that one more user may read and write: posix_acl_xattr.h.
func aclFor(uid uint32) []byte {
	const version, nobody = 2, ^uint32(0)
	const owner, user, group, mask, other = 0x01, 0x02, 0x04, 0x10, 0x20
	acl := binary.LittleEndian.AppendUint32(nil, version)
	for _, e := range []struct {
		Tag, Rights uint16
		ID          uint32
	}{{owner, 6, nobody}, {user, 6, uid}, {group, 0, nobody}, {mask, 6, nobody}, {other, 0, nobody}} {
		acl, _ = binary.Append(acl, binary.LittleEndian, e) // it has a fixed size
	}
	return acl
}

// attribute returns "" for one that the file lacks.
func attribute(abs, name string) string {
	var value [256]byte
	size, _ := unix.Lgetxattr(abs, name, value[:])
	return string(value[:max(size, 0)])
}

// accessOnCard and accessInArchive describe the attributes of a file in the same words.
func accessOnCard(abs string) string {
	return describeAccess(attribute(abs, tagAttribute), attribute(abs, aclAttribute))
}

func accessInArchive(h *tar.Header) string {
	return describeAccess(h.PAXRecords["SCHILY.xattr."+tagAttribute], h.PAXRecords["SCHILY.acl.access"])
}

func describeAccess(tag, acl string) string {
	if acl != "" {
		return tag + withACL
	}
	return tag
}

// setAttribute does nothing on a tmpfs without attributes of users, as before Linux 6.6.
func setAttribute(abs, name string, value []byte) error {
	if err := unix.Setxattr(abs, name, value, 0); !errors.Is(err, unix.ENOTSUP) {
		return err
	}
	return nil
}

func TestAccessFollowsFailover(t *testing.T) {
	scene(t, setup{devices: 2}, map[string]int{"share/tax": 100, "fixed/notes": 100}, func(w *world, a, b *device) {
		acl := aclFor(12345)
		w.edit("setfacl", "share/tax", func(abs string) error { return unix.Setxattr(abs, aclAttribute, acl, 0) })
		w.edit("setfattr", "share/tax", func(abs string) error { return setAttribute(abs, tagAttribute, []byte("2026")) })
		w.edit("chmod", "share", func(abs string) error { return os.Chmod(abs, os.ModeSetgid|0o770) })
		w.edit("chmod", "fixed", func(abs string) error { return os.Chmod(abs, 0o555) })
		want := w.judge.last.state
		w.settle()
		w.export()
		a.cutPower()
		w.awaitRun(b)
		if wrong := exactly(want)(w.judge.last.state); wrong != "" || attribute(filepath.Join(b.folder, "share/tax"), aclAttribute) != string(acl) {
			w.fail("b has another ACL, or these differences: %s", wrong)
		}
	})
}
