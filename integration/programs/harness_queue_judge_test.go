package programs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
)

const (
	stepPut    = "put"    // the cluster has acknowledged a put
	stepStart  = "start"  // a worker begins an attempt
	stepFinish = "finish" // it has done the work
	stepAbort  = "abort"  // it has given up
	stepDone   = "done"   // the cluster has acknowledged a done
	stepCut    = "cut"    // the workers of a device are dead
)

type jobStep struct {
	Kind    string
	Device  string
	ID      string
	Value   string // unique for each job
	Attempt int
}

// jobJournal is the name of a file that no power cut reaches. Appends are atomic, so it orders the steps of all
// processes without a clock.
type jobJournal string

func (j jobJournal) add(kind string, step jobStep) {
	step.Kind = kind
	line, _ := json.Marshal(step) // strings and numbers always encode
	f, err := os.OpenFile(string(j), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	// SIGKILL can end a write between two pages. Lines of 128 bytes cross none.
	if _, err := fmt.Fprintf(f, "%-127s\n", line); err != nil {
		panic(err)
	}
}

func (j jobJournal) read(t *testing.T) (steps []jobStep) {
	t.Helper()
	text, err := os.ReadFile(string(j))
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text) {
		var step jobStep
		if err := json.Unmarshal(line, &step); err != nil {
			t.Fatal(err)
		}
		steps = append(steps, step)
	}
	return steps
}

// jobJudge checks the promises of docs/reference/program-rules.md on a journal. Its maps are by ID.
type jobJudge struct {
	seen        map[string]map[string]jobStep // the last step of each kind
	running     map[string]jobStep
	interrupted int // the attempts that a cut has ended
	faults      []string
}

func judgeJobs(steps []jobStep) *jobJudge {
	j := &jobJudge{seen: map[string]map[string]jobStep{}, running: map[string]jobStep{}}
	for _, step := range steps {
		j.follow(step)
	}
	for _, step := range steps {
		switch step.Kind {
		case stepPut:
			j.require(j.seen[step.ID][stepFinish].Value == step.Value, "lost", step)
		case stepStart:
			j.require(j.seen[step.ID][stepPut].Value == step.Value, "not the ID of its put", step)
		}
	}
	return j
}

func (j *jobJudge) require(holds bool, fault string, step jobStep) {
	if !holds {
		j.faults = append(j.faults, fmt.Sprintf("%s: %+v", fault, step))
	}
}

func (j *jobJudge) follow(step jobStep) {
	switch step.Kind {
	case stepStart:
		_, runs := j.running[step.ID]
		_, done := j.seen[step.ID][stepDone]
		j.require(!runs, "two workers at once", step)
		j.require(!done, "handed out after its done", step)
		j.require(step.Attempt > j.seen[step.ID][stepStart].Attempt, "attempt not counted", step)
		j.running[step.ID] = step
	case stepFinish, stepAbort:
		delete(j.running, step.ID)
	case stepCut:
		before := len(j.running)
		maps.DeleteFunc(j.running, func(_ string, start jobStep) bool { return start.Device == step.Device })
		j.require(len(j.running) < before, "the cut hit no job", step)
		j.interrupted += before - len(j.running)
		return
	}
	if j.seen[step.ID] == nil {
		j.seen[step.ID] = map[string]jobStep{}
	}
	j.seen[step.ID][step.Kind] = step
}

func (j *jobJudge) count(kind string) (jobs int) {
	for _, steps := range j.seen {
		if _, has := steps[kind]; has {
			jobs++
		}
	}
	return jobs
}

func TestQueueJudgeFindsEachFault(t *testing.T) {
	t.Parallel()
	for fault, story := range map[string]string{
		"lost":                      "put start cut",
		"not the ID of its put":     "start finish",
		"two workers at once":       "put start start finish",
		"handed out after its done": "put start finish done start",
		"attempt not counted":       "put start abort start finish",
		"the cut hit no job":        "put start finish cut",
	} {
		var steps []jobStep
		for kind := range strings.FieldsSeq(story) {
			steps = append(steps, jobStep{Kind: kind, ID: "1", Value: "a", Attempt: 1})
		}
		if err := harness.Lacking(fmt.Sprint(judgeJobs(steps).faults), fault); err != nil {
			t.Errorf("%s: %v", story, err)
		}
	}
}
