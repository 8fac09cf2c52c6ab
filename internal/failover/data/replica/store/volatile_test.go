package store

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// boot opens the store in a boot in which these folders lie in memory.
func (a *author) boot(id string, inMemory ...string) {
	a.Boot = id
	a.Judge = func(dir string) storage.Verdict {
		if slices.Contains(inMemory, dir) {
			return storage.Verdict{Dir: dir, Lifetime: storage.InMemory}
		}
		return storage.Verdict{Dir: dir, Lifetime: storage.Lasting}
	}
	a.reopen()
}

func TestACopyInMemoryEndsWithItsBoot(t *testing.T) {
	for name, c := range map[string]struct {
		folder, state bool // in memory
		whole         [4]bool
	}{
		"on a disk":            {false, false, [4]bool{true, true, true, true}},
		"the folder":           {true, false, [4]bool{true, true, false, false}},
		"the state":            {false, true, [4]bool{false, false, false, false}},
		"the whole root of it": {true, true, [4]bool{false, false, false, false}},
	} {
		a := newAuthor(t, "one")
		a.boot("before")
		a.handOver()
		var inMemory []string
		if c.folder {
			inMemory = append(inMemory, a.folder)
		}
		if c.state {
			inMemory = append(inMemory, a.Dir)
		}
		for i, boot := range []string{"first", "first", "second", "after the overlay"} {
			if i == 3 {
				inMemory = nil
			}
			if a.boot(boot, inMemory...); a.Copy().Whole != c.whole[i] {
				t.Errorf("%s: %s: whole is %v", name, boot, a.Copy().Whole)
			}
		}
		if _, err := os.Stat(a.folder + "/one/file"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAnUpgradeKeepsACopyInMemory(t *testing.T) {
	a := newAuthor(t, "one")
	if a.boot("first", a.folder, a.Dir); !a.Copy().Whole {
		t.Error("the copy is not whole")
	}
}

func TestAFolderMayGetANewNumberWhereItsFileSystemMakesThemUp(t *testing.T) {
	for _, renumbers := range []bool{false, true} {
		a := newAuthor(t, "one")
		check(t, exec.Command("sh", "-ec", `mv "$0" "$0.old"; mkdir "$0"; mv "$0.old/one" "$0"`, a.folder).Run())
		a.Judge = func(string) storage.Verdict { return storage.Verdict{Renumbers: renumbers} }
		if a.reopen(); a.Copy().Whole != renumbers {
			t.Errorf("renumbers %v: whole is %v", renumbers, a.Copy().Whole)
		}
	}
}

func TestACopyInMemoryEndsWithItsMount(t *testing.T) {
	a := newAuthor(t, "one")
	for i, instance := range []string{"first", "first", "second"} {
		a.Judge = func(dir string) storage.Verdict {
			if dir == a.folder {
				return storage.Verdict{Dir: dir, Lifetime: storage.InMemory, Instance: instance}
			}
			return storage.Verdict{Dir: dir, Lifetime: storage.Lasting}
		}
		if a.reopen(); a.Copy().Whole != (instance == "first") {
			t.Errorf("start %d: whole is %v", i, a.Copy().Whole)
		}
	}
}

func TestAFolderMayLeaveItsTmpfs(t *testing.T) {
	a := newAuthor(t, "one")
	a.boot("first", a.folder)
	a.state.Folders[0].Mount = a.folder
	check(t, a.saveState())
	a.boot("first")
	check(t, a.Verify(t.Context()))
}
