package agent

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// refusals has, for each command that can change something, arguments with which it refuses on the only
// member of a cluster. DIR is the folder of the device, and SELF its ID.
var refusals = map[string][]string{
	"propose":           {"other --idempotency-key used"},
	"put":               {"door open --if-index 1", "door open --lock none --token 1"},
	"delete":            {"door --if-index 1"},
	"present":           {"door open --ttl 1ms"},
	"sync":              {"DIR/data"},
	"queue put":         {"jobs other --idempotency-key used"},
	"queue work":        {"jobs -- DIR/missing"},
	"queue retry":       {"jobs 99999"},
	"queue subscribe":   {"jobs"},
	"queue unsubscribe": {"jobs"},
	"queue drop":        {"jobs 99999"},
	"objects dismiss":   {"none"},
	"objects delete":    {"none"},
	"init":              {"", "--anyway"},
	"invite":            {"--replace --for 31d"},
	"join":              {"--file DIR/other.key", "--file DIR/other.key --replace-key", "--file DIR/other.key --as-new", "--file DIR/text --as-new --yes"},
	"web":               {"--port 9100"},
	"service add":       {"edgeraft-no-such-unit"},
	"service test":      {"none"},
	"service move":      {"none"},
	"service start":     {"none"},
	"service stop":      {"none"},
	"service restart":   {"none"},
	"service pin":       {"none"},
	"service unpin":     {"none"},
	"service remove":    {"edgeraft-no-such-unit"},
	"data use":          {"none SELF"},
	"data restore":      {"none --id 1"},
	"data export":       {"none DIR/text"},
	"data import":       {"none DIR/text"},
	"data verify":       {"none"},
	"data drop":         {"none --id 1"},
	"data forget":       {"none"},
	"lock":              {"job -- DIR/missing"},
	"once":              {"job --every soon -- true"},
	"locks move":        {"none SELF"},
	"access add":        {"../none"},
	"access remove":     {"none"},
	"drain":             {"none"},
	"undrain":           {"none"},
	"members add":       {"SELF --name other"},
	"members remove":    {"SELF", "SELF --stolen"},
	"members promote":   {"SELF"},
	"members demote":    {"SELF"},
	"members rename":    {strings.Repeat("x", 65), "none other"},
	"members transfer":  {""},
	"backup":            {"DIR/missing/file"},
	"restore":           {"DIR/text --yes"},
	"recover":           {""},
	"run":               {""},
	"keygen":            {"--out DIR/cluster.key"},
	"migrate":           {"DIR/text"},
	"files export":      {"none DIR/exported"},
	"files remove":      {"none"},
}

// withoutRefusal are the commands that change nothing on a device, or never refuse.
var withoutRefusal = []string{
	"watch", "get", "list", "queue list", "objects list", "demo", "status", "why", "doctor", "events", "history", "service status", "service logs",
	"data list", "locks", "access list", "members list", "log verify", "log dump", "completion", "version", "files",
	"announce-shutdown", "service", "service holds",
}

func TestARefusedCommandChangesNothing(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_METRICS_LISTEN=127.0.0.1:9100") // a port that is taken
	a.Start()
	a.Must("init")
	a.Must("put", "door", "closed", "--idempotency-key", "used")
	a.Must("queue", "put", "jobs", "water")
	writeFile(t, a.Path("other.key"), []byte(a.Must("keygen")))
	writeFile(t, a.Path("text"), []byte("some text\n"))
	lab.Eventually(t, "the member has stored its invitation", time.Minute, func() error {
		_, err := os.Stat(a.Path("data/trust"))
		return err
	})
	status, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	places := strings.NewReplacer("DIR", a.Dir, "SELF", status.Node.ID)
	before := wholeState(a)
	for _, command := range allCommands(t) {
		if len(refusals[command]) == 0 && !slices.Contains(withoutRefusal, command) {
			t.Errorf("add the command %q to refusals", command)
		}
		for _, args := range refusals[command] {
			line := command + " " + places.Replace(args)
			_, err := a.CLI("", strings.Fields(line)...)
			t.Log(err)
			if err == nil {
				t.Errorf("%s was not refused", line)
			}
			if after := wholeState(a); after != before {
				t.Errorf("%s changed\n%s\nto\n%s", line, before, after)
				before = after
			}
		}
	}
}

// allCommands reads the names from the generated reference.
func allCommands(t *testing.T) (names []string) {
	page, err := os.ReadFile("../../docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, heading := range regexp.MustCompile(`(?m)^### ([a-z-]+( [a-z]+)?)`).FindAllStringSubmatch(string(page), -1) {
		names = append(names, heading[1])
	}
	if len(names) < len(refusals) {
		t.Fatalf("the reference has only %q", names)
	}
	return names
}

// wholeState describes the files, members, keys, locks, queues and services.
func wholeState(a *harness.Agent) string {
	s, err := a.Status()
	if err != nil {
		a.T.Fatal(err)
	}
	text := fmt.Sprintln(s.Cluster.ID, s.Node.ID, s.Node.Term, s.State.Keys, s.Locks, s.Services, s.Objects)
	for _, m := range s.Members {
		text += fmt.Sprintln(m.ID, m.Name, m.Role)
	}
	return text + setupFiles(a) + a.Must("list") + a.Must("list", "edgeraft/")
}
