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

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// maxBuffered is the size up to which a file with several names is kept in memory. A larger one is read once for each.
const maxBuffered = 8 << 20

var errChanged = errors.New("the archive has changed since it was checked")

// Target describes the folders into which an archive goes.
type Target struct {
	Places [][]string // the folders on each device, first on that of the import
	Owners tree.Ownership
	// Folders has the directory of the archive for each folder, if a person has named them.
	Folders []string
	Exclude []string // as in tree.Layout
	Room    int64    // the free bytes of the device, or 0 if they are unknown
}

// Reader has the entries of an archive that go into the folders.
type Reader struct {
	// Exported is true for an archive of a Writer.
	Exported bool
	// AppleDoubles counts the files with macOS metadata, which are left out.
	AppleDoubles int
	// Writable is true if any file may be written by its owner.
	Writable bool
	// From has the directory of the archive for each folder, or "" if the archive lacks it.
	From []string
	// Excluded and Skipped have the sorted names of the archive that are left out, with all below them. Skipped ones
	// lie beside Target.Folders, or are pipes.
	Excluded, Skipped []string

	in      *io.SectionReader
	target  Target
	entries map[string]entry // by their paths in the tree
}

// Open checks an archive, and finds its layout.
func Open(in *io.SectionReader, target Target) (*Reader, error) {
	layout, err := givenLayout(target.Folders, len(target.Places[0]))
	if err != nil {
		return nil, err
	}
	c := &contents{
		target: target, given: layout, compressed: strings.HasPrefix(headOf(in), gzipMagic),
		entries: map[string]entry{"/": {kind: tree.Dir}}, skipped: map[string]bool{},
	}
	if err := scan(in, c.add); err != nil {
		return nil, err
	}
	for _, dir := range layout {
		if c.entries[dir].kind != tree.Dir {
			return nil, fmt.Errorf("it has no directory %q; `tar -tf FILE` lists its names", relative(dir))
		}
	}
	if layout == nil {
		if layout, err = c.layout(target.Places); err != nil {
			return nil, err
		}
	}
	r := &Reader{Exported: c.exported, AppleDoubles: c.appleDoubles, Writable: c.writable, in: in, target: target}
	if err := r.take(c, layout); err != nil {
		return nil, err
	}
	r.exclude()
	for _, e := range r.entries {
		if e.kind == tree.File {
			return r, nil
		}
	}
	return nil, errors.New("the archive has no file, or only excluded ones")
}

// relative returns a name of the contents as people know it.
func relative(name string) string { return path.Join(".", name) }

// take moves the contents to their paths in the tree.
func (r *Reader) take(c *contents, layout []string) error {
	r.entries = make(map[string]entry, len(c.entries))
	r.From = make([]string, len(layout))
	for name, e := range c.entries {
		delete(c.entries, name) // frees its memory
		i := slices.IndexFunc(layout, func(dir string) bool { return fspath.Within(name, dir) })
		if i < 0 {
			continue // it leads to a folder
		}
		p := path.Join(strconv.Itoa(i), strings.TrimPrefix(name, layout[i]))
		if err := tree.CheckPath(p); err != nil {
			return fmt.Errorf("%.200q: %w", relative(name), err)
		}
		r.entries[p] = e
		if tree.IsRoot(p) {
			r.From[i] = relative(name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.skipped)) {
		r.Skipped = append(r.Skipped, relative(name))
	}
	return nil
}

// exclude drops the entries that the service does not replicate.
func (r *Reader) exclude() {
	patterns := tree.Layout{Exclude: r.target.Exclude}
	look := func(p string) (exists, regular bool) { return r.Has(p), r.entries[p].kind == tree.File }
	excluded := map[string]bool{}
	for p := range r.entries {
		if patterns.ExcludesAmong(p, look) {
			excluded[p] = true
		}
	}
	maps.DeleteFunc(r.entries, func(p string, _ entry) bool { return excluded[p] || tree.Below(p, excluded) })
	for p := range excluded {
		if !tree.Below(p, excluded) {
			root, within, _ := strings.Cut(p, "/")
			i, _ := strconv.Atoi(root) // take has made it
			r.Excluded = append(r.Excluded, path.Join(r.From[i], within))
		}
	}
	slices.Sort(r.Excluded)
}

// Has reports whether the import leaves anything at a path.
func (r *Reader) Has(p string) bool { return r.entries[p].kind != 0 }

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
	m, err := r.target.metaOf(h)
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

func (t Target) metaOf(h *tar.Header) (m tree.Meta, err error) {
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
	m.Owner = t.nameOf(h.Uname, h.Uid) + ":" + t.nameOf(h.Gname, h.Gid)
	if t.Owners == tree.NoOwners {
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

func (t Target) nameOf(name string, id int) string {
	if t.Owners == tree.ByName && name != "" {
		return name
	}
	return strconv.Itoa(id)
}
