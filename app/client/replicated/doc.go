// Package replicated keeps the state of a Go program the same on all devices, beside the packaged agent.
// The agent stores the program's checkpoint and every later command, so the program gets its state back
// on any device and at any time.
//
//	notes, err := replicated.Open(ctx, client.New(socket), "notes", app, replicated.Options{})
//	result, err := notes.Propose(ctx, []byte("buy milk"))
//	err = notes.Read(ctx, func() { ... })
//
// docs/programs/go.md is the guide, and docs/reference/object-rules.md has the rules that a user can notice.
// The rest of this comment says how the package keeps an edited program from changing past outcomes.
//
// # State checksums
//
// Before Propose returns, it hands the outcome to the agent (handover.go). For a state of up to 64 KiB that
// can be stored, that is the state itself, so no later start replays the command. For any
// other state it is a state checksum, which the source and the protocol call a seal. It covers each
// field separately, unless the App has its own Snapshot. The checksums of a large state may take only a fifth
// of the time, and up to 2 s at once, so they can lag until Close.
//
// A starting program replays the commands since the checkpoint, and compares its fields
// with the newest state checksum (replay.go). If one differs or is missing, it asks the running programs for their
// state, and fails with ErrEdited if none answers.
//
// # Code checksums
//
// The agent keeps a record for each device and build. A build consists of checksums of Options.Code, the Git
// commit, the binary, the main package's path, and the compiler with its platform and flags (build.go). If the
// outcome of the last commands was not recorded, these checksums decide whether a starting program may replay them.
// That happens after a power cut or a shutdown without a quorum, in a backup, after an exit under full load without
// Close, and if the state could not be encoded.
//
// A program that sets Options.Code has changed if that name differs. A program from a clean Git commit has changed
// if the commit differs. Any other program has changed if its binary differs, and it either runs on the same device
// or was built with the same compiler, platform and flags. A changed program gets ErrEdited.
//
// These rules cannot always decide for a build that has not run the object before. Such a program also gets ErrEdited,
// and so does one that ran beside a changed program. Each first waits 3 s for running programs to answer.
//
// # Commands from other senders
//
// A sender such as curl records no outcome. So each program also hands over its state or a state checksum
// after the commands of others (witness.go). It does so before a read or OnCommand shows the outcome, and
// otherwise within about 20 ms. If no program has recorded a command, the next one that starts decides the outcome.
//
// A program's first hand-over needs a quorum. ReadStale waits only 0.1 s for it, and a stale start 0.5 s.
//
// While programs with different code run side by side, they record no outcome of a command from curl. The next
// start treats that command as one whose outcome was not recorded.
package replicated
