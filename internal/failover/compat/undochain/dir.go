package undochain

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The names in the private directory.
const (
	HashesName = "anchor-hashes"
	setsName   = "kept"
	poolName   = "anchor-blocks"
	pointsName = "points"
)

// The name of a file in pointsName is its number, and one of these suffixes.
const (
	listedSuffix = ""
	linkSuffix   = ".link" // not listed, but older points build on it
	keptSuffix   = ".kept" // not in the chain
)

// Header is the first frame of a point.
type Header struct {
	journal.Commit
	Reason  packstore.Reason `json:"reason,omitempty"`
	Made    time.Time        `json:"made,omitzero"`
	Partial bool             `json:"partial,omitempty"`
	Edit    string           `json:"edit,omitempty"`
}

// Anchor is the newest state of the chain.
type Anchor struct {
	Header
	Number    uint64 `json:"number"`
	HashesID  string `json:"hashes_id"`
	HashesEnd int64  `json:"hashes_end"` // of its commit in HashesName
	Hidden    bool   `json:"hidden,omitempty"`
	// Folders is added by format 3.
	Folders []string `json:"folders,omitempty"`
}

// Marks is the part of the store's state that belongs to these formats.
type Marks struct {
	// Generation is the number of the point that the folders were to become. It is 0 once the chain has an Anchor.
	Generation uint64  `json:"generation,omitempty"`
	Anchor     *Anchor `json:"anchor,omitempty"`
	// KeptSets has a number for each directory in setsName.
	KeptSets map[string]uint64 `json:"kept_sets,omitempty"`
}

// Config connects a Dir to its store.
type Config struct {
	Path      string
	Layout    tree.Layout
	States    *saved.States
	Ledger    *saved.Ledger
	Marks     *Marks
	SaveMarks func() error
	// Room returns the bytes that the states may still take. A kept state may take Spare too, because its old file goes at once.
	Room  func() int64
	Spare int64
	// Paused reports whether the program is paused until the store is open. Nothing is converted then. It may be nil.
	Paused func() bool
	// LoadHashes returns the state of the Anchor, or nil if it is damaged.
	LoadHashes func(end int64) (*tree.Index, error)
	OnDamage   func(name string)
}

// Dir has the saved states of one private directory. It is not safe for concurrent use.
type Dir struct {
	Config
	chain []point
	kept  []point
	walk  *walk
}

type point struct {
	Header
	number uint64
	suffix string
	size   int64
}

func (p point) name() string { return fmt.Sprintf("%s/%016d%s", pointsName, p.number, p.suffix) }

// listed is false for a point without a Time: in format 1, that is one which was not whole.
func (p point) listed() bool { return p.suffix != linkSuffix && !p.Time.IsZero() }

func (p point) state() packstore.State {
	return packstore.State{Made: p.Made, Summary: packstore.Summary{
		Number: p.number, Time: p.Time, Reason: p.Reason, Size: p.size, Kept: p.suffix == keptSuffix, Partial: p.Partial, Edit: p.Edit,
	}}
}

func indexOf(points []point, number uint64) int {
	return slices.IndexFunc(points, func(p point) bool { return p.number == number })
}

func (d *Dir) path(name string) string { return filepath.Join(d.Path, name) }

// Open reads the headers, and writes nothing. It must precede any new saved state, because it takes the old numbers out of use.
func Open(c Config) (*Dir, error) {
	d := &Dir{Config: c}
	d.Ledger.LastNumber = max(d.Ledger.LastNumber, d.Marks.Generation)
	entries, err := os.ReadDir(d.path(pointsName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, entry := range entries {
		digits, _, _ := strings.Cut(entry.Name(), ".")
		p := point{suffix: entry.Name()[len(digits):]}
		if p.number, err = strconv.ParseUint(digits, 10, 64); err != nil {
			continue
		}
		d.Ledger.LastNumber = max(d.Ledger.LastNumber, p.number)
		if !slices.Contains([]string{listedSuffix, linkSuffix, keptSuffix}, p.suffix) {
			continue
		}
		if err := d.readHeader(&p); err != nil {
			return nil, err
		}
		if p.suffix == keptSuffix {
			d.kept = append(d.kept, p)
		} else {
			d.chain = append(d.chain, p)
		}
	}
	return d, nil
}

// readHeader leaves a damaged header empty, so that the point is not listed.
func (d *Dir) readHeader(p *point) error {
	file, err := os.Open(d.path(p.name()))
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	p.size = info.Size()
	first, err := journal.ReadFrame(file, p.number, 0)
	if err != nil && !errors.Is(err, journal.ErrDamaged) {
		return err
	}
	if json.Unmarshal(first.Body, &p.Header) != nil {
		d.OnDamage(p.name())
	}
	if p.Made.IsZero() { // format 1
		p.Made = info.ModTime()
		if !p.Whole {
			p.Time = time.Time{}
		}
	}
	return nil
}

// HasChain reports whether there are files of restore points.
func (d *Dir) HasChain() bool { return len(d.chain) > 0 }

// chainSize returns their size, with the blocks of the Anchor.
func (d *Dir) chainSize() (size int64) {
	if info, err := os.Stat(d.path(poolName)); err == nil {
		size = info.Size()
	}
	for _, p := range d.chain {
		size += p.size
	}
	return size
}

// points returns the restore points, newest first.
func (d *Dir) points() (states []packstore.State) {
	a := d.Marks.Anchor
	if a == nil {
		return nil
	}
	newest := point{Header: a.Header, number: a.Number}
	if a.Hidden {
		newest.suffix = linkSuffix
	}
	for _, p := range slices.Backward(append(d.finished(), newest)) {
		s := p.state()
		s.Lineage = tree.Lineage(a.HashesID)
		if s.Folders = a.Folders; s.Folders == nil {
			s.Folders = d.Layout.Dirs
		}
		if p.listed() {
			states = append(states, s)
		}
	}
	return states
}

// finished leaves out the points of an interrupted replay.
func (d *Dir) finished() []point {
	return slices.DeleteFunc(slices.Clone(d.chain), func(p point) bool { return p.number >= d.Marks.Anchor.Number })
}

// HasState reports whether a state is listed, in any format.
func (d *Dir) HasState(number uint64) bool {
	isPoint := slices.ContainsFunc(d.points(), func(s packstore.State) bool { return s.Number == number })
	return isPoint || indexOf(d.kept, number) >= 0 || d.States.HasState(number)
}

// drop takes a point off the list. Its room returns when no older one needs it.
func (d *Dir) drop(number uint64) error {
	if err := d.hide(number); err != nil {
		return err
	}
	return d.tidy()
}

func (d *Dir) hide(number uint64) error {
	if a := d.Marks.Anchor; a != nil && a.Number == number {
		a.Hidden = true
		return d.SaveMarks()
	}
	i := indexOf(d.chain, number)
	if i < 0 {
		return nil
	}
	link := d.chain[i]
	link.suffix = linkSuffix
	if err := os.Rename(d.path(d.chain[i].name()), d.path(link.name())); err != nil {
		return err
	}
	d.chain[i] = link
	return smallfile.SyncDir(d.path(pointsName))
}

// tidy removes the files that no listed point needs, and the Anchor after the last point.
func (d *Dir) tidy() error {
	listed := d.points()
	for len(d.chain) > 0 && (len(listed) == 0 || d.chain[0].number < listed[len(listed)-1].Number) {
		if err := os.RemoveAll(d.path(d.chain[0].name())); err != nil {
			return err
		}
		d.chain = d.chain[1:]
	}
	if len(listed) > 0 {
		return nil
	}
	d.walk = nil
	if err := errors.Join(os.RemoveAll(d.path(poolName)), os.RemoveAll(d.path(HashesName))); err != nil {
		return err
	}
	if d.Marks.Anchor == nil {
		return nil
	}
	d.Marks.Anchor = nil
	return d.SaveMarks()
}
