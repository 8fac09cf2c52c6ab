package data

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// writeRandom makes a file that cannot be compressed.
func (c *costBench) writeRandom(path string, size int64) {
	file, err := os.Create(path)
	c.must(err)
	_, err = io.CopyN(file, rand.NewChaCha8([32]byte{}), size)
	c.must(err)
	c.must(file.Sync())
	c.must(file.Close())
}

// writeText makes a file of lines that are quick to make and to send. No two of its blocks are equal.
func (c *costBench) writeText(path string, size int64) {
	const block, label = 4096, 64
	file, err := os.Create(path)
	c.must(err)
	chunk := bytes.Repeat([]byte("the door is closed, 21 degrees.\n"), 1<<15)
	for at := int64(0); at < size; at += int64(len(chunk)) {
		for i := 0; i < len(chunk); i += block {
			copy(chunk[i:i+label], fmt.Sprintf("%s %016x", filepath.Base(path), at+int64(i)))
		}
		_, err := file.Write(chunk[:min(int64(len(chunk)), size-at)])
		c.must(err)
	}
	c.must(file.Close())
}

// writeSmallFiles adds the files with the numbers from first up to end, with perFolder of them in a directory.
func (c *costBench) writeSmallFiles(root string, first, end, perFolder int64) {
	var dir string
	for n := first; n < end; n++ {
		if n == first || n%perFolder == 0 {
			dir = c.mkdir(root, fmt.Sprint("package-", n/perFolder))
		}
		c.must(os.WriteFile(fmt.Sprintf("%s/module-%d.js", dir, n), fmt.Appendf(nil, "exports.n = %d\n", n), 0o644))
	}
}
