package archive

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"unique"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// maxBuffered is the size up to which a file with several names is kept in memory. A larger one is read once for each.
const maxBuffered = 8 << 20

// ErrLeaves means that an archive has an entry outside of the folders.
var ErrLeaves = errors.New("it lies outside of the service's folders")

var errChanged = errors.New("the archive has changed since it was checked")

// Target describes the folders into which an archive goes.
type Target struct {
	Places [][]string // the folders on each device, first on that of the import
	Owners tree.Ownership
	// Present has the entries at the top of the folders today. It may have more.
	Present map[string]tree.Meta
}

// Reader is an archive that stays within the folders.
type Reader struct {
	// Exported is true for an archive of a Writer.
	Exported bool
	// AppleDoubles counts the files with macOS metadata, which are left out.
	AppleDoubles int
	// Writable is true if any file may be written by its owner.
	Writable bool

	in      *io.SectionReader
	target  Target
	folders []string // as the archive names them
	entries map[string]entry
}

// entry is what the archive leaves at a path.
type entry struct {
	member int // that has its content, or 0 for a directory that is only implied
	kind   tree.Kind
	size   int64
	owner  unique.Handle[string]
}

// Open checks an archive, and finds its layout. Its paths begin at /, at the parent of the folders, or within a
// single folder.
func Open(in *io.SectionReader, target Target) (*Reader, error) {
	first := new(tar.Header)
	err := scan(in, func(_ int, h *tar.Header, content io.Reader) error {
		if isAppleDouble(h, content) {
			return nil
		}
		first = h
		return errStop
	})
	if err != nil {
		return nil, err
	}
	// All tar programs end the name of a directory with a slash. A Writer does not, and begins with a folder.
	exported := first.Typeflag == tar.TypeDir && !strings.HasSuffix(first.Name, "/") && first.Name != "."
	layouts := target.Places
	if !exported && !path.IsAbs(first.Name) {
		layouts = slices.Concat(layouts, relativeLayouts(target.Places[0], first))
	}
	var outside error
	for i, folders := range layouts {
		r := &Reader{Exported: exported, in: in, target: target, folders: folders, entries: map[string]entry{}}
		switch err := r.list(); {
		case errors.Is(err, ErrLeaves):
			outside = cmp.Or(outside, err)
		case err != nil:
			return nil, err
		case i < len(target.Places) || i == len(layouts)-1 || r.wrapsFolder():
			return r, nil
		}
	}
	return nil, fmt.Errorf("%w (%s); `tar -C FOLDER -cf FILE .` packs one folder", outside, strings.Join(target.Places[0], ", "))
}

// relativeLayouts returns the names that the folders may have in an archive that does not begin at /.
func relativeLayouts(folders []string, first *tar.Header) [][]string {
	if len(folders) == 1 {
		if top := path.Clean(first.Name); first.Typeflag == tar.TypeDir && top != "." && !strings.Contains(top, "/") {
			return [][]string{{"/" + top}, {"/"}}
		}
		return [][]string{{"/"}}
	}
	var names []string
	for _, folder := range folders {
		name := "/" + path.Base(folder)
		if slices.Contains(names, name) {
			return nil
		}
		names = append(names, name)
	}
	return [][]string{names}
}

// wrapsFolder reports whether the only directory at the top of the archive is the folder itself, not a subfolder.
func (r *Reader) wrapsFolder() bool {
	named := slices.ContainsFunc(r.target.Places, func(folders []string) bool { return "/"+path.Base(folders[0]) == r.folders[0] })
	familiar := slices.ContainsFunc(r.Top(), r.exists)
	if r.exists("0" + r.folders[0]) {
		return named && familiar
	}
	return named || familiar
}

func (r *Reader) exists(p string) bool { return r.target.Present[p].Kind != 0 }

// Top returns the sorted paths directly below the folders.
func (r *Reader) Top() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.entries)), func(p string) bool { return strings.Count(p, "/") != 1 })
}

// All yields the kind, size and owner of each entry, in no order.
func (r *Reader) All() iter.Seq2[string, tree.Meta] {
	return func(yield func(string, tree.Meta) bool) {
		for p, e := range r.entries {
			if e.member != 0 && !yield(p, tree.Meta{Kind: e.kind, Size: e.size, Owner: e.owner.Value()}) {
				return
			}
		}
	}
}

// isAppleDouble recognizes a file in which macOS stores the attributes of another one (RFC 1740).
func isAppleDouble(h *tar.Header, content io.Reader) bool {
	if h.Typeflag != tar.TypeReg || !strings.HasPrefix(path.Base(h.Name), "._") {
		return false
	}
	magic, _ := io.ReadAll(io.LimitReader(content, 4)) // the next header repeats a failure
	return string(magic) == "\x00\x05\x16\x07"
}

func (r *Reader) list() error {
	var budget tree.Budget
	hasFile := false
	err := scan(r.in, func(number int, h *tar.Header, content io.Reader) error {
		if !r.Exported && isAppleDouble(h, content) {
			r.AppleDoubles++
			return nil
		}
		if h.Typeflag == tar.TypeDir && r.isAbove(h.Name) {
			return nil
		}
		p, err := r.locate(h.Name)
		if err != nil {
			return err
		}
		if h.Typeflag == tar.TypeFifo {
			return nil
		}
		e, err := r.entryOf(number, h)
		if err != nil {
			return err
		}
		if err := budget.Take(new(tree.Entry)); err != nil {
			return err
		}
		hasFile = hasFile || e.kind == tree.File
		r.Writable = r.Writable || (e.kind == tree.File && h.Mode&0o200 != 0)
		return r.place(p, e)
	})
	if err == nil && !hasFile {
		return errors.New("the archive has no file")
	}
	return err
}

func (r *Reader) entryOf(number int, h *tar.Header) (entry, error) {
	if h.Typeflag != tar.TypeLink {
		m, err := r.metaOf(h)
		return entry{number, m.Kind, m.Size, unique.Make(m.Owner)}, err
	}
	target, err := r.locate(h.Linkname)
	if err != nil {
		return entry{}, err
	}
	if e := r.entries[target]; e.kind == tree.File || e.kind == tree.Link {
		return e, nil // a hard link becomes a file of its own
	}
	return entry{}, errors.New("it is a hard link to no file of the archive")
}

// place refuses an entry below a link or a file. As in tar, the last entry of a name counts.
func (r *Reader) place(p string, e entry) error {
	old, known := r.entries[p]
	if (known && (old.kind == tree.Dir) != (e.kind == tree.Dir)) || (tree.IsRoot(p) && e.kind != tree.Dir) {
		return errors.New("the archive has it twice with different types, or in place of a directory")
	}
	r.entries[p] = e
	for !tree.IsRoot(p) {
		p = path.Dir(p)
		above, known := r.entries[p]
		if known && above.kind != tree.Dir {
			return errors.New("it lies below a link or a file, which could lead out of the folders")
		}
		if known {
			break
		}
		// Unless the archive has ".", a path from an unknown directory, like etc/passwd, was not packed in the folder.
		if r.folders[0] == "/" && path.Dir(p) == "0" && r.entries["0"].member == 0 && !r.exists(p) {
			return ErrLeaves
		}
		r.entries[p] = entry{kind: tree.Dir}
	}
	return tree.CheckSize(len(r.entries), 0)
}

// Each emits the operations that build the content, with one Put for each path. It leaves out the directories that
// the archive lacks.
func (r *Reader) Each(emit func(tree.Op) error) error {
	pending := map[int][]string{}
	for p := range r.All() {
		pending[r.entries[p].member] = append(pending[r.entries[p].member], p)
	}
	for len(pending) > 0 {
		missing := len(pending)
		err := scan(r.in, func(number int, h *tar.Header, content io.Reader) error {
			paths := pending[number]
			if len(paths) == 0 {
				return nil
			}
			missing--
			slices.Sort(paths)
			delete(pending, number)
			if len(paths) > 1 && h.Size > maxBuffered {
				pending[number] = paths[1:]
				paths = paths[:1]
			}
			return r.emitMember(paths, h, content, emit)
		})
		if err != nil {
			return err
		}
		if missing > 0 {
			return errChanged
		}
	}
	return nil
}

func (r *Reader) emitMember(paths []string, h *tar.Header, content io.Reader, emit func(tree.Op) error) error {
	m, err := r.metaOf(h)
	if err != nil {
		return err
	}
	if e := r.entries[paths[0]]; m.Kind != e.kind || m.Size != e.size {
		return errChanged
	}
	var buffered bytes.Buffer
	if len(paths) > 1 {
		content = io.TeeReader(content, &buffered)
	}
	var block tree.Block
	for _, p := range paths {
		if err := emit(tree.Op{Verb: tree.Put, Path: p, Meta: m}); err != nil {
			return err
		}
		for n := range tree.Blocks(m.Size) {
			data := block.Within(n, m.Size)
			if _, err := io.ReadFull(content, data); err != nil {
				return errDamaged(err)
			}
			if err := emit(tree.Op{Verb: tree.Write, Path: p, Meta: m, Offset: n * tree.BlockSize, Data: data}); err != nil {
				return err
			}
		}
		content = bytes.NewReader(buffered.Bytes())
	}
	return nil
}

func (r *Reader) isAbove(name string) bool {
	abs := path.Join("/", name)
	inside := fspath.WithinAny(abs, r.folders...)
	return !inside && !climbs(name) && slices.ContainsFunc(r.folders, func(folder string) bool { return fspath.Within(folder, abs) })
}

func climbs(name string) bool { return slices.Contains(strings.Split(name, "/"), "..") }

// locate returns the path of the tree for a name of the archive.
func (r *Reader) locate(name string) (string, error) {
	abs := path.Join("/", name)
	for i, folder := range r.folders {
		absoluteInRelative := folder == "/" && path.IsAbs(name)
		if fspath.Within(abs, folder) && !climbs(name) && !absoluteInRelative {
			p := path.Join(strconv.Itoa(i), strings.TrimPrefix(abs, folder))
			return p, tree.CheckPath(p)
		}
	}
	return "", ErrLeaves
}

func (r *Reader) metaOf(h *tar.Header) (m tree.Meta, err error) {
	const permissions, setGroup = 0o1777, 0o2000
	switch h.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse:
		m = tree.Meta{Kind: tree.File, Mode: uint32(h.Mode & permissions), Size: h.Size, ModTime: h.ModTime.UnixNano()}
	case tar.TypeDir:
		m = tree.Meta{Kind: tree.Dir, Mode: uint32(h.Mode & (permissions | setGroup))}
	case tar.TypeSymlink:
		m = tree.Meta{Kind: tree.Link, Target: h.Linkname}
	case 'D':
		return m, errors.New("it belongs to an incremental archive; unpack all of its levels, and pack the result")
	default:
		return m, errors.New("it is not a file, a directory or a link")
	}
	if m.Kind != tree.Link {
		if err := takeAttributes(h, &m); err != nil {
			return m, err
		}
	}
	m.Owner = r.nameOf(h.Uname, h.Uid) + ":" + r.nameOf(h.Gname, h.Gid)
	if r.target.Owners == tree.NoOwners {
		m.Owner = ""
	}
	// The decoder has the limits of all fields.
	var b tree.Batch
	b.Add(tree.Op{Verb: tree.Put, Path: "0/x", Meta: m})
	if _, err := tree.Decode(b.Bytes); err != nil {
		return m, cmp.Or(tree.CheckSize(1, m.Size), errors.New("its owner or its target is invalid"))
	}
	return m, nil
}

func (r *Reader) nameOf(name string, id int) string {
	if r.target.Owners == tree.ByName && name != "" {
		return name
	}
	return strconv.Itoa(id)
}
