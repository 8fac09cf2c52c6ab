package integration

import (
	"os"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// cacheProbe keeps a database open. As it stops, it notes whether all of the file is in the page cache.
const cacheProbe = `
import os, pathlib, signal, sqlite3, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
os.chdir(sys.argv[1])
db = sqlite3.connect("db")
db.executescript("create table if not exists t as select randomblob(4000000); pragma journal_mode=wal; select count(*) from t")
pathlib.Path("open").touch()
signal.sigwait([signal.SIGTERM])
size = os.path.getsize("db")
if os.preadv(os.open("db", os.O_RDONLY), [bytearray(size)], 0, os.RWF_NOWAIT) == size:
    pathlib.Path("cached").touch()
`

func TestMoveReadsTheDatabaseBeforeItStopsTheProgram(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "python3", "python3")
	c := newFolders(t, 2)
	holder := c.agents[0]
	standby := c.agents[1]
	card := lab.NewCard(t, t.TempDir(), 256)
	c.dirs[holder] = card.Dir
	c.args = func(a *agent) []string {
		return []string{"lock", "--restart", "--data", c.dirs[a], "app", "--", "python3", "-c", cacheProbe, c.dirs[a]}
	}
	c.run(holder)
	lab.Eventually(t, "the database is open", time.Minute, func() error {
		_, err := os.Stat(card.Dir + "/open")
		return err
	})
	c.run(standby)
	_, token := c.awaitHolder("app", 0, holder, standby)
	card.DropCache()
	card.Throttle(8e6) // or the probe's own read could be done in time
	holder.must("locks", "move", "app", standby.name())
	c.awaitHolder("app", token, holder, standby)
	if _, err := os.Stat(c.dirs[standby] + "/cached"); err != nil {
		t.Errorf("the program was stopped before its database was read: %v", err)
	}
}
