// Package archtest tests the architecture rules of the project: imports point downwards, the agent imports no
// failover, the packages raft, lease, reconcile and origin are pure, only origin writes the state of a store, and each
// package has a comment. It has tests only. ARCHITECTURE.md explains the rules.
package archtest
