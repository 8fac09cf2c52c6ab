package capture

import (
	"bufio"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestSQLiteSequences")
	seeds     = flag.Uint64("seeds", 40, "the number of seeds of TestSQLiteSequences")
)

const (
	sqliteProcesses = 3
	// A sequence has so many calls of Capture, and the program acts at up to burstsPerCapture steps of each.
	capturesPerSequence = 8
	burstsPerCapture    = 3
	tableRows           = 300
	// sequenceLanes run side by side, because a sequence mostly waits for the clock of the file system.
	sequenceLanes = 8
)

// TestSQLiteSequences has real SQLite processes act between the steps of the capture. Each version that a
// standby could confirm must have the bytes of a state that the database had during that Capture.
//
// A seed fixes the random choices. The Follower also looks on its own schedule, so a replay may need -count.
func TestSQLiteSequences(t *testing.T) {
	testenv.Command(t, "python3", "python3")
	var lanes sync.WaitGroup
	for lane := range min(sequenceLanes, *seeds) {
		c := startConnections(t)
		lanes.Go(func() {
			for seed := *firstSeed + lane; seed < *firstSeed+*seeds; seed += sequenceLanes {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { newSequence(t, c, seed).run() })
			}
		})
	}
	lanes.Wait()
}

// connections is testdata/connections.py, with its database in dir.
type connections struct {
	dir string
	in  io.Writer
	out *bufio.Reader
}

func startConnections(t *testing.T) *connections {
	dir := t.TempDir()
	cmd := exec.Command("python3", "testdata/connections.py", dir+"/db", t.TempDir())
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { check(t, errors.Join(in.Close(), cmd.Wait())) })
	return &connections{dir: dir, in: in, out: bufio.NewReader(out)}
}

func (c *connections) ask(t *testing.T, line string) string {
	t.Helper()
	_, err := fmt.Fprintln(c.in, line)
	check(t, err)
	answer, err := c.out.ReadString('\n')
	check(t, err)
	return strings.TrimSpace(answer)
}

// do has a process carry out a command.
func (c *connections) do(t *testing.T, process int, command string) {
	t.Helper()
	if answer := c.ask(t, fmt.Sprint(process, " ", command)); answer != "ok" {
		t.Fatalf("process %d: %s: %s", process, command, answer)
	}
}

// create replaces the database with a closed one in WAL mode.
func (c *connections) create(t *testing.T, pageSize int) {
	for process := range sqliteProcesses {
		c.do(t, process, "close")
	}
	names, err := filepath.Glob(c.dir + "/*")
	check(t, err)
	for _, name := range names {
		check(t, os.Remove(name))
	}
	c.do(t, 0, fmt.Sprintf("sql pragma page_size=%d; pragma auto_vacuum=incremental; pragma journal_mode=wal;"+
		"create table t(id integer primary key, k, b); create index i on t(k);"+
		"with recursive n(id) as (select 1 union all select id+1 from n where id < %d) insert into t select id, id, printf('%%400d', id) from n",
		pageSize, tableRows))
	c.do(t, 0, "close")
}

// sequence is one seed.
type sequence struct {
	*holder
	program *connections
	random  *rand.Rand
	story   []string

	open     [sqliteProcesses]bool
	unlocked bool     // process 0 has dropped its lock, so another one would corrupt the database
	states   []string // the digests of the database since the present Capture began

	cursor  *Cursor           // nil while no standby follows
	standby map[string][]byte // by path
	has     *tree.Index       // of standby
}

func newSequence(t *testing.T, c *connections, seed uint64) *sequence {
	s := &sequence{program: c, random: rand.New(rand.NewPCG(seed, 0)), standby: map[string][]byte{}, has: new(tree.Index)}
	c.create(t, pick(s.random, 512, 4096, 4096, 16384))
	s.holder = newHolder(t, c.dir)
	s.Allowance = 1
	s.cursor = s.Subscribe()
	t.Cleanup(func() {
		s.disconnect()
		if t.Failed() {
			t.Logf("replay with -run SQLiteSequences -seed %d -seeds 1:\n%s", seed, strings.Join(s.story, "\n"))
		}
	})
	return s
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (s *sequence) tell(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf(format, args...))
}

func (s *sequence) run() {
	s.do(0, "sql "+s.change())
	for range capturesPerSequence {
		s.burst()
		s.comeOrGo()
		s.captureAmidBursts()
		if s.random.IntN(4) == 0 {
			s.tell("scrub")
			s.scrub(s.Context(), 1)
		}
	}
	s.finish()
}

// comeOrGo lets the standby leave for a while.
func (s *sequence) comeOrGo() {
	switch {
	case s.cursor == nil && s.random.IntN(2) == 0:
		s.tell("the standby returns")
		s.cursor = s.Subscribe()
	case s.cursor != nil && s.random.IntN(8) == 0:
		s.tell("the standby leaves")
		s.disconnect()
	}
}

func (s *sequence) disconnect() {
	if s.cursor != nil {
		s.cursor.Close()
		s.cursor = nil
	}
}

func (s *sequence) captureAmidBursts() {
	s.states = nil
	s.noteState()
	bursts := s.random.IntN(burstsPerCapture + 1)
	s.between = func(step string) {
		if bursts > 0 && s.random.IntN(3) == 0 {
			bursts--
			s.tell("  %s:", step)
			s.burst()
			s.noteState()
		}
	}
	s.tell("capture")
	_, err := s.Capture(s.Context())
	s.between = func(string) {}
	s.tell("captured: %v", err)
	if errors.Is(err, ErrRestless) {
		return
	}
	check(s, err)
	s.expectSoundCard()
	if s.cursor != nil && s.receive() {
		s.checkStandby()
	}
}

func (s *sequence) noteState() {
	state := s.program.ask(s.T, "digest "+s.path("db"))
	if !strings.HasSuffix(state, " ok") {
		s.Fatalf("the program's own database is corrupt: %s", state)
	}
	s.states = append(s.states, state)
}

func (s *sequence) expectSoundCard() {
	if len(s.Damaged())+len(s.Suspects()) > 0 {
		s.Fatalf("a sound card is blamed: damaged are %q, suspects %q", s.Damaged(), s.Suspects())
	}
}

// receive fetches the blocks whose hashes have changed, as a standby does. It reports whether all still existed.
func (s *sequence) receive() bool {
	_, want := s.cursor.Next()
	files := map[string][]byte{}
	for p, e := range want.All() {
		if e.Kind != tree.File {
			continue
		}
		old := s.has.Get(p).Clone()
		old.Put(e.Meta)
		content := make([]byte, e.Size)
		copy(content, s.standby[p])
		var block tree.Block
		for n := range e.Hashes.Differing(&old.Hashes, tree.Blocks(e.Size)) {
			if !s.cursor.Read(p, e, n, &block) {
				return false
			}
			copy(content[n*tree.BlockSize:], block[:])
		}
		files[p] = content
	}
	s.standby = files
	s.has = want
	return true
}

func (s *sequence) checkStandby() {
	dir := s.TempDir()
	for p, content := range s.standby {
		check(s, os.WriteFile(filepath.Join(dir, filepath.Base(p)), content, 0o600))
	}
	if got := s.program.ask(s.T, "digest "+dir+"/db"); !slices.Contains(s.states, got) {
		s.Fatalf("the standby has a wrong database: %s; want one of %q", got, s.states)
	}
}

// finish ends the program. Some connections stay, like that of a database viewer.
func (s *sequence) finish() {
	for process := range sqliteProcesses {
		s.do(process, pick(s.random, "close", "close", "kill", "open"))
	}
	s.checkLastVersion()
}

// checkLastVersion demands each file exactly, but for the index of a WAL.
func (s *sequence) checkLastVersion() {
	if s.cursor == nil {
		s.cursor = s.Subscribe()
	}
	_, err := s.Last(s.Context())
	check(s, err)
	s.expectSoundCard()
	if !s.receive() {
		s.Fatal("the last version has blocks that the files lack")
	}
	entries, err := os.ReadDir(s.dir)
	check(s, err)
	want := map[string][]byte{}
	for _, entry := range entries {
		if entry.Name() == "db-shm" {
			continue
		}
		want["0/"+entry.Name()], err = os.ReadFile(s.path(entry.Name()))
		check(s, err)
	}
	if !maps.EqualFunc(s.standby, want, bytes.Equal) {
		s.Fatal("the standby has wrong files after the last version")
	}
}

func (s *sequence) do(process int, command string) {
	s.tell("    %d %s", process, command)
	s.program.do(s.T, process, command)
	switch verb, _, _ := strings.Cut(command, " "); verb {
	case "open", "sql":
		s.open[process] = true
	case "close", "kill":
		s.open[process] = false
		s.unlocked = s.unlocked && process != 0
	}
}

func (s *sequence) closeFrom(first int) {
	for process := first; process < sqliteProcesses; process++ {
		if s.open[process] {
			s.do(process, "close")
		}
	}
}

// change returns a statement that changes a few pages of the table and of its index.
func (s *sequence) change() string {
	r := s.random
	id := r.IntN(tableRows)
	switch r.IntN(6) {
	case 0:
		return fmt.Sprintf("delete from t where id between %d and %d", id, id+r.IntN(40))
	case 1:
		return fmt.Sprintf("replace into t values(%d, %d, printf('%%%dd', 1))", id, r.Int32(), r.IntN(60_000))
	case 2:
		return fmt.Sprintf("update t set k = k + 1, b = printf('%%400d', %d) where id %% 3 = %d", r.Int32(), id%3)
	}
	return fmt.Sprintf("update t set k = %d where id %% 100 = %d", r.Int32(), id%100)
}

func (s *sequence) checkpoint() string {
	return "pragma wal_checkpoint(" + pick(s.random, "passive", "full", "restart", "truncate") + ")"
}

func (s *sequence) burst() {
	for range 1 + s.random.IntN(3) {
		s.act()
	}
}

// act does one of the things that programs do with a database.
func (s *sequence) act() {
	r := s.random
	process := pick(r, 0, 0, 0, 0, 1, 2)
	if s.unlocked {
		process = 0
	}
	sql := func(statements ...string) { s.do(process, "sql "+strings.Join(statements, "; ")) }
	switch r.IntN(20) {
	case 0, 1:
		sql(s.checkpoint())
	case 2, 3:
		sql(s.change(), s.checkpoint(), s.change(), s.checkpoint(), s.change())
	case 4:
		sql(pick(r, "vacuum", "pragma incremental_vacuum", "pragma page_size=1024; vacuum"))
	case 5: // Without the read, SQLite 3.40 keeps pages that another process has changed, and corrupts the database.
		sql("select count(*) from t", "pragma journal_mode="+pick(r, "wal", "wal", "wal", "wal", "delete", "truncate", "persist"))
	case 6:
		sql(pick(r, "pragma wal_autocheckpoint=1", "pragma wal_autocheckpoint=20", "pragma journal_size_limit=0", "pragma mmap_size=1000000"))
	case 7:
		sql("begin", pick(r, "select count(*) from t", s.change()))
	case 8:
		sql(pick(r, "commit", "rollback"))
	case 9: // in exclusive mode, a connection ignores the read locks
		sql("pragma locking_mode=exclusive", s.change(), s.checkpoint(), s.change(), "pragma locking_mode="+pick(r, "normal", "normal", "exclusive"), s.change())
	case 10, 11:
		s.do(process, pick(r, "close", "kill"))
	case 12: // without the index
		s.do(process, pick(r, "close", "kill"))
		s.do(process, "open pragma locking_mode=exclusive")
		sql(s.change(), pick(r, s.checkpoint(), s.change()))
		s.do(process, pick(r, "close", "kill"))
		sql("select count(*) from t")
	case 13, 14: // a migration
		s.closeFrom(0)
		sql(s.change())
		s.do(process, "close")
		sql(pick(r, "select count(*) from t", s.change()))
	case 15:
		s.closeFrom(0)
		s.do(process, pick(r, "copy", "replace"))
	case 16: // a backup by file
		s.closeFrom(1)
		s.do(0, "copy")
		s.unlocked = s.open[0]
	default:
		sql(s.change())
	}
}
