package api

// The keys of `edgeraft once` begin with these prefixes.
const (
	// KeyJobRan continues with the name of a job. The key exists while the job must not start again.
	KeyJobRan = "edgeraft/once/"
	// KeyJobFailed continues with JOB/MEMBER. The value says why that member could not start the job.
	KeyJobFailed = "edgeraft/once-failed/"
)

// The causes of an error with the code CodeRanLately. The first that applies is given.
const (
	// CauseRanHere means that this device has started the last run.
	CauseRanHere = "ran_here"
	// CauseTimeUnknown means that this device's agent has started after the last run, which may thus be longer ago than
	// its clocks show.
	CauseTimeUnknown = "time_unknown"
	// CauseAskedBefore means that this device has refused another call since the last start.
	CauseAskedBefore = "asked_before"
	// CauseRanElsewhere means that another device has run the job for this interval.
	CauseRanElsewhere = "ran_elsewhere"
)
