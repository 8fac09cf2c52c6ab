package saved

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/data/saved/history"
)

// Past gives access to a saved state. The caller must close it.
type Past struct {
	*history.Snapshot
	keeper *Keeper
	set    *tree.Folders // of format 1, or nil
}

// Past opens a saved state. It changes no file of the folders.
func (k *Keeper) Past(ctx context.Context, number uint64) (*Past, error) {
	older := k.older.List()
	if i := slices.IndexFunc(older, func(state history.State) bool { return state.Number == number }); i >= 0 {
		past, _, err := k.readOlder(ctx, older[i])
		return past, err
	}
	snapshot, err := k.history.Read(ctx, number, k.lender())
	if err != nil {
		return nil, err
	}
	if snapshot.Lacks != "" && number > k.ledger.LastOlder { // others probably lack that file too
		k.reviewSoon()
	}
	return &Past{Snapshot: snapshot, keeper: k}, nil
}

func (k *Keeper) lender() history.Lender {
	index := k.host.Content().Index
	return history.Lender{Folders: k.config.Folders, Index: index, Lent: lentFiles(index, k.limits().Copy)}
}

// Dirs returns the present folders, or those of the state if it does not fit them. A state names its folders by their
// places in the list, so only folders at the end may be new.
func (p *Past) Dirs() (dirs []string, fits bool) {
	present := p.keeper.config.Layout.Dirs
	same := func(a, b string) bool { return slices.Equal([]rune(path.Base(a)), []rune(path.Base(b))) } // as JSON stores them
	if n := len(p.Folders); n > len(present) || !slices.EqualFunc(p.Folders, present[:n], same) {
		return p.Folders, false
	}
	return present, true
}

// Read fills b with block n of a file.
func (p *Past) Read(name string, n int64, b *tree.Block) error {
	k := p.keeper
	k.upkeep.used = time.Now()
	err := p.Snapshot.Read(name, n, b)
	if !errors.Is(err, history.ErrMissingBlock) {
		return err
	}
	if damage := k.host.Suspect(name, n); damage != nil {
		return fmt.Errorf("%w: %w", err, damage)
	}
	return err
}

// Close closes the files.
func (p *Past) Close() {
	p.Snapshot.Close()
	if p.set != nil {
		p.set.Close()
	}
}

// Restorable returns the reason why the state cannot take the place of the folders, or nil.
func (p *Past) Restorable() error {
	if p.Lacks != "" {
		return fmt.Errorf("the state has lost a part of %s; `data export` saves its other files, and `data list` shows the states of other devices", p.Lacks)
	}
	if dirs, fits := p.Dirs(); !fits {
		return fmt.Errorf("the state has other folders than the service has now: %s; `data export` saves its files", strings.Join(dirs, ", "))
	}
	for name := range p.Index.Paths() {
		if !p.keeper.config.Folders.Covers(name) || (!tree.IsRoot(name) && !p.Index.Get(path.Dir(name)).Is(tree.Dir)) {
			return fmt.Errorf("%.80q has no place in the present folders", name)
		}
	}
	return tree.CheckSize(p.Index.Len(), p.Index.Size())
}

// Keyed returns the Index with the key of an ID.
func (p *Past) Keyed(ctx context.Context, id string) (*tree.Index, error) {
	if p.Lineage == tree.Lineage(id) {
		return p.Index, nil
	}
	index := new(tree.Index)
	key := tree.KeyOf(id)
	var block tree.Block
	for _, name := range p.Index.SortedPaths() {
		state := p.Index.Get(name)
		e := &tree.Entry{Meta: state.Meta}
		for n := range state.Blocks() {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			if err := p.Read(name, n, &block); err != nil {
				return nil, err
			}
			e.Hashes.Set(n, key.Hash(&block))
		}
		index.Set(name, e)
	}
	return index, nil
}
