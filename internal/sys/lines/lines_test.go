package lines

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// readAll returns each line with its number, and the error that ends the input.
func readAll(r *Reader) (got string, err error) {
	for {
		lines, err := r.Next()
		if err != nil {
			return got, err
		}
		for _, l := range lines {
			got += fmt.Sprintf("%d:%s ", l.Number, l.Text)
		}
	}
}

func TestLinesDoNotDependOnHowTheyArrive(t *testing.T) {
	for input, want := range map[string]struct {
		lines string
		err   error
	}{
		"":                                     {"", io.EOF},
		"a\nb\n":                               {"1:a 2:b ", io.EOF},
		"a\r\nb":                               {"1:a 2:b ", io.EOF},
		"\n\r\na\n\n \n\r":                     {"3:a 5:  ", io.EOF},
		"a\rb\x00\xff\n":                       {"1:a\rb\x00\xff ", io.EOF},
		"12345\r\n12345":                       {"1:12345 2:12345 ", io.EOF},
		"\ufeffa\n\ufeffb":                     {"1:a 2:\ufeffb ", io.EOF},
		"\xff\xfe\xe4\x00\r\x00\n\x00b\x00":    {"1:ä 2:b ", io.EOF},
		"\xfe\xff\x00\n\xd8\x0a\xdc\x00\x00\n": {"2:\U00012800 ", io.EOF},
		"\xff\n\xff\xfe\n":                     {"1:\xff 2:\xff\xfe ", io.EOF},
		"\n\xff\xfe\n":                         {"2:\xff\xfe ", io.EOF},
		"a":                                    {"1:a ", io.EOF},
		"a\n123456\nb\n":                       {"1:a ", ErrTooLong},
		"a\n1234567890123456":                  {"1:a ", ErrTooLong},
	} {
		for portion := 1; portion < 20; portion++ {
			for _, wrap := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
				got, err := readAll(NewReader(wrap(strings.NewReader(input)), portion, 5))
				if got != want.lines || !errors.Is(err, want.err) {
					t.Fatalf("%q in portions of %d: %q, %v", input, portion, got, err)
				}
			}
		}
	}
}

func TestABrokenOffLineIsNotReturned(t *testing.T) {
	in := io.MultiReader(strings.NewReader("21.5\n21"), iotest.ErrReader(io.ErrClosedPipe))
	if got, err := readAll(NewReader(in, 100, 100)); got != "1:21.5 " || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestNextWaitsForOneLineAndReadsOnePortion(t *testing.T) {
	in := strings.NewReader("a\nb\nc\nd\n")
	lines, err := NewReader(in, 5, 100).Next()
	if len(lines) != 2 || in.Len() != 3 || err != nil {
		t.Errorf("%v, %v, and %d bytes are left", lines, err, in.Len())
	}
}

func TestAShortFirstLineDoesNotWaitForTheNext(t *testing.T) {
	in := strings.NewReader("1\n2\n")
	lines, err := NewReader(iotest.OneByteReader(in), 100, 100).Next()
	if len(lines) != 1 || in.Len() != 2 || err != nil {
		t.Errorf("%v, %v, and %d bytes are left", lines, err, in.Len())
	}
}

func TestNextReturnsAWholePortion(t *testing.T) {
	const portion = 32 << 10
	lines, err := NewReader(strings.NewReader(strings.Repeat("a\n", portion)), portion, 100).Next()
	if len(lines) != portion/2 || err != nil {
		t.Errorf("%d lines, %v", len(lines), err)
	}
}
