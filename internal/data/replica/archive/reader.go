package archive

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// endBytes of zeros end an archive. Without this check, one that is cut between two files would seem whole.
const endBytes = 1024

// ErrLeaves means that an archive has an entry outside of the folders.
var ErrLeaves = errors.New("it lies outside of the service's folders")

// Reader is an archive that stays within the folders.
type Reader struct {
	// Files and Size count its regular files.
	Files int
	Size  int64

	in      io.ReadSeeker
	folders []string
	owners  tree.Ownership
}

// Open checks an archive. Its paths must lie in one of the lists of folders. For a single folder, they may
// also be those of `tar -C FOLDER -c .`.
func Open(in io.ReadSeeker, places [][]string, owners tree.Ownership) (*Reader, error) {
	relative, err := sniff(in)
	if err != nil {
		return nil, err
	}
	if relative && len(places[0]) == 1 {
		places = append(slices.Clone(places), []string{"/"})
	}
	var first error
	for _, folders := range places {
		r := &Reader{in: in, folders: folders, owners: owners}
		err := r.walk(func(_ string, m tree.Meta, _ io.Reader) error {
			if m.Kind == tree.File {
				r.Files++
				r.Size += m.Size
			}
			return tree.CheckSize(r.Files, r.Size)
		})
		if err == nil && r.Files == 0 {
			err = errors.New("the archive has no file")
		}
		if !errors.Is(err, ErrLeaves) {
			return r, err
		}
		first = cmp.Or(first, err)
	}
	return nil, fmt.Errorf("%w (%s); `tar -C FOLDER -cf FILE .` packs one folder", first, strings.Join(places[0], ", "))
}

// sniff reports whether the first entry is the present directory.
func sniff(in io.ReadSeeker) (relative bool, err error) {
	if _, err := in.Seek(0, io.SeekStart); err != nil {
		return false, err
	}
	h, err := tar.NewReader(in).Next()
	if err != nil {
		return false, errors.New("it is not a tar archive, or an empty one; unpack a compressed one first, for example with gunzip")
	}
	return path.Clean(h.Name) == ".", nil
}

// Each emits the operations that build the content. It leaves out the directories that the archive lacks.
func (r *Reader) Each(emit func(tree.Op) error) error {
	var block tree.Block
	return r.walk(func(p string, m tree.Meta, content io.Reader) error {
		if err := emit(tree.Op{Verb: tree.Put, Path: p, Meta: m}); err != nil {
			return err
		}
		for n := range tree.Blocks(m.Size) {
			data := block.Within(n, m.Size)
			if _, err := io.ReadFull(content, data); err != nil {
				return err
			}
			if err := emit(tree.Op{Verb: tree.Write, Path: p, Meta: m, Offset: n * tree.BlockSize, Data: data}); err != nil {
				return err
			}
		}
		return nil
	})
}

// seen is an entry so far. The directories above an entry count as seen too.
type seen struct {
	tree.Meta
	at int64 // of the content of a plain file, or 0
}

func (r *Reader) walk(visit func(p string, m tree.Meta, content io.Reader) error) error {
	if _, err := r.in.Seek(0, io.SeekStart); err != nil {
		return err
	}
	archive := tar.NewReader(r.in)
	all := map[string]seen{}
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return r.checkEnd()
		}
		if err != nil {
			return fmt.Errorf("the archive is damaged or incomplete: %w", err)
		}
		if err := r.visitEntry(h, archive, all, visit); err != nil {
			return fmt.Errorf("%.200q: %w", h.Name, err)
		}
	}
}

func (r *Reader) checkEnd() error {
	end := make([]byte, endBytes)
	_, err := r.in.Seek(-endBytes, io.SeekCurrent)
	if err == nil {
		_, err = io.ReadFull(r.in, end)
	}
	if err != nil || len(bytes.Trim(end, "\x00")) > 0 {
		return errors.New("the archive is incomplete: it lacks its end")
	}
	return nil
}

func (r *Reader) visitEntry(h *tar.Header, content io.Reader, all map[string]seen, visit func(string, tree.Meta, io.Reader) error) error {
	if h.Typeflag == tar.TypeXGlobalHeader || (h.Typeflag == tar.TypeDir && r.isAbove(h.Name)) {
		return nil
	}
	p, err := r.locate(h.Name)
	if err != nil || h.Typeflag == tar.TypeFifo {
		return err
	}
	here, err := r.in.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	var entry seen
	if h.Typeflag == tar.TypeLink {
		// A hard link becomes a file of its own.
		target, err := r.locate(h.Linkname)
		if entry = all[target]; err != nil || entry.at == 0 {
			return cmp.Or(err, errors.New("it is a hard link to no plain file of the archive"))
		}
		if _, err := r.in.Seek(entry.at, io.SeekStart); err != nil {
			return err
		}
		content = r.in
	} else if entry.Meta, err = r.metaOf(h); err != nil {
		return err
	} else if h.Typeflag == tar.TypeReg && !isSparse(h) {
		entry.at = here
	}
	if err := place(all, p, entry); err != nil {
		return err
	}
	if err := visit(p, entry.Meta, content); err != nil || h.Typeflag != tar.TypeLink {
		return err
	}
	_, err = r.in.Seek(here, io.SeekStart)
	return err
}

func isSparse(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true
		}
	}
	return false
}

// place refuses an entry below a link or a file, and one that comes twice.
func place(all map[string]seen, p string, entry seen) error {
	old, known := all[p]
	if (known && (old.Kind != tree.Dir || entry.Kind != tree.Dir)) || (tree.IsRoot(p) && entry.Kind != tree.Dir) {
		return errors.New("the archive has it twice, or in place of a directory")
	}
	all[p] = entry
	for !tree.IsRoot(p) {
		p = path.Dir(p)
		above, known := all[p]
		if known && above.Kind != tree.Dir {
			return errors.New("it lies below a link or a file, which could lead out of the folders")
		}
		if known {
			break
		}
		all[p] = seen{Meta: tree.Meta{Kind: tree.Dir}}
	}
	return tree.CheckSize(len(all), 0)
}

func (r *Reader) isAbove(name string) bool {
	abs := path.Join("/", name)
	inside := slices.ContainsFunc(r.folders, func(folder string) bool { return tree.Contains(folder, abs) })
	return !inside && !climbs(name) && slices.ContainsFunc(r.folders, func(folder string) bool { return tree.Contains(abs, folder) })
}

func climbs(name string) bool { return slices.Contains(strings.Split(name, "/"), "..") }

// locate returns the path of the tree for a name of the archive.
func (r *Reader) locate(name string) (string, error) {
	abs := path.Join("/", name)
	for i, folder := range r.folders {
		absoluteInRelative := folder == "/" && path.IsAbs(name)
		if tree.Contains(folder, abs) && !climbs(name) && !absoluteInRelative {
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
	default:
		return m, errors.New("it is not a file, a directory or a link")
	}
	if m.Kind != tree.Link {
		if err := takeAttributes(h, &m); err != nil {
			return m, err
		}
	}
	m.Owner = r.nameOf(h.Uname, h.Uid) + ":" + r.nameOf(h.Gname, h.Gid)
	if r.owners == tree.NoOwners {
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
	if r.owners == tree.ByName && name != "" {
		return name
	}
	return strconv.Itoa(id)
}
