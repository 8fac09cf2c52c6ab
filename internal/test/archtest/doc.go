// Package archtest tests the architecture rules of the project: imports point downwards, the packages
// raft and lease are pure, and each package has a comment.
// It has tests only. ARCHITECTURE.md explains the rules.
package archtest
