package api

import (
	"strconv"
	"strings"
)

// Codes of errors of queues.
const (
	CodeQueueFull = "queue_full" // 507: the job was not stored, or a subscription has no room for the command
	CodeJobLost   = "job_lost"   // 409: the job was handed out again, was removed, or is too late to begin
)

// The states of a Job.
const (
	JobWaiting   = "waiting"
	JobRunning   = "running"
	JobPaused    = "paused"    // after a failed attempt
	JobFailed    = "failed"    // set aside until it is retried or dropped
	JobScheduled = "scheduled" // put for a later time
)

// AllJobs stands in place of a state, for a drop of all jobs of a queue.
const AllJobs = "all"

// DefaultAttempts is the number of failures after which a job is set aside, unless its put gives another.
const DefaultAttempts = 5

// Queue counts the jobs of a queue.
type Queue struct {
	Name    string `json:"name"`
	Waiting int    `json:"waiting"`
	Running int    `json:"running"`
	Paused  int    `json:"paused"`
	Failed  int    `json:"failed"`
	Bytes   int    `json:"bytes"`
	Full    bool   `json:"full,omitempty"` // it refuses jobs, or nearly does

	Scheduled int `json:"scheduled,omitempty"`
	// Untracked means that the cluster does not record the following yet, because a member is not upgraded.
	Untracked bool `json:"untracked,omitempty"`
	Workers   int  `json:"workers"`
	// OldestMS is the age of the oldest job that is waiting, running or paused.
	OldestMS int64 `json:"oldest_ms,omitempty"`
	// StillMS is the time for which there have been such jobs, and no present worker has got a job or finished one.
	StillMS int64 `json:"still_ms,omitempty"`
	// RunningMS is the longest time for which a worker has had its present job.
	RunningMS int64 `json:"running_ms,omitempty"`

	Subscribed bool `json:"subscribed,omitempty"` // each command becomes a job of this queue
	Behind     bool `json:"behind,omitempty"`     // the subscription has used half of its room
	// Stuck is the ID of the job whose command holds the queue because it keeps failing.
	Stuck uint64 `json:"stuck,omitempty"`
}

// Subscription is the answer of a subscribe or an unsubscribe.
type Subscription struct {
	// Index is that of this call in the log. The commands after it become jobs of the queue, or no longer do.
	Index uint64 `json:"index"`
	// Commands is the number of commands that the queue has, and that stay until they are done or dropped.
	Commands uint64 `json:"commands"`
}

// Queues is the answer of GET /v1/queues. A queue exists while it has jobs, or is subscribed.
type Queues struct {
	Queues []Queue `json:"queues"`
	Idle   []Queue `json:"idle,omitempty"` // the names on which workers wait, and that have no jobs
}

// Job is one job of a queue.
type Job struct {
	Queue string `json:"queue"`
	ID    uint64 `json:"id"` // the same in each attempt
	State string `json:"state"`
	Bytes
	Index    uint64 `json:"index,omitempty"`   // of the command, for the job of a subscription
	Attempts int    `json:"attempts"`          // how often it was handed out
	Receipt  uint64 `json:"receipt,omitempty"` // names this attempt; only its worker gets it
	Last     uint64 `json:"last,omitempty"`    // in the first job of a batch: the ID of the last, for done
	Device   string `json:"device,omitempty"`  // the ID of the device of the last attempt
	Error    string `json:"error,omitempty"`   // why the last failed attempt has failed

	Ordered   bool  `json:"ordered,omitempty"`    // later jobs wait until it is done or set aside
	AgeMS     int64 `json:"age_ms,omitempty"`     // since its put, or since the time for which it was scheduled
	RunningMS int64 `json:"running_ms,omitempty"` // since its worker got it
	DueInMS   int64 `json:"due_in_ms,omitempty"`  // until a scheduled or paused job may begin
	WithinMS  int64 `json:"within_ms,omitempty"`  // the age at which it is set aside
}

// exitCodeError begins the Error of a job whose command has failed. Jobs are stored with it, so it never changes.
const exitCodeError = "exit code "

// ExitCodeError returns the Error of a job whose command has ended with this exit code.
func ExitCodeError(code int) string { return exitCodeError + strconv.Itoa(code) }

// ExitCodeOf returns the exit code that an Error ends with, or 0 if the job has failed for another reason.
func ExitCodeOf(jobError string) int {
	_, number, _ := strings.Cut(jobError, exitCodeError)
	code, err := strconv.ParseUint(number, 10, 8)
	if err != nil {
		return 0
	}
	return int(code)
}

// Jobs is the answer of GET /v1/queues/NAME, and of a take with ?batch=.
type Jobs struct {
	Jobs []Job  `json:"jobs"`
	Next uint64 `json:"next,omitempty"` // for ?after= of the next page
}

// Queued is the answer of a put.
type Queued struct {
	ID uint64 `json:"id,omitempty"` // the further jobs of a batch have the next IDs
	// Outbox means that the job is not committed yet. Only this device has it, and it has no ID.
	Outbox bool `json:"outbox,omitempty"`
}

// Taken is the answer of a take.
type Taken struct {
	Job *Job `json:"job,omitempty"` // nil: none came in time
}

// JobCount is the answer of a retry or drop.
type JobCount struct {
	Count uint64 `json:"count"`
}
