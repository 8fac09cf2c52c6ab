package boltlog

import "io"

// Leaves calls visit for the values of all leaves of a database file, in the order of the pages. Unlike Walk, it needs
// no branch, but it cannot tell buckets apart, or free pages from others. So a value may have been deleted, or never
// have been committed. visit may keep its arguments.
func Leaves(f io.ReaderAt, size int64, visit func(key, value []byte)) {
	pages := uint64(min(size, MaxFileSize) / pageSize)
	for id := range pages {
		page, err := readPage(f, id, pages)
		if err != nil || order.Uint16(page[8:]) != leafPage {
			continue
		}
		elements, _ := parse(page, span{bucket: []byte{}}) // a free page may have any content
		for _, e := range elements {
			visit(e.key, e.value)
		}
	}
}
