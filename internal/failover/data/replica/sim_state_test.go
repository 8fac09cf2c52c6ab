package replica_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// damageBit is set in a byte of the data that a card has damaged. The program writes only 7-bit bytes, so the
// judge sees both the damage and the content that was meant.
const damageBit = 0x80

// entry is a file, a directory or a link, without its damage.
type entry struct {
	kind    byte // as in tar
	mode    int64
	size    int
	content string // a checksum, or the target of a link
	access  string // the extended attributes of a file
}

func (e entry) String() string {
	if e.kind == 0 {
		return "nothing"
	}
	return fmt.Sprintf("%c/%o/%d/%s%s", e.kind, e.mode, e.size, e.content, e.access)
}

// state is the content of the folder at one instant. It is read without the product's code.
type state struct {
	entries map[string]entry
	damage  map[string][]int  // offsets by path
	stamps  map[string]string // of the files on a card
	key     string            // equal for equal entries
}

func newState() *state {
	return &state{entries: map[string]entry{}, damage: map[string][]int{}, stamps: map[string]string{}}
}

func (s *state) addFile(name string, mode int64, access string, content []byte) {
	if leftByLook(name, len(content)) {
		return
	}
	if strings.HasSuffix(access, withACL) {
		mode &= 0o700 // an archive narrows the other bits, in case it is unpacked without its ACLs
	}
	for i, b := range content {
		if b&damageBit != 0 {
			content[i] &^= damageBit
			s.damage[name] = append(s.damage[name], i)
		}
	}
	s.entries[name] = entry{kind: tar.TypeReg, mode: mode, size: len(content), access: access, content: fmt.Sprintf("%08x", crc32.ChecksumIEEE(content))}
}

func (s *state) seal() *state {
	h := fnv.New64a()
	for _, name := range s.names() {
		fmt.Fprintln(h, name, s.entries[name])
	}
	s.key = fmt.Sprintf("%010x", h.Sum64()>>24)
	return s
}

func (s *state) names() []string { return slices.Sorted(maps.Keys(s.entries)) }

func (s *state) namesOf(kind byte) []string {
	return slices.DeleteFunc(s.names(), func(name string) bool { return s.entries[name].kind != kind })
}

// except returns the state without some entries.
func (s *state) except(names map[string]bool) *state {
	rest := newState()
	for name, e := range s.entries {
		if !names[name] {
			rest.entries[name] = e
		}
	}
	return rest.seal()
}

// differences describes each entry in which s differs from want.
func (s *state) differences(want *state) (all []string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(s.names(), want.names()...)))) {
		if s.entries[name] != want.entries[name] {
			all = append(all, fmt.Sprintf("%q is %v instead of %v", name, s.entries[name], want.entries[name]))
		}
	}
	return all
}

// readFolder takes each file with an unchanged stamp from known, which may be nil.
func readFolder(dir string, known *state) (*state, error) {
	s := newState()
	err := filepath.Walk(dir, func(abs string, info fs.FileInfo, err error) error {
		if err != nil || abs == dir {
			return err
		}
		name := abs[len(dir)+1:]
		st := info.Sys().(*syscall.Stat_t)
		mode := int64(st.Mode & 0o7777)
		switch info.Mode().Type() {
		case fs.ModeDir:
			s.entries[name] = entry{kind: tar.TypeDir, mode: mode}
			return nil
		case fs.ModeSymlink:
			target, err := os.Readlink(abs)
			s.entries[name] = entry{kind: tar.TypeSymlink, content: target}
			return err
		}
		if leftByLook(name, int(info.Size())) {
			return nil
		}
		s.stamps[name] = fmt.Sprint(st.Ino, st.Mode, st.Size, st.Mtim, st.Ctim)
		if known != nil && known.stamps[name] == s.stamps[name] {
			s.entries[name] = known.entries[name]
			if offsets := known.damage[name]; offsets != nil {
				s.damage[name] = offsets
			}
			return nil
		}
		content, err := os.ReadFile(abs)
		s.addFile(name, mode, accessOnCard(abs), content)
		return err
	})
	return s.seal(), err
}

// eachMember visits the members of an archive that are in the folder of any device, by their names in it.
func eachMember(archive []byte, visit func(name string, h *tar.Header, content []byte) error) error {
	r := tar.NewReader(bytes.NewReader(archive))
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		_, name, ok := strings.Cut(path.Clean(h.Name)+"/", folderSuffix+"/")
		if !ok {
			return fmt.Errorf("the archive has %q, which is outside of the folder", h.Name)
		}
		content := make([]byte, h.Size)
		if _, err := io.ReadFull(r, content); err != nil {
			return err
		}
		if err := visit(strings.TrimSuffix(name, "/"), h, content); err != nil {
			return err
		}
	}
}

func readArchive(archive []byte) (*state, error) {
	s := newState()
	err := eachMember(archive, func(name string, h *tar.Header, content []byte) error {
		switch {
		case name == "":
		case h.Typeflag == tar.TypeReg:
			s.addFile(name, h.Mode, accessInArchive(h), content)
		case h.Typeflag == tar.TypeSymlink:
			s.entries[name] = entry{kind: h.Typeflag, content: h.Linkname}
		default:
			s.entries[name] = entry{kind: h.Typeflag, mode: h.Mode}
		}
		return nil
	})
	return s.seal(), err
}

// relocate gives an archive the paths of another folder. Real devices share their paths, and these cannot.
func relocate(archive []byte, folder string) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	err := eachMember(archive, func(name string, h *tar.Header, content []byte) error {
		h.Name = path.Join(folder, name)[1:]
		h.Format = tar.FormatUnknown
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		_, err := w.Write(content)
		return err
	})
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}
