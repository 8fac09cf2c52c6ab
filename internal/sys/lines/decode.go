package lines

import (
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// newDecoder removes a byte order mark, and converts UTF-16 after one. Other bytes reach out unchanged. It is a writer,
// because a transform.Reader would cut each portion into reads of 4 KiB.
func newDecoder(out io.Writer) io.WriteCloser {
	return transform.NewWriter(out, &prompt{Transformer: unicode.BOMOverride(transform.Nop)})
}

// prompt keeps BOMOverride from waiting for a third byte, which would delay a first line such as "1\n" until the next.
type prompt struct {
	transform.Transformer
	hasBegun bool
}

func (p *prompt) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	isShortLine := !p.hasBegun && len(src) < 3 && bytes.HasSuffix(src, []byte("\n"))
	nDst, nSrc, err = p.Transformer.Transform(dst, src, atEOF || isShortLine)
	p.hasBegun = p.hasBegun || nSrc > 0
	return nDst, nSrc, err
}
