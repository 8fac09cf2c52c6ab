package outbox

import (
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// Storage is where an outbox lives.
type Storage struct {
	DataDir string
	// Walk is boltlog.Walk. It reads the outbox of an earlier release.
	Walk func(f io.ReaderAt, size int64, visit func(bucket, key, value []byte)) error
	// Tap lets a simulation delay, fail or tear the changes of an existing file. It is called before each "write" and each
	// "sync", and may be nil.
	Tap func(op, path string, offset int64, bytes int) error
}

// Open reads the outbox in a data directory, if there is one. Open does not fail, because the agent must run without
// its outbox too. State reports files that cannot be used.
func Open(s Storage) *Box {
	f := &folder{path: filepath.Join(s.DataDir, folderName), tap: s.Tap}
	if f.tap == nil {
		f.tap = func(string, string, int64, int) error { return nil }
	}
	b := &Box{
		BacklogBegun: wakeup.New(),
		folder:       f,
		cardRoom:     func() (int64, error) { return cardRoom(s.DataDir) },
		keys:         acceptedKeys{files: newChain(f, keysChain)},
		writing:      make(chan struct{}, 1),
		backlogs:     map[string]Backlog{},
		claims:       map[string]chan struct{}{},
		moved:        make(chan struct{}),
		sweptAt:      time.Now(),
	}
	err := b.load()
	if err == nil {
		err = b.convert(s)
	}
	if err != nil {
		clear(b.backlogs)
		b.openErr = b.fail(err)
	}
	return b
}

func (b *Box) load() error {
	chains, err := b.folder.list()
	if err != nil {
		return err
	}
	if segments, exist := chains[keysChain]; exist {
		if err := b.keys.load(segments); err != nil {
			return err
		}
		delete(chains, keysChain)
	}
	for _, queue := range slices.Sorted(maps.Keys(chains)) {
		if err := b.loadBacklog(queue, chains[queue]); err != nil {
			return err
		}
	}
	return nil
}

func (b *Box) loadBacklog(queue string, segments []segment) error {
	files := newChain(b.folder, queue)
	newest, err := files.load(segments)
	if err != nil {
		return err
	}
	bl := newBacklog(files, userAfterRestart(queue))
	b.backlogs[queue] = bl
	// The keys of an empty backlog were saved before it was marked so, unless its jobs were dropped.
	if bl.Jobs() == 0 {
		return nil
	}
	torn := len(newest.records)
	for j, err := range jobsIn(queue, newest) {
		if err != nil {
			return err
		}
		b.keys.remember(j)
		torn -= j.count()
	}
	// If a later power cut spoiled a block of this segment, the rest of a torn batch would pass for a damaged one.
	if torn > 0 {
		files.closeNewest()
	}
	return nil
}

func userAfterRestart(queue string) []string { return []string{"the outbox of " + queue} }

// Close removes the forwarded jobs from the card. Later changes fail.
func (b *Box) Close() error {
	defer b.lockWriting()()
	if b.closed {
		return nil
	}
	err := b.sweepAll()
	b.closed = true
	return err
}
