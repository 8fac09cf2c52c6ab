package archive

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unique"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// maxNameBytes has room for the path of a folder (PATH_MAX), and for a path within it.
const maxNameBytes = 4096 + tree.MaxPathBytes

// contents is the table of contents of an archive. Its names are clean, and "/" is the top of the archive.
type contents struct {
	target     Target
	given      []string // the layout, if a person has named it
	compressed bool

	entries map[string]entry
	skipped map[string]bool // pipes, and the topmost names beside the given layout
	budget  tree.Budget

	begun        bool
	exported     bool
	absolute     bool // a member has an absolute path
	writable     bool
	appleDoubles int
	unpacked     int64 // the bytes that gzip must produce for the members so far
}

// entry is what the archive leaves at a path.
type entry struct {
	member int // that has its content, or 0 for a directory that is only implied
	kind   tree.Kind
	size   int64
	owner  unique.Handle[string]
}

// add takes the next member, before its content is unpacked.
func (c *contents) add(number int, h *tar.Header, content io.Reader) error {
	if !c.exported && isAppleDouble(h, content) {
		c.appleDoubles++
		return nil
	}
	if !c.begun {
		c.begun = true
		c.exported = beginsExport(h, c.target.Places)
	}
	name, err := cleanName(h.Name)
	if err != nil {
		return err
	}
	if err := c.budget.Take(new(tree.Entry)); err != nil {
		return err
	}
	if c.given != nil && !fspath.WithinAny(name, c.given...) {
		c.skipBeside(name)
		return nil
	}
	if h.Typeflag == tar.TypeFifo {
		c.skipped[name] = true
		return nil
	}
	e, err := c.entryOf(number, h)
	if err != nil {
		return err
	}
	if err := c.checkUnpacked(h); err != nil {
		return err
	}
	c.absolute = c.absolute || (path.IsAbs(h.Name) && name != "/") // Python's add(FOLDER, "") calls the folder "/"
	c.writable = c.writable || (e.kind == tree.File && h.Mode&0o200 != 0)
	return c.place(name, e)
}

// beginsExport recognizes the first member of a Writer. Up to release 0.4 that had no comment, and was only a folder
// of the service without the slash with which tar ends the name of a directory.
func beginsExport(h *tar.Header, places [][]string) bool {
	bareFolder := h.Typeflag == tar.TypeDir && slices.Contains(slices.Concat(places...), "/"+h.Name)
	return bareFolder || hasFirstComment(h)
}

// isAppleDouble recognizes a file in which macOS stores the attributes of another one (RFC 1740).
func isAppleDouble(h *tar.Header, content io.Reader) bool {
	if h.Typeflag != tar.TypeReg || !strings.HasPrefix(path.Base(h.Name), "._") {
		return false
	}
	magic, _ := io.ReadAll(io.LimitReader(content, 4)) // the next header repeats a failure
	return string(magic) == "\x00\x05\x16\x07"
}

func cleanName(name string) (string, error) {
	if len(name) > maxNameBytes {
		return "", tree.CheckPath(name)
	}
	if slices.Contains(strings.Split(name, "/"), "..") {
		return "", errors.New(`its ".." could lead outside of the service's folders`)
	}
	return path.Join("/", name), nil
}

func (c *contents) skipBeside(name string) {
	if leadsTo(name, c.given) {
		return
	}
	for !leadsTo(path.Dir(name), c.given) {
		name = path.Dir(name)
	}
	c.skipped[name] = true
}

// checkUnpacked bounds the work for a compressed archive, in which no content can be skipped. An export spells out
// the holes of its files, so its size says nothing about the room that it needs.
func (c *contents) checkUnpacked(h *tar.Header) error {
	if !c.compressed || isSparse(h) {
		return nil
	}
	c.unpacked += h.Size
	limited := c.target.Room > 0 && !c.exported
	if limited && c.unpacked > c.target.Room {
		return fmt.Errorf("the archive unpacks to at least %s, and the disk has %s free; make room there, or pack files with holes by `tar --sparse`",
			format.Size(uint64(c.unpacked)), format.Size(uint64(c.target.Room)))
	}
	return nil
}

func isSparse(h *tar.Header) bool {
	return h.Typeflag == tar.TypeGNUSparse || h.PAXRecords["GNU.sparse.realsize"]+h.PAXRecords["GNU.sparse.size"] != ""
}

func (c *contents) entryOf(number int, h *tar.Header) (entry, error) {
	if h.Typeflag != tar.TypeLink {
		m, err := c.target.metaOf(h)
		return entry{number, m.Kind, m.Size, unique.Make(m.Owner)}, err
	}
	target, err := cleanName(h.Linkname)
	if err != nil {
		return entry{}, err
	}
	if e := c.entries[target]; e.kind == tree.File || e.kind == tree.Link {
		return e, nil // a hard link becomes a file of its own
	}
	return entry{}, errors.New("it is a hard link to a file that is missing, or outside of the folders")
}

// place refuses an entry below a link or a file. As in tar, the last entry of a name counts.
func (c *contents) place(name string, e entry) error {
	if old, known := c.entries[name]; known && (old.kind == tree.Dir) != (e.kind == tree.Dir) {
		return errors.New("the archive has it twice with different types, or in place of a directory")
	}
	c.entries[name] = e
	dir := path.Dir(name)
	for c.entries[dir].kind == 0 {
		c.entries[dir] = entry{kind: tree.Dir}
		dir = path.Dir(dir)
	}
	if c.entries[dir].kind != tree.Dir {
		return errors.New("it lies below a link or a file, which could lead out of the folders")
	}
	return tree.CheckSize(len(c.entries), 0)
}
