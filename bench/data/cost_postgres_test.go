package data

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const (
	// postgresScript turns SIGTERM into a fast shutdown, as Debian's unit does. It takes the folders of the
	// programs, the data and the socket.
	postgresScript = `"$0/postgres" -D "$1" -k "$2" -c listen_addresses= -c dynamic_shared_memory_type=sysv &
		trap 'kill -INT $!; wait $!; exit' TERM; wait $!`
	pgbenchScript = `while sleep 0.2; do "$0/pgbench" -h "$1" -U postgres -n -R 20 -T 86400 postgres; done`

	historyQuery = "select count(*) from pgbench_history"
	// balanceQuery reads all pages, with their checksums. Each transaction has added the same amount to all four tables.
	balanceQuery = `select count(distinct total) from (select sum(abalance) as total from pgbench_accounts
		union all select sum(tbalance) from pgbench_tellers union all select sum(bbalance) from pgbench_branches
		union all select sum(delta) from pgbench_history) as totals`
)

// postgresBench has a server's socket and a pgbench for each device.
type postgresBench struct {
	*costBench
	bin     string
	sockets map[*costDevice]string
}

// BenchmarkCostPostgres takes PostgreSQL under pgbench through first copy, move and power cut, on slow cards.
func BenchmarkCostPostgres(b *testing.B) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pgbench")
	if len(found) == 0 {
		testenv.Skip(b, "it needs the package postgresql")
	}
	eachRelease(b, func(c *costBench) {
		p := &postgresBench{costBench: c, bin: filepath.Dir(found[0]), sockets: map[*costDevice]string{}}
		p.prepare()
		c.form(3)
		c.slowCards()
		for _, d := range c.devices() {
			lab.Start(c, lab.Command{Name: "pgbench", Args: []string{"unshare", "--pid", "--kill-child", "sh", "-c", pgbenchScript, p.bin, p.sockets[d]}})
		}
		p.copyFirst()
		p.moveUnderLoad()
		p.cutPower()
	})
}

// asPostgres gives a command shared memory of its own, as on a separate device.
func asPostgres(args ...string) []string {
	return append([]string{"unshare", "--ipc", "setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "env", "--chdir=/"}, args...)
}

func (p *postgresBench) server(d *costDevice) []string {
	return asPostgres("sh", "-c", postgresScript, p.bin, d.folder, p.sockets[d])
}

func (p *postgresBench) prepare() {
	const (
		bytesPerBranch = 15 * megabyte
		walBytes       = 1 << 30 // the default of max_wal_size
	)
	size := scaled(600 * megabyte)
	p.useCards(size + walBytes)
	for _, d := range p.devices() {
		p.sockets[d] = p.TempDir()
		p.run("chown", "postgres:", d.folder, p.sockets[d])
		p.must(os.Chmod(d.folder, 0o700))
		p.must(os.Chmod(filepath.Dir(d.card.Dir), 0o755))
	}
	first := p.holder
	p.run(asPostgres(p.bin+"/initdb", "--no-sync", "--data-checksums", "--auth=trust", "--locale=C", first.folder)...)
	// With the minimal level, the load leaves no WAL of the size of the data.
	quick := asPostgres(p.bin+"/postgres", "-D", first.folder, "-k", p.sockets[first], "--listen_addresses=", "--fsync=off", "--wal_level=minimal", "--max_wal_senders=0")
	server := lab.Start(p, lab.Command{Name: "the first server", Args: quick})
	p.awaitNumber("select 1", 0)
	p.run(p.bin+"/pgbench", "-h", p.sockets[first], "-U", "postgres", "--initialize", "--quiet", "--scale", fmt.Sprint(max(size/bytesPerBranch, 1)), "postgres")
	server.Terminate(*costLimit)
}

// awaitNumber repeats a query on the holder until its result is above a number. It returns the result and the seconds.
func (p *postgresBench) awaitNumber(query string, above int) (n int, seconds float64) {
	p.Helper()
	seconds = p.await("PostgreSQL answers", func() error {
		out, err := exec.Command(p.bin+"/psql", "-h", p.sockets[p.holder], "-U", "postgres", "-XAtc", query).CombinedOutput()
		if err == nil {
			n, err = strconv.Atoi(strings.TrimSpace(string(out)))
		}
		if err != nil || n <= above {
			return errors.Join(err, fmt.Errorf("%s prints %s", query, out))
		}
		return nil
	})
	return n, seconds
}

// transactions returns the count of pgbench's commits, once it has grown.
func (p *postgresBench) transactions() int {
	n, _ := p.awaitNumber(historyQuery, -1)
	n, _ = p.awaitNumber(historyQuery, n)
	return n
}

func (p *postgresBench) copyFirst() {
	p.wrap(p.holder, p.server(p.holder)...)
	p.awaitRunning(p.holder)
	p.transactions()
	whole := p.firstCopy(p.server(p.standby)...)
	p.report(whole, "s-first-copy")
	p.report(whole+p.awaitReady(p.standby), "s-first-ready")
	p.checkCalm()
}

// mark commits a table, which must arrive with all that was committed before it.
func (p *postgresBench) mark(table string) {
	p.run(p.bin+"/psql", "-h", p.sockets[p.holder], "-U", "postgres", "-Xc", "create table "+table+" as select 1 as n")
}

func (p *postgresBench) moveUnderLoad() {
	p.transactions()
	p.mark("moved")
	moved := p.move()
	_, answers := p.awaitNumber("select 1", 0)
	p.report(moved+answers, "s-move")
	p.run(p.bin+"/psql", "-h", p.sockets[p.holder], "-U", "postgres", "-Xc", "table moved")
	p.report(p.awaitVersion(time.Now())+p.awaitReady(p.standby), "s-ready-after-move")
	p.checkCalm()
}

func (p *postgresBench) cutPower() {
	had := p.transactions()
	cut := p.holder
	p.net.Unplug(cut.Number, true)
	cut.card.Fail()
	cut.Process.Kill()
	cut.wrapper.Kill()
	p.holder, p.standby = p.standby, p.holder
	// The first answer of the new server may already have a few new transactions.
	has, seconds := p.awaitNumber(historyQuery, 0)
	p.report(seconds, "s-failover")
	p.report(float64(max(had-has, 0)), "transactions-lost")
	p.awaitRunning(p.holder)

	cut.card.CutPower()
	p.net.Unplug(cut.Number, false)
	cut.Start()
	p.wrap(cut, p.server(cut)...)
	p.report(p.awaitVersion(time.Now())+p.awaitReady(cut), "s-ready-after-cut")
	p.checkCalm()

	for _, d := range p.devices() {
		d.card.Throttle(0)
	}
	p.checkBalance()
	p.move() // so that the check covers the repaired copy too
	p.checkBalance()
}

func (p *postgresBench) checkBalance() {
	p.transactions()
	if totals := p.run(p.bin+"/psql", "-h", p.sockets[p.holder], "-U", "postgres", "-XAtc", balanceQuery); totals != "1" {
		p.Fatalf("the tables have %s different totals", totals)
	}
}
