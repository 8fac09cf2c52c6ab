package api

// Codes of errors of queues.
const (
	CodeQueueFull = "queue_full" // 507: the job was not stored
	CodeJobLost   = "job_lost"   // 409: the job has been handed out again
)

// The states of a Job.
const (
	JobWaiting = "waiting"
	JobRunning = "running"
	JobPaused  = "paused" // after a failed attempt
	JobFailed  = "failed" // set aside until it is retried or dropped
)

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
}

// Queues is the answer of GET /v1/queues. A queue exists while it has jobs.
type Queues struct {
	Queues []Queue `json:"queues"`
}

// Job is one job of a queue.
type Job struct {
	Queue string `json:"queue"`
	ID    uint64 `json:"id"` // the same in each attempt
	State string `json:"state"`
	Bytes
	Attempts int    `json:"attempts"`          // how often it was handed out
	Receipt  uint64 `json:"receipt,omitempty"` // names this attempt; only its worker gets it
	Device   string `json:"device,omitempty"`  // the ID of the device of the last attempt
	Error    string `json:"error,omitempty"`   // why the last failed attempt has failed
}

// Jobs is the answer of GET /v1/queues/NAME.
type Jobs struct {
	Jobs []Job  `json:"jobs"`
	Next uint64 `json:"next,omitempty"` // for ?after= of the next page
}

// Queued is the answer of a put.
type Queued struct {
	ID uint64 `json:"id"`
}

// Taken is the answer of a take.
type Taken struct {
	Job *Job `json:"job,omitempty"` // nil: none came in time
}

// JobCount is the answer of a retry or drop.
type JobCount struct {
	Count uint64 `json:"count"`
}
