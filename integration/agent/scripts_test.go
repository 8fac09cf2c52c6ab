package agent

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// runTwice runs a command two times. Only the second run must find nothing to do.
func runTwice(a *harness.Agent, args ...string) {
	a.T.Helper()
	for _, unchanged := range []bool{false, true} {
		if out := a.Must(append(args, "--json")...); strings.Contains(out, `"unchanged":true`) != unchanged {
			a.T.Errorf("%q printed %s; want unchanged to be %v", args, out, unchanged)
		}
	}
}

func TestScriptRunsTwice(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 2)
	one := harness.NewAgent(t, net, 1)
	two := harness.NewAgent(t, net, 2)
	one.Fails([]string{"status", "--wait", "1s"}, 3, "was not reached")
	runTwice(one, "init", "--if-needed")
	one.Start()
	one.Must("init", "--if-needed")
	two.Start()

	file := two.Path("invitation")
	writeFile(t, file, []byte(two.Must("keygen")))
	two.Fails([]string{"join", "--file", file, "--wait", "1s"}, harness.ExitNo, "keeps trying")
	writeFile(t, file, []byte(one.Must("invite", "--for", "14d")))
	runTwice(two, "join", "--file", file, "--replace-key", "--if-needed", "--wait", "2m")
	two.Must("put", "door", "closed")

	runTwice(two, "members", "rename", "shed")
	runTwice(one, "members", "rename", "shed", "attic")
	two.AwaitFinding("name_differs", "device-2")
	one.Must("members", "promote", "--if-needed", "attic")
	runTwice(one, "members", "demote", "--if-needed", "attic")
	runTwice(one, "members", "promote", "--if-needed", "attic")
	runTwice(one, "members", "add", "--if-needed", "abcdefgh234567ab", "--name", "spare")
	runTwice(one, "members", "remove", "--if-needed", "spare")
	one.Fails([]string{"members", "remove", "spare"}, harness.ExitNo, "there is no member")
}

func TestInitAfterJoin(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	writeFile(t, a.Path("invitation"), []byte(a.Must("keygen")))
	a.Must("join", "--file", a.Path("invitation"))
	a.Fails([]string{"init"}, harness.ExitNo, "--anyway")
	a.Start()
	a.Fails([]string{"init", "--if-needed"}, harness.ExitNo, "--anyway")
	a.Must("init", "--anyway")
	a.Must("status", "--wait", "2m", "--until", "member")
}

func TestRefusedInitMakesNoKey(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_BOOTSTRAP_EXPECT=3")
	a.Start()
	before := setupFiles(a)
	a.Fails([]string{"init"}, harness.ExitNo, "expects 3 devices")
	if after := setupFiles(a); after != before {
		t.Errorf("the files changed from\n%s\nto\n%s", before, after)
	}
}
