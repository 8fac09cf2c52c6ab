// Package archtest tests the architecture rules of the project: the allowed imports of each
// package, the purity of package raft, the package comments, and the length of files and functions.
// It has tests only. ARCHITECTURE.md explains the rules.
package archtest
