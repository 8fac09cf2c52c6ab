package tree

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/memory"
)

const (
	// The lists of files may take one part in memoryShare of the memory beyond baseMemory, which edgeraft takes
	// without any. The rest is for garbage and for the program.
	memoryShare = 3
	baseMemory  = 24 << 20
	// checkEvery is the number of blocks or entries between two looks at the memory.
	checkEvery = 4096
)

// ErrMemory means that the entries of the folders do not fit into a Budget.
var ErrMemory = errors.New("the list of its files has outgrown the memory")

// Budget ends the growth of an Index before the kernel would end the process. The zero value is ready.
type Budget struct {
	// Limit is the memory of the device. 0 stands for the real one.
	Limit     uint64
	unchecked int64
}

// MemoryShare returns the bytes that a Budget allows on a device with this much memory.
func MemoryShare(limit uint64) uint64 { return (max(limit, baseMemory) - baseMemory) / memoryShare }

// Take returns an error if the memory has no room for one more entry. It counts all memory of this process.
func (b *Budget) Take(e *Entry) error {
	if b.unchecked += 1 + e.Size/(BlockSize*8); b.unchecked < checkEvery { // eight hashes take what an entry does
		return nil
	}
	limit := b.Limit
	if limit == 0 {
		limit = memory.Limit()
	}
	share := MemoryShare(limit)
	if memory.Live() > share {
		runtime.GC() // the figure may be old
	}
	if memory.Live() > share {
		return fmt.Errorf("%w: it may take %s of %s; leave files out with --exclude", ErrMemory, format.Size(share), format.Size(limit))
	}
	b.unchecked = 0
	return nil
}
