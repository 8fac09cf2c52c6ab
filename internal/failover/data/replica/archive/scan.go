package archive

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
)

const (
	gzipMagic       = "\x1f\x8b\x08"
	typeVolumeLabel = 'V' // of GNU tar
	// maxPadding is more than a tar program adds after the end.
	maxPadding = 2 << 20
)

// otherFormats has the advice for a file that is not a tar archive, by its first bytes.
var otherFormats = map[string]string{
	"\xfd7zXZ\x00":     "it is compressed with xz; unpack it first with unxz",
	"\x28\xb5\x2f\xfd": "it is compressed with zstd; unpack it first with unzstd",
	"\x04\x22\x4d\x18": "it is compressed with lz4; unpack it first with unlz4",
	"BZh":              "it is compressed with bzip2; unpack it first with bunzip2",
	"PK\x03\x04":       "it is a zip archive; unpack it, and pack the folder with tar",
	"7z\xbc\xaf":       "it is a 7z archive; unpack it, and pack the folder with tar",
}

// input notes a read beyond the end. Package tar takes an archive that is cut between two files for whole.
type input struct {
	io.Reader
	exhausted bool
	awaitsEnd bool // of a Writer
}

func (in *input) Read(b []byte) (int, error) {
	n, err := in.Reader.Read(b)
	in.exhausted = n == 0 && errors.Is(err, io.EOF)
	return n, err
}

// Seek lets package tar skip the content of a plain archive.
func (in *input) Seek(offset int64, whence int) (int64, error) {
	if seeker, ok := in.Reader.(io.Seeker); ok {
		return seeker.Seek(offset, whence)
	}
	return 0, errors.ErrUnsupported
}

// headOf returns the bytes that tell the format of a file.
func headOf(file io.ReaderAt) string {
	head := make([]byte, 8)
	_, _ = file.ReadAt(head, 0) // the next read repeats a failure
	return string(head)
}

// scan visits the members of a plain or gzipped archive. Their numbers count from 1.
func scan(file *io.SectionReader, visit func(number int, h *tar.Header, content io.Reader) error) (err error) {
	head := headOf(file)
	in := &input{Reader: io.NewSectionReader(file, 0, file.Size())}
	if strings.HasPrefix(head, gzipMagic) {
		if in.Reader, err = gzip.NewReader(in.Reader); err != nil {
			return errDamaged(err)
		}
	}
	archive := tar.NewReader(in)
	for number := 1; ; number++ {
		h, err := archive.Next()
		switch {
		case err != nil && number == 1:
			return errFormat(head, err)
		case errors.Is(err, io.EOF):
			return in.checkEnd()
		case err != nil:
			return errDamaged(err)
		case h.Typeflag == tar.TypeXGlobalHeader || h.Typeflag == typeVolumeLabel:
			continue
		case hasFirstComment(h):
			in.awaitsEnd = true
		case h.PAXRecords[commentRecord] == lastComment:
			in.awaitsEnd = false
			continue
		}
		if err := visit(number, h, archive); err != nil {
			return fmt.Errorf("%.200q: %w", h.Name, err)
		}
	}
}

func (in *input) checkEnd() error {
	if in.exhausted || in.awaitsEnd {
		return errors.New("the archive is incomplete: it lacks its end")
	}
	// gzip has its checksum at the end. ErrHeader stands for padding after that.
	rest, err := io.ReadAll(io.LimitReader(in, maxPadding))
	if err != nil && !errors.Is(err, gzip.ErrHeader) {
		return errDamaged(err)
	}
	if len(rest) == maxPadding || len(bytes.TrimLeft(rest, "\x00")) > 0 {
		return errors.New("the file goes on after the end of the archive, so it is damaged or has several archives")
	}
	return nil
}

func errDamaged(err error) error { return fmt.Errorf("the archive is damaged or incomplete: %w", err) }

func errFormat(head string, err error) error {
	for magic, advice := range otherFormats {
		if strings.HasPrefix(head, magic) {
			return errors.New(advice)
		}
	}
	return fmt.Errorf("it is not a tar archive, or an empty one: %w", err)
}
