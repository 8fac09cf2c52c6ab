package undochain

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// Convert moves all states into Config.States, under their old numbers. A state leaves its old place only after it is
// durable in the new one, so the next call goes on after a power cut. lineage gives the key for the kept states.
//
// left says why some states remain, such as a lack of room. They are whole, and must not keep the program from
// starting. After err, the store must not be used, because the points may still borrow what nothing protects.
func (d *Dir) Convert(ctx context.Context, lineage string) (left, err error) {
	if err := d.tidy(); err != nil {
		return nil, err
	}
	if err := d.numberSets(); err != nil {
		return nil, err
	}
	if err := d.secureLoans(ctx); err != nil {
		return nil, err
	}
	// The kept states go first. They free as much room as they take, and the points may take more.
	lineage = cmp.Or(lineage, rand.Text())
	for _, p := range d.kept {
		left = worse(left, d.convertKept(ctx, p, lineage))
	}
	for name, number := range d.Marks.KeptSets {
		left = worse(left, d.convertSet(ctx, name, number, lineage))
	}
	left = worse(left, d.convertPoints(ctx))
	// These two calls fail, as they should, if a directory still has something.
	_ = os.Remove(d.path(setsName))
	_ = os.Remove(d.path(pointsName))
	return left, ctx.Err()
}

// Shortage is the number of bytes that a conversion lacks.
type Shortage int64

func (s Shortage) Error() string { return fmt.Sprintf("%d bytes are missing", s) }

// worse prefers the larger Shortage, so that a person has to free room only once.
func worse(a, b error) error {
	first, _ := errors.AsType[Shortage](a)
	if second, _ := errors.AsType[Shortage](b); a == nil || second > first {
		return b
	}
	return a
}

// admit returns the reason why the states in old files of this size cannot be converted now, or nil. Both forms exist
// for a while, and the new one may be larger.
func (d *Dir) admit(size int64, states int, room int64) error {
	const listBytes = 4 * tree.BlockSize
	if missing := size/2*3 + int64(states)*listBytes - room; missing > 0 {
		return Shortage(missing)
	}
	if d.Paused != nil && d.Paused() {
		return errors.New("the program was paused when the copy was opened, and could not wait")
	}
	return nil
}

// secureLoans needs only the newest point, because the older ones borrow no other files.
func (d *Dir) secureLoans(ctx context.Context) error {
	points := d.points()
	if len(points) == 0 {
		return nil
	}
	c, err := d.walkTo(ctx, points[0].Number)
	if err == nil {
		err = d.States.SecureLoans(ctx, points[0], c.index, c.blocks)
	}
	if errors.Is(err, journal.ErrDamaged) || saved.IsFull(err) {
		return nil
	}
	return err
}

// convertPoints converts all points or none. The new ones must fit into their share of the room, or some would end at once.
func (d *Dir) convertPoints(ctx context.Context) error {
	points := d.points()
	if len(points) == 0 {
		return nil
	}
	if err := d.admit(d.chainSize(), len(points), d.Room()-d.States.PointBytes()); err != nil {
		return err
	}
	for _, state := range points {
		if err := d.convertPoint(ctx, state); err != nil {
			return err
		}
		if err := d.drop(state.Number); err != nil {
			return err
		}
	}
	return nil
}

// convertPoint gives up a point that the card has damaged. OnDamage has told of it.
func (d *Dir) convertPoint(ctx context.Context, state packstore.State) error {
	if d.States.HasState(state.Number) {
		return nil
	}
	c, err := d.walkTo(ctx, state.Number)
	if errors.Is(err, journal.ErrDamaged) {
		return nil
	}
	if err != nil {
		return err
	}
	return d.States.Insert(ctx, state, c.index, c.blocks, d.Room())
}

func (d *Dir) convertKept(ctx context.Context, p point, lineage string) error {
	name := d.path(p.name())
	if !d.States.HasState(p.number) {
		if err := d.admit(p.size, 1, d.Room()+d.Spare); err != nil {
			return err
		}
		c := content{index: new(tree.Index), blocks: newBlocks(tree.KeyOf(lineage))}
		err := d.apply(ctx, c, p)
		if errors.Is(err, journal.ErrDamaged) {
			// The file stays on the card, for a person who wants to rescue what is left.
			return os.Rename(name, name+".damaged")
		}
		if err != nil {
			return err
		}
		state := p.state()
		state.Lineage = lineage
		state.Folders = d.Layout.Dirs
		if err := d.States.Insert(ctx, state, c.index, c.blocks, d.Room()+d.Spare); err != nil {
			return err
		}
	}
	if err := os.Remove(name); err != nil {
		return err
	}
	// Without this, a state that a person drops could return after a power cut.
	return smallfile.SyncDir(d.path(pointsName))
}
