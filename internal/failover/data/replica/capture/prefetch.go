package capture

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
)

// prefetchBytes is the size of one read. The program's own reads wait behind it.
const prefetchBytes = 256 << 10

// prefetchPasses is two, because Linux first drops the pages that were read only once. The second pass is quick, and brings
// back what the page cache has lost during the first.
const prefetchPasses = 2

// Followed returns the files that Last will read whole although no Capture does: the open databases and their WALs.
// They are in the order of those reads.
func (s *Source) Followed() (paths []string) {
	for key := range s.followers.Range {
		p := key.(string)
		paths = append(paths, p, p+sqlite.WALSuffix)
	}
	slices.Sort(paths)
	return paths
}

// Prefetch reads files into the page cache, up to limit bytes in all. It keeps nothing, so no version relies on it.
func (s *Source) Prefetch(ctx context.Context, paths []string, limit int64) {
	buffer := make([]byte, prefetchBytes)
	for range prefetchPasses {
		left := limit
		for _, p := range paths {
			left -= s.prefetchFile(ctx, p, buffer, left)
		}
	}
}

// prefetchFile leaves errors to Last, which meets them again.
func (s *Source) prefetchFile(ctx context.Context, p string, buffer []byte, limit int64) (read int64) {
	file, err := s.folders.Read(p)
	if err != nil {
		return 0
	}
	defer file.Close()
	for read < limit && ctx.Err() == nil {
		n, err := file.Read(buffer)
		if err != nil {
			break
		}
		read += int64(n)
	}
	return read
}
