package integration

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// twice runs a command two times. Only the second run must find nothing to do.
func (a *agent) twice(args ...string) {
	a.t.Helper()
	for _, unchanged := range []bool{false, true} {
		if out := a.must(append(args, "--json")...); strings.Contains(out, `"unchanged":true`) != unchanged {
			a.t.Errorf("%q printed %s; want unchanged to be %v", args, out, unchanged)
		}
	}
}

func TestScriptRunsTwice(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	one := newAgent(t, net, 1)
	two := newAgent(t, net, 2)
	one.fails([]string{"status", "--wait", "1s"}, 3, "was not reached")
	one.twice("init", "--if-needed")
	one.start()
	one.must("init", "--if-needed")
	two.start()

	file := two.path("invitation")
	writeFile(t, file, []byte(two.must("keygen")))
	two.fails([]string{"join", "--file", file, "--wait", "1s"}, exitNo, "keeps trying")
	writeFile(t, file, []byte(one.must("invite", "--for", "14d")))
	two.twice("join", "--file", file, "--replace-key", "--if-needed", "--wait", "2m")
	two.must("put", "door", "closed")

	two.twice("members", "rename", "shed")
	one.twice("members", "rename", "shed", "attic")
	two.awaitFinding("name_differs", "device-2")
	one.must("members", "promote", "--if-needed", "attic")
	one.twice("members", "demote", "--if-needed", "attic")
	one.twice("members", "promote", "--if-needed", "attic")
	one.twice("members", "add", "--if-needed", "abcdefgh234567ab", "--name", "spare")
	one.twice("members", "remove", "--if-needed", "spare")
	one.fails([]string{"members", "remove", "spare"}, exitNo, "there is no member")
}

func TestInitAfterJoin(t *testing.T) {
	t.Parallel()
	a := newAgent(t, lab.New(t, 1), 1)
	writeFile(t, a.path("invitation"), []byte(a.must("keygen")))
	a.must("join", "--file", a.path("invitation"))
	a.fails([]string{"init"}, exitNo, "--anyway")
	a.start()
	a.fails([]string{"init", "--if-needed"}, exitNo, "--anyway")
	a.must("init", "--anyway")
	a.must("status", "--wait", "2m", "--until", "member")
}

func TestRefusedInitMakesNoKey(t *testing.T) {
	t.Parallel()
	a := newAgent(t, lab.New(t, 1), 1, "EDGERAFT_BOOTSTRAP_EXPECT=3")
	a.start()
	before := a.setupFiles()
	a.fails([]string{"init"}, exitNo, "expects 3 devices")
	if after := a.setupFiles(); after != before {
		t.Errorf("the files changed from\n%s\nto\n%s", before, after)
	}
}
