// Package archtest tests the architecture rules of the project: the allowed imports of each
// package, the purity of package raft, and the package comments.
// It has tests only. ARCHITECTURE.md explains the rules.
package archtest
