package main

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// exportBuffer keeps the writes few on FUSE and on network shares.
const exportBuffer = 256 << 10

var errArchiveOnTerminal = usageError{"an archive cannot be written to a terminal; give a file, or redirect standard output"}

// exportTarget is a stream, or a file that is replaced at the end.
type exportTarget struct {
	name     string // for people
	path     string // without symbolic links; empty if the archive does not land in a file
	stream   io.Writer
	isStdout bool
	dir      *safepath.Dir // of the file; nil for a stream
}

func (inv *invocation) openExportTarget(ctx context.Context, name string) (*exportTarget, error) {
	if slices.Contains([]string{"-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"}, name) {
		return inv.stdoutTarget()
	}
	if info, err := os.Stat(name); err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeCharDevice) != 0 {
		return inv.streamTarget(ctx, name)
	}
	path := name
	if _, err := os.Lstat(name); err == nil {
		if path, err = regularTarget(name); err != nil {
			return nil, fmt.Errorf("write %s: %w", name, err)
		}
	}
	parent, err := existingFolder(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	dir, err := safepath.OpenDir(parent)
	if err != nil {
		return nil, err
	}
	return &exportTarget{name: name, path: filepath.Join(dir.Name(), filepath.Base(path)), dir: dir}, nil
}

func (inv *invocation) stdoutTarget() (*exportTarget, error) {
	if isTerminal(inv.stdout) {
		return nil, errArchiveOnTerminal
	}
	t := &exportTarget{name: "standard output", stream: inv.stdout.w, isStdout: true}
	if file, ok := t.stream.(*os.File); ok {
		if path, err := os.Readlink(fmt.Sprint("/proc/self/fd/", file.Fd())); err == nil && filepath.IsAbs(path) {
			t.path = path
		}
	}
	return t, nil
}

func (inv *invocation) streamTarget(ctx context.Context, name string) (*exportTarget, error) {
	file, err := await(ctx, func() (*os.File, error) { return safepath.Open(name, os.O_WRONLY|syscall.O_NOCTTY) }) // a FIFO waits for its reader
	if err != nil {
		return nil, err
	}
	if err := inv.checkStream(file); err != nil {
		_ = file.Close()
		return nil, err
	}
	return &exportTarget{name: name, stream: file}, nil
}

// checkStream refuses a FIFO that another user has put in the place of the archive to read it.
func (inv *invocation) checkStream(file *os.File) error {
	if isTerminal(file) {
		return errArchiveOnTerminal
	}
	var st syscall.Stat_t
	if err := syscall.Fstat(int(file.Fd()), &st); err != nil {
		return fmt.Errorf("stat %s: %w", file.Name(), err)
	}
	if st.Mode&syscall.S_IFMT == syscall.S_IFREG {
		return fmt.Errorf("%s was replaced while it was opened", file.Name())
	}
	if !slices.Contains([]string{"0", fmt.Sprint(os.Geteuid()), inv.from.Host.Env["SUDO_UID"]}, fmt.Sprint(st.Uid)) {
		return fmt.Errorf("%s belongs to another user, who would get the data; to allow that, give - and redirect standard output", file.Name())
	}
	return nil
}

func (t *exportTarget) close() {
	if t.dir != nil {
		_ = t.dir.Close()
	}
	if file, ok := t.stream.(*os.File); ok && !t.isStdout {
		_ = file.Close()
	}
}

// liesIn compares files instead of names, so it sees through a bind mount of the folder.
func (t *exportTarget) liesIn(folder string) bool {
	want, err := os.Stat(folder)
	if err != nil {
		return false
	}
	for dir := t.path; len(dir) > 1; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && os.SameFile(info, want) {
			return true
		}
	}
	return false
}

// writeExport gives the target what produce writes.
func (inv *invocation) writeExport(ctx context.Context, t *exportTarget, origin archive.Origin, produce func(io.Writer) error) error {
	var err error
	if t.dir == nil {
		_, err = await(ctx, func() (struct{}, error) { return struct{}{}, t.encode(t.stream, produce) }) // its reader may hang
	} else {
		file := copyFile{dir: t.dir, name: filepath.Base(t.path), kind: "a whole export of the same data of " + origin.Service, isKind: origin.HasWritten}
		err = inv.writeCopy(ctx, file, func(out io.Writer) error { return t.encode(out, produce) })
	}
	switch {
	case errors.Is(err, syscall.EFBIG):
		return fmt.Errorf("export to %s: %w; FAT32 ends at 4 GiB, so use exFAT, or give - and pipe it into split", t.name, err)
	case err != nil:
		return fmt.Errorf("export to %s: %w", t.name, err)
	}
	return nil
}

func (t *exportTarget) encode(to io.Writer, produce func(io.Writer) error) error {
	out := bufio.NewWriterSize(to, exportBuffer)
	if suffix := strings.ToLower(filepath.Ext(t.name)); suffix == ".gz" || suffix == ".tgz" {
		produce = gzipped(produce)
	}
	if err := produce(out); err != nil {
		return err
	}
	return out.Flush()
}

func gzipped(produce func(io.Writer) error) func(io.Writer) error {
	return func(out io.Writer) error {
		compressor := gzip.NewWriter(out)
		if err := produce(compressor); err != nil {
			return err
		}
		return compressor.Close()
	}
}
