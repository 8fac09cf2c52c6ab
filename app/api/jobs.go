package api

// The keys of `edgeraft once` begin with these prefixes.
const (
	// KeyJobRan continues with the name of a job. The key exists while the job must not start again.
	KeyJobRan = "edgeraft/once/"
	// KeyJobFailed continues with JOB/MEMBER. The value says why that member could not start the job.
	KeyJobFailed = "edgeraft/once-failed/"
)
