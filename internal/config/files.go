package config

// The files in data_dir in which the agent leaves a reason for `edgeraft why`.
const (
	// CopiedName says that this device is a copy of another one. While it exists, the agent does not open
	// the database: each start would raise the boot number of the copy, until it passes for the newer run.
	CopiedName = "copied"
	// StoppedName says why a program's App could not go on.
	StoppedName = "stopped"
)
