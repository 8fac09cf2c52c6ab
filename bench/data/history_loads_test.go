package data

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// historyLoad is the data of BenchmarkHistory. Between the calls, no process has its files open.
type historyLoad interface {
	create(c *costBench, dir string)
	// work makes the changes of an hour, from 1.
	work(c *costBench, dir string, hour int)
}

// purgeHour is when Home Assistant removes the oldest day from its recorder.
const purgeHour = 4

// recorderLoad is a SQLite database of so many megabytes, with the states of 300 sensors for ten days.
type recorderLoad int

const recorderHours = 10 * 24

func (l recorderLoad) rowsPerHour() int {
	const rowBytes = 260 // with the indexes
	return int(l) * megabyte / rowBytes / recorderHours
}

// insert uses no random numbers, so that all contestants get the same bytes.
func (l recorderLoad) insert(firstHour, hours int) string {
	rows := l.rowsPerHour()
	return fmt.Sprintf(`insert into states select value, noise %% 300, 1.7e9 + value * 3600.0 / %d,
		printf('{"state_class":"measurement","unit_of_measurement":"W","device_class":"power","friendly_name":"Plug %%d","power":%%d,"voltage":%%d}',
			noise %% 300, noise %% 3001, 220 + noise %% 19),
		printf('%%010x%%08x%%08x', value, noise, noise * noise %% 4294967291)
		from (select value, value * value %% 2147483647 * 48271 %% 2147483647 as noise from generate_series(%d, %d));`,
		rows, firstHour*rows, (firstHour+hours)*rows-1)
}

// commit writes the file once, at the end. With a WAL, the figures would depend on the moments of the captures.
func (recorderLoad) commit(c *costBench, dir, statements string) {
	c.run("sqlite3", "-bail", "-cmd", ".timeout 60000", dir+"/db",
		"pragma journal_mode=memory; pragma synchronous=off; pragma secure_delete=off; pragma cache_size=-400000; begin;"+statements+"commit")
}

func (l recorderLoad) create(c *costBench, dir string) {
	lab.NeedCommand(c, "sqlite3", "sqlite3")
	l.commit(c, dir, `create table states(id integer primary key, sensor, at, attributes, context);
		create index a on states(sensor, at); create index b on states(at); create index c on states(context);`+l.insert(0, recorderHours))
}

func (l recorderLoad) work(c *costBench, dir string, hour int) {
	statements := l.insert(recorderHours+hour-1, 1)
	if hour%24 == purgeHour {
		statements += fmt.Sprintf("delete from states where id < %d;", (hour/24+1)*24*l.rowsPerHour())
	}
	l.commit(c, dir, statements)
}

// filesLoad is so many megabytes of small text files, of which one in 200 is rewritten each hour.
type filesLoad int

const meanFileBytes = 5000

func (l filesLoad) count() int { return int(l) * megabyte / meanFileBytes }

func (filesLoad) write(c *costBench, dir string, n, hour int) {
	size := rand.New(rand.NewPCG(uint64(n), 0)).IntN(2 * meanFileBytes)
	r := rand.New(rand.NewPCG(uint64(n), uint64(hour)))
	var text []byte
	for len(text) <= size {
		text = fmt.Appendf(text, "exports.value%d = require('./module-%d.js')\n", r.IntN(1e6), r.IntN(1e4))
	}
	c.must(os.WriteFile(fmt.Sprintf("%s/module-%d.js", c.mkdir(dir, fmt.Sprint("package-", n/filesPerFolder)), n), text, 0o644))
}

func (l filesLoad) create(c *costBench, dir string) {
	for n := range l.count() {
		l.write(c, dir, n, 0)
	}
}

func (l filesLoad) work(c *costBench, dir string, hour int) {
	r := rand.New(rand.NewPCG(0, uint64(hour)))
	for range l.count() / 200 {
		l.write(c, dir, r.IntN(l.count()), hour)
	}
}

// postgresLoad has so many megabytes in the tables of pgbench, which makes 2,000 transactions an hour.
type postgresLoad int

// serve runs a script while a server is up. The script prepare runs before its start.
func (postgresLoad) serve(c *costBench, dir, prepare, script string) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pgbench")
	if len(found) == 0 {
		testenv.Skip(c, "it needs the package postgresql")
	}
	socket := c.TempDir()
	c.run("chown", "postgres:", dir, socket)
	c.must(os.Chmod(filepath.Dir(socket), 0o755))
	c.run(asPostgres("PATH="+filepath.Dir(found[0])+":"+os.Getenv("PATH"), "PGDATA="+dir, "PGHOST="+socket, "sh", "-ec", prepare+`
		pg_ctl start -l "$PGHOST/log" -o "-k $PGHOST --listen_addresses= --fsync=off --wal_level=minimal --max_wal_senders=0"
		trap 'pg_ctl stop' EXIT
		`+script)...)
}

func (l postgresLoad) create(c *costBench, dir string) {
	const megabytesPerBranch = 15
	l.serve(c, dir, "initdb --no-sync --auth=trust --locale=C", fmt.Sprintf("pgbench --initialize --quiet --scale %d", max(l/megabytesPerBranch, 1)))
}

func (l postgresLoad) work(c *costBench, dir string, hour int) {
	script := fmt.Sprintf("pgbench --no-vacuum --transactions 2000 --random-seed %d", hour)
	if hour%24 == purgeHour {
		script += "; psql -X -c 'delete from pgbench_history' -c vacuum"
	}
	l.serve(c, dir, "", script)
}
