package stream

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var versions = flag.Int("versions", 6, "versions that are checked in each case of TestSQLite")

// run starts a Python program, and waits for its first output. stop closes its input, and expects a success.
func (p *pair) run(args ...string) (stop func()) {
	testenv.Command(p, "python3", "python3")
	cmd := exec.Command("python3", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	check(p, err)
	out, err := cmd.StdoutPipe()
	check(p, err)
	check(p, cmd.Start())
	p.program = cmd.Process.Pid
	_, err = out.Read(make([]byte, 1))
	check(p, err)
	return func() {
		_ = in.Close()
		if err := cmd.Wait(); err != nil {
			p.Errorf("the program has failed: %v", err)
		}
		p.program = 0
	}
}

// follow runs a program, and calls inspect with each of its versions in the standby's folder.
func (p *pair) follow(count int, inspect func(), args ...string) {
	p.connect()
	defer p.run(args...)()
	progress := time.Now()
	for pace := time.Tick(70 * time.Millisecond); count > 0; <-pace {
		before := p.store.Copy()
		_, err := p.round()
		if check(p, err); p.store.Copy() != before {
			check(p, p.store.Checkpoint(p.Context()))
			inspect()
			count--
			progress = time.Now()
		} else if time.Since(progress) > 2*time.Minute {
			p.Fatal("there are no versions")
		}
	}
}

func TestSQLite(t *testing.T) {
	testenv.Command(t, "sqlite3", "sqlite3")
	const cases = "steady flatout truncate notimeout vacuum spill limit writers readers killed reopen replace modes rollback exclusive mmap smallpages largepages"
	for name := range strings.FieldsSeq(cases) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPair(t, t.TempDir())
			withoutWAL := 0
			p.follow(*versions, func() {
				dir := t.TempDir()
				defer os.RemoveAll(dir)
				check(t, os.CopyFS(dir, os.DirFS(p.to)))
				if _, err := os.Stat(dir + "/db-wal"); err != nil {
					withoutWAL++
				}
				out, err := exec.Command("sqlite3", dir+"/db", "pragma integrity_check; select (select sum(v) from t) = total from m").CombinedOutput()
				if string(out) != "ok\n1\n" {
					t.Fatalf("version %d: %v: %s", p.store.Copy().Version.Number, err, out)
				}
			}, "testdata/torture.py", p.from+"/db", name)
			if name == "steady" && withoutWAL < *versions-2 {
				t.Errorf("only %d versions came from the WAL reader", withoutWAL)
			}
			_, err := p.source.Last(t.Context())
			check(t, err)
			p.converge()
		})
	}
}

// The program counts up in one file after the other, so at each instant the first is at most one ahead.
func TestVersionIsOneInstant(t *testing.T) {
	const program = `
import mmap, os, select, sys
files = [os.open(sys.argv[1] + name, os.O_RDWR | os.O_CREAT) for name in ("/a", "/b")]
for f in files: os.write(f, b"0       ")
maps = [mmap.mmap(f, 8) for f in files]
print("ready", flush=True)
n = 0
while not select.select([0], [], [], 0.002)[0]:
    n += 1
    for f, m in zip(files, maps):
        if sys.argv[2] == "mmap": m[:] = b"%-8d" % n
        else: os.pwrite(f, b"%-8d" % n, 0)
`
	for _, way := range []string{"write", "mmap"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			p := newPair(t, t.TempDir())
			read := func(name string) (n int) {
				text, _ := os.ReadFile(p.to + name)
				_, err := fmt.Sscan(string(text), &n)
				check(t, err)
				return n
			}
			p.follow(*versions/2, func() {
				if ahead := read("/a") - read("/b"); ahead != 0 && ahead != 1 {
					t.Fatalf("the first file is %d ahead", ahead)
				}
			}, "-c", program, p.from, way)
		})
	}
}
