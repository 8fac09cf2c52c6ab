package runner

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestBatchInputKnowsWhetherItWasRead(t *testing.T) {
	short := "1\n2\n3\n"
	long := strings.Repeat(strings.Repeat("x", 70_000)+"\n", 3)
	for name, c := range map[string]struct {
		script, lines string
		want          error
	}{
		"all":                          {"cat", short, nil},
		"more than a pipe holds":       {"cat", long, nil},
		"all through /dev/stdin":       {"cat /dev/stdin", short, nil},
		"the only line":                {"head -n 1", "1\n", nil},
		"all without waiting for EOF":  {"head -n 3", short, nil},
		"all but the last line":        {"head -n 2", short, errUnread},
		"one line through /dev/stdin":  {"head -n 1 /dev/stdin", short, errUnread},
		"nothing":                      {"true", short, errUnread},
		"nothing of the only line":     {"true", "1\n", errUnread},
		"nothing while a write blocks": {"true", long, errUnread},
	} {
		t.Run(name, func(t *testing.T) {
			in, err := batchInput([]byte(c.lines))
			if err != nil {
				t.Fatal(err)
			}
			command := exec.Command("sh", "-c", c.script)
			command.Stdin = in.file
			read, err := command.Output()
			if err != nil || (c.want == nil && string(read) != c.lines) {
				t.Errorf("the command has read %d of %d bytes: %v", len(read), len(c.lines), err)
			}
			if err := in.close(); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestAnotherUserMayOpenTheInputOfABatch(t *testing.T) {
	in, err := batchInput([]byte("1\n"))
	if err != nil {
		t.Fatal(err)
	}
	defer in.close()
	const othersRead = os.FileMode(0o004)
	if info, err := in.file.Stat(); err != nil || info.Mode()&othersRead == 0 {
		t.Errorf("%v, %v", info, err)
	}
}
