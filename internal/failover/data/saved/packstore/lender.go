package packstore

import (
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Lender has the blocks that are not in the packs.
type Lender struct {
	// Folders is nil if the folders cannot be opened.
	Folders *tree.Folders
	// Index describes the folders as they were last seen.
	Index *tree.Index
	// Lent has the files for which the packs have no room. The packs may still have some of their blocks, but do not
	// keep those for a state that may borrow. The same holds for the blocks in the Trash.
	Lent map[string]bool
	// Trash may be nil.
	Trash *trash.Trash
	// Outside has the own blocks of a state that is not in the packs yet, or is nil.
	Outside BlockSource
}

// BlockSource finds blocks by their hashes.
type BlockSource interface {
	Has(hash uint64) bool
	// Get fills b, and reports whether it could.
	Get(hash uint64, b *tree.Block) bool
}

// wantedBlock names block n of a file with this size, and the hash that the block must have.
type wantedBlock struct {
	n, size int64
	hash    uint64
}

// borrower reads blocks from a Lender, and checks them against their hashes.
type borrower struct {
	lender  Lender
	key     tree.Key
	folders tree.BlockReader
	trash   trash.Reader
}

func newBorrower(lender Lender, lineage string) borrower {
	return borrower{lender: lender, key: tree.KeyOf(lineage), folders: tree.BlockReader{Folders: lender.Folders}, trash: trash.Reader{Trash: lender.Trash}}
}

func (r *borrower) fromFolders(name string, want wantedBlock, b *tree.Block) bool {
	return r.folders.Read(name, want.n, want.size, b) == nil && r.key.Hash(b) == want.hash
}

func (r *borrower) fromTrash(f trash.File, want wantedBlock, b *tree.Block) bool {
	return r.trash.Read(f, want.n, want.size, b) == nil && r.key.Hash(b) == want.hash
}

// Close closes the files.
func (r *borrower) Close() {
	r.folders.Close()
	r.trash.Close()
}
