package history

import (
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Lender has the blocks that are not in the packs.
type Lender struct {
	Folders *tree.Folders // or nil
	Index   *tree.Index   // as they were last seen
	// Lent has the files for which the packs have no room. A state that borrows anyway has no claim to a copy of them,
	// nor to one of the Trash.
	Lent  map[string]bool
	Trash *trash.Trash // or nil
	// Older has the blocks of a state of an earlier format, or is nil.
	Older interface {
		Has(hash uint64) bool
		Get(hash uint64, b *tree.Block) bool
	}
}

// need is block n of a file of this size.
type need struct {
	n, size int64
	hash    uint64
}

// borrower reads the blocks of a Lender, and checks them.
type borrower struct {
	lender  Lender
	key     tree.Key
	folders tree.BlockReader
	trash   trash.Reader
}

func newBorrower(lender Lender, lineage string) borrower {
	return borrower{lender: lender, key: tree.KeyOf(lineage), folders: tree.BlockReader{Folders: lender.Folders}, trash: trash.Reader{Trash: lender.Trash}}
}

func (r *borrower) fromFolders(name string, want need, b *tree.Block) bool {
	return r.folders.Read(name, want.n, want.size, b) == nil && r.key.Hash(b) == want.hash
}

func (r *borrower) fromTrash(f trash.File, want need, b *tree.Block) bool {
	return r.trash.Read(f, want.n, want.size, b) == nil && r.key.Hash(b) == want.hash
}

// Close closes the files.
func (r *borrower) Close() {
	r.folders.Close()
	r.trash.Close()
}
