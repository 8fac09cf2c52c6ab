package api

// CodeOutboxFull comes with 507: the outbox or its card has no room, and the job was not stored.
const CodeOutboxFull = "outbox_full"

// JobOutbox is the state of a job that only this device has. It has no ID yet.
const JobOutbox = "outbox"

// Outbox describes the jobs that this device has accepted, and that are not committed yet.
type Outbox struct {
	Queues  []OutboxQueue `json:"queues,omitempty"`  // sorted by name
	Full    *OutboxFull   `json:"full,omitempty"`    // the last refusal, until its queue moves again or the outbox is emptied
	Failure string        `json:"failure,omitempty"` // why it takes no jobs until the agent restarts
	Damaged string        `json:"damaged,omitempty"` // the path of the note that says what was damaged
}

// OutboxQueue counts the jobs of one queue in the outbox.
type OutboxQueue struct {
	Name  string `json:"name"`
	Jobs  int    `json:"jobs"`
	Bytes int    `json:"bytes"`
	// Obstacle is the error of the last attempt to forward them, or nil.
	Obstacle *Obstacle `json:"obstacle,omitempty"`
}

// Obstacle is an error that holds up jobs.
type Obstacle struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// OutboxFull tells which queue was refused a job.
type OutboxFull struct {
	Queue string `json:"queue"`
	Card  bool   `json:"card,omitempty"` // the card is nearly full; otherwise the outbox has reached a limit
}
