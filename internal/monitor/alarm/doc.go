// Package alarm runs the program of the setting on_alarm when a finding that needs a person begins, and when it is over.
// A message is repeated until the program exits with 0, so it arrives at least once.
//
// All devices that hear the leader have the same findings, so only the leader raises alarms for them. It records them in a
// ledger: the alarms that are open, and the messages that wait. It gives that ledger to the other members before it runs the
// program, and a new leader takes the newest ledger that a member has. So an "over" follows its problem, whichever devices
// send the two. The ledger is not in the Raft log, because alarms must also work when the cluster can commit nothing.
//
// A device that hears no leader raises its own alarms, and has a second ledger for them.
//
// choice.go and cause.go decide which findings get an alarm, and when. dispatcher.go decides which message is next. Neither does I/O.
package alarm
