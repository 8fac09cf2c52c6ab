package failover

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const probedBytes = 4_000_000

// readProbe keeps a database open. As it stops, it notes how many bytes its card has read. A look at the page cache would
// not do, because Linux may drop a page at any time.
const readProbe = `
import os, pathlib, signal, sqlite3, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
os.chdir(sys.argv[1])
db = sqlite3.connect("db")
db.executescript(f"create table if not exists t as select randomblob({sys.argv[2]}); pragma journal_mode=wal; select count(*) from t")
pathlib.Path("open").touch()
signal.sigwait([signal.SIGTERM])
card = os.stat("db").st_dev
sectors = pathlib.Path(f"/sys/dev/block/{os.major(card)}:{os.minor(card)}/stat").read_text().split()[2]
pathlib.Path("read").write_text(str(512 * int(sectors)))
`

func TestMoveReadsTheDatabaseBeforeItStopsTheProgram(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	c := harness.NewFolders(t, 2)
	holder := c.Agents[0]
	standby := c.Agents[1]
	card := lab.NewCard(t, t.TempDir(), 256)
	c.Dirs[holder] = card.Dir
	c.Args = func(a *harness.Agent) []string {
		return []string{"lock", "--restart", "--data", c.Dirs[a], "app", "--", "python3", "-c", readProbe, c.Dirs[a], strconv.Itoa(probedBytes)}
	}
	runSync(c, holder)
	lab.Eventually(t, "the database is open", time.Minute, func() error {
		_, err := os.Stat(card.Dir + "/open")
		return err
	})
	runSync(c, standby)
	_, token := awaitHolder(c, "app", 0, holder, standby)
	card.DropCache()
	card.Throttle(8e6) // or a read that only begins with the stop could be done in time
	before, _ := card.Counters()
	holder.Must("locks", "move", "app", standby.Name())
	awaitHolder(c, "app", token, holder, standby)
	noted, err := os.ReadFile(c.Dirs[standby] + "/read")
	if err != nil {
		t.Fatal(err)
	}
	atStop, err := strconv.ParseInt(string(noted), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	if atStop-before < probedBytes {
		t.Errorf("the program was stopped after %d of the %d bytes of its database were read", atStop-before, probedBytes)
	}
}
