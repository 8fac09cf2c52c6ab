// Package archive turns the operations that build a state of the folders into a tar archive, and back.
package archive

import (
	"archive/tar"
	"fmt"
	"io"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

var tarTypes = map[tree.Kind]byte{tree.File: tar.TypeReg, tree.Dir: tar.TypeDir, tree.Link: tar.TypeSymlink}

// Zeros end a tar archive, so one whose tail an interrupted copy has left empty looks whole. A Writer therefore repeats
// its first entry at the end, and gives both a comment, which tar programs ignore.
const (
	commentRecord = "comment"
	firstComment  = "edgeraft export"
	lastComment   = "end of edgeraft export"
)

// Writer writes an archive that `tar -x -C /` would put into the folders. Open recognizes it by its first
// entry.
type Writer struct {
	out     *counter
	tar     *tar.Writer
	folders []string
	made    time.Time // the time of directories and links
	origin  Origin

	first         *tar.Header // nil unless it is a directory
	path          string
	written, size int64
}

// NewWriter returns a Writer. The caller must call Close.
func NewWriter(out io.Writer, folders []string, made time.Time, origin Origin) *Writer {
	counted := &counter{Writer: out}
	return &Writer{out: counted, tar: tar.NewWriter(counted), folders: folders, made: made, origin: origin}
}

// Add takes the next operation. The writes of a file come in order, and leave out zeros if they like. Its
// Put may be repeated between them.
func (w *Writer) Add(op tree.Op) error {
	switch {
	case op.Verb == tree.Write && op.Path == w.path && op.Offset >= w.written:
		if err := w.fillTo(op.Offset); err != nil {
			return err
		}
		w.written += int64(len(op.Data))
		_, err := w.tar.Write(op.Data)
		return err
	case op.Verb != tree.Put:
		return tree.ErrMalformed
	case op.Path == w.path:
		return nil
	}
	if err := w.fillTo(w.size); err != nil {
		return err
	}
	h, err := w.headerOf(op.Path, op.Meta)
	if err != nil {
		return err
	}
	if w.path == "" && op.Meta.Kind == tree.Dir {
		w.first = h
		setComment(h, w.origin.comment())
	}
	w.path = op.Path
	w.written = 0
	w.size = op.Meta.Size
	return w.tar.WriteHeader(h)
}

func (w *Writer) fillTo(end int64) error {
	var zeros tree.Block
	for w.written < end {
		n, err := w.tar.Write(zeros[:min(tree.BlockSize, end-w.written)])
		if err != nil {
			return err
		}
		w.written += int64(n)
	}
	return nil
}

func (w *Writer) headerOf(p string, m tree.Meta) (*tar.Header, error) {
	root, within, _ := strings.Cut(p, "/")
	i, err := strconv.Atoi(root)
	if err != nil || i < 0 || i >= len(w.folders) {
		return nil, fmt.Errorf("%w: unknown folder", tree.ErrMalformed)
	}
	h := &tar.Header{
		Typeflag: tarTypes[m.Kind], Name: path.Join("/", w.folders[i], within)[1:], Linkname: m.Target, Size: m.Size,
		ModTime: w.made, Uid: os.Getuid(), Gid: os.Getgid(),
	}
	putAttributes(h, m)
	user, group, _ := strings.Cut(m.Owner, ":")
	setOwner(user, &h.Uid, &h.Uname)
	setOwner(group, &h.Gid, &h.Gname)
	if m.Kind == tree.File {
		h.ModTime = m.Date()
	}
	h.ModTime = h.ModTime.Truncate(time.Second)
	return h, nil
}

func setComment(h *tar.Header, text string) {
	if h.PAXRecords == nil {
		h.PAXRecords = map[string]string{}
	}
	h.PAXRecords[commentRecord] = text
}

func setOwner(text string, id *int, name *string) {
	if number, err := strconv.Atoi(text); err == nil {
		*id = number
	} else {
		*name = text
	}
}

// Close ends the archive.
func (w *Writer) Close() error {
	if err := w.fillTo(w.size); err != nil {
		return err
	}
	if w.first != nil {
		setComment(w.first, lastComment)
		if err := w.tar.WriteHeader(w.first); err != nil {
			return err
		}
	}
	if err := w.tar.Close(); err != nil {
		return err
	}
	_, err := w.out.Write(make([]byte, (recordBytes-w.out.bytes%recordBytes)%recordBytes))
	return err
}

// recordBytes is the unit in which GNU tar reads. Its --delete loses a last record that is shorter.
const recordBytes = 10240

type counter struct {
	io.Writer
	bytes int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.bytes += int64(n)
	return n, err
}
