package harness

import (
	"fmt"
	"testing"
	"time"
)

// faultsIn finds each kind of fault in an invented history.
func TestCheckFindsFaults(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	ack := func(command string, index uint64, from, to int) Proposal {
		return Proposal{Command: command, Index: index, Asked: at(from), Got: at(to)}
	}
	line := func(index int, command string) string {
		return fmt.Sprintf(`{"index":%d,"term":1,"kind":"command","value":%q}`+"\n", index, command)
	}
	tests := []struct {
		name      string
		lines     []string
		proposals []Proposal
		faults    int
	}{
		{"all is well", []string{line(2, "a"), line(3, "b"), line(5, "c")},
			[]Proposal{ack("a", 2, 0, 9), ack("b", 3, 1, 5), {Command: "c", Outcome: Unknown}, {Command: "d", Outcome: Unknown}, {Command: "e", Outcome: Refused}}, 0},
		{"lost", []string{line(2, "a")}, []Proposal{ack("a", 2, 0, 1), ack("b", 3, 2, 3)}, 1},
		{"twice", []string{line(2, "a"), line(3, "a")}, []Proposal{ack("a", 2, 0, 1)}, 1},
		{"elsewhere", []string{line(4, "a")}, []Proposal{ack("a", 2, 0, 1)}, 1},
		{"refused, yet there", []string{line(2, "a")}, []Proposal{{Command: "a", Outcome: Refused}}, 1},
		{"unknown, and twice", []string{line(2, "a"), line(3, "a")}, []Proposal{{Command: "a", Outcome: Unknown}}, 1},
		{"against time", []string{line(2, "b"), line(3, "a")}, []Proposal{ack("a", 3, 0, 1), ack("b", 2, 2, 3)}, 1},
		{"one index for two", []string{line(2, "a")}, []Proposal{ack("a", 2, 0, 1), ack("b", 2, 2, 3)}, 2},
		{"index goes back", []string{line(3, "a"), line(2, "b")}, nil, 1},
		{"cut off by an error", []string{`{"error":{"code":"compacted"}}`}, nil, 1},
		{"no JSON", []string{"panic"}, nil, 1},
		{"acknowledged after the end", []string{line(101, "a")}, []Proposal{ack("a", 101, 0, 1)}, 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := faultsIn(tt.lines, tt.proposals, 100); len(got) != tt.faults {
				t.Errorf("found %d faults, want %d: %q", len(got), tt.faults, got)
			}
		})
	}
}
