package stream

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const dataID = "test"

// pair is a holder and a standby in one process, with real files.
type pair struct {
	testing.TB
	from, to string
	config   store.Config
	source   *capture.Source
	store    *store.Store
	sender   *Sender
	receiver *Receiver
	program  int          // its process group, or 0
	onCall   func() error // before each call
	sent     int
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newPair keeps the standby below a directory. It is not connected yet.
func newPair(t testing.TB, standby string) *pair {
	p := &pair{TB: t, from: t.TempDir(), to: filepath.Join(standby, "data"), onCall: func() error { return nil }}
	check(t, os.Mkdir(p.to, 0o755))
	layout := tree.Layout{Dirs: []string{p.from}, Exclude: []string{"*.tmp"}, Owners: tree.ByName}
	folders, err := tree.Open(layout)
	check(t, err)
	p.source, err = capture.New(folders, tree.KeyOf(dataID), p, 0)
	check(t, err)
	p.source.Allowance = 0 // so that small files take the shortcuts of large ones
	layout.Dirs = []string{p.to}
	p.config = store.Config{Layout: layout, Dir: filepath.Join(standby, "private"), JournalBytes: 64 << 10, Reserve: 1 << 20}
	t.Cleanup(func() {
		p.close()
		p.source.Close()
		folders.Close()
	})
	return p
}

// capture restarts the holder with these folders, and with the patterns of the standby.
func (p *pair) capture(dirs []string) {
	p.Helper()
	folders, err := tree.Open(tree.Layout{Dirs: dirs, Exclude: p.config.Layout.Exclude, Owners: tree.ByName})
	check(p, err)
	p.Cleanup(folders.Close)
	p.source.Close()
	p.source, err = capture.New(folders, tree.KeyOf(dataID), p, 0)
	check(p, err)
}

func (p *pair) Processes() []int {
	if p.program == 0 {
		return nil
	}
	return []int{p.program}
}

func (p *pair) Pause() (resume func()) {
	p.signal(syscall.SIGSTOP)
	return func() { p.signal(syscall.SIGCONT) }
}

func (p *pair) signal(s syscall.Signal) {
	if p.program != 0 && p.program != os.Getpid() {
		_ = syscall.Kill(-p.program, s)
	}
}

func (p *pair) close() {
	if p.store != nil {
		p.store.Close()
		p.store = nil
	}
}

// reopen is a restart of the standby.
func (p *pair) reopen() {
	p.Helper()
	p.close()
	var err error
	p.store, err = store.Open(p.Context(), p.config)
	check(p, err)
}

// connect begins a new stream, in which each request arrives twice.
func (p *pair) connect() {
	p.Helper()
	if p.store == nil {
		p.reopen()
	}
	if !p.store.Scanned(dataID) {
		check(p, p.store.Scan(p.Context(), dataID))
	}
	if p.sender != nil {
		p.sender.Cursor.Close()
	}
	p.receiver = &Receiver{Store: p.store, Wear: new(Wear), Accept: func(context.Context, string, Offer) error { return nil }}
	p.sender = &Sender{
		Offer: Offer{ID: dataID, Run: takeover.Version{}.Next(7)}, Cursor: p.source.Subscribe(), Progress: func(int64, int64) {},
		Call: func(ctx context.Context, message []byte) ([]byte, error) {
			if err := p.onCall(); err != nil {
				return nil, err
			}
			p.sent += len(message)
			if _, err := p.receiver.Serve(ctx, "holder", message); err != nil {
				return nil, err
			}
			return p.receiver.Serve(ctx, "holder", message)
		},
	}
}

// round captures and sends one version.
func (p *pair) round() (confirmed bool, err error) {
	if _, err := p.source.Capture(p.Context()); errors.Is(err, capture.ErrRestless) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	_, confirmed, err = p.sender.Round(p.Context(), takeover.Version{})
	return confirmed, err
}

func (p *pair) send() {
	p.Helper()
	if confirmed, err := p.round(); !confirmed {
		p.Fatalf("the version is not confirmed: %v", err)
	}
}

// expect checks the files on which a program would start.
func (p *pair) expect(want string) {
	p.Helper()
	check(p, p.store.Checkpoint(p.Context()))
	if got := describe(p, p.to); got != want || !p.store.Copy().Whole {
		p.Fatalf("the standby has %+v with\n%s\nwant\n%s", p.store.Copy(), got, want)
	}
}

func (p *pair) converge() {
	p.Helper()
	p.send()
	p.expect(describe(p, p.from))
}

// describe lists a directory without the help of the code under test. The index of a WAL is no data.
func describe(t testing.TB, dir string) string {
	var text strings.Builder
	check(t, filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if _, err := os.Stat(strings.TrimSuffix(name, "-shm") + "-wal"); err == nil && strings.HasSuffix(name, "-shm") {
			return nil
		}
		target, _ := os.Readlink(name)
		fmt.Fprintf(&text, "%q %v %d %s", name[len(dir):], info.Mode(), info.Sys().(*syscall.Stat_t).Uid, target)
		if info.Mode().IsRegular() {
			var content []byte
			content, err = os.ReadFile(name)
			fmt.Fprintf(&text, "%d %x %d", len(content), crc32.ChecksumIEEE(content), info.ModTime().Unix())
		}
		text.WriteByte('\n')
		return err
	}))
	return text.String()
}

func noise(seed uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b)
	return b
}

func writeAt(name string, at int64, data []byte) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, at)
	return errors.Join(err, file.Close())
}

// scramble makes random changes. The few names make files, links and directories replace each other, and
// many of the changes fail.
func scramble(r *rand.Rand, dir string, changes int) {
	names := []string{"a", "b", "c\xff\n", "a-wal"}
	pick := func() string {
		name := dir
		for range 1 + r.IntN(2)*r.IntN(3) {
			name = filepath.Join(name, names[r.IntN(len(names))])
		}
		return name
	}
	for range changes {
		switch name := pick(); r.IntN(14) {
		case 0:
			_ = os.RemoveAll(name)
		case 1, 2:
			_ = os.Remove(name)
			_ = os.MkdirAll(name, 0o750)
		case 3:
			_ = os.Rename(name, pick())
		case 4:
			_ = os.Symlink(names[r.IntN(2)], name)
		case 5:
			_ = os.Link(name, pick())
		case 6, 7:
			_ = os.Truncate(name, r.Int64N(40_000))
		case 8:
			_ = os.Chmod(name, 0o700|fs.FileMode(r.IntN(0o100)))
			_ = os.Chown(name, r.IntN(3), -1)
		default:
			_ = writeAt(name, r.Int64N(30_000), noise(r.Uint64(), 1<<r.IntN(16)))
		}
	}
}
