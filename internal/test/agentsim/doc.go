// Package agentsim runs three to five whole agents in one process, on a simulated clock. It has only tests:
//
//	go test ./internal/test/agentsim -seeds 500 -v
//	go test ./internal/test/agentsim -seed 17 -seeds 1 -count 20
//
// The agents and their clients are the shipped code, on real files. Models replace the sockets, the network and the
// broker (network_test.go), and decide what a card keeps of its log and its outbox in a power cut (card_test.go).
//
// A seed plays some rounds (sim_test.go). In each, programs on all devices use keys, watches, transactions, locks,
// commands, queues, subscriptions and the outbox, while faults strike (faults_test.go) and an operator changes the members
// (operator_test.go). Then the cluster is left quiet, perhaps with some faults in place. The judges demand:
//
//   - The calls on keys are linearizable, and watches deliver their changes in that order (keys_test.go).
//   - Transactions keep the sum of some accounts (bank_test.go).
//   - No two programs hold a lock at once, and no former holder writes after a later one (locks_test.go).
//   - A watch that resumes shows each batch of commands whole, in order, and once (commands_test.go).
//   - Each acknowledged job is done, has one ID, and is not handed out again afterwards. A batch is stored whole, and
//     after a bad job or a dying worker its jobs come alone and without blame (jobs_test.go).
//   - A subscriber gets each command that was committed during its subscriptions, and no other, in order and without a
//     gap. Its workers are slow, fail and die, and one attempt runs at a time (subscribers*_test.go).
//   - If the status of a quiet cluster has settled on "fine", a write and a read through each member succeed. A write
//     then also outlasts a short gap in all connections, and a power cut of all devices. A device that has lost
//     its log takes its old place (quiet_test.go).
//   - After the last fault, all devices reach the same state.
//
// The seed chooses the cluster and feeds all chances, but the order of goroutines is free. So a failure may need many
// runs of its seed to come back, and it prints its whole history instead.
package agentsim
