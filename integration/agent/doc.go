// Package agent tests clusters of real agents: founding, members, the network, damaged storage, backups, the status and
// upgrades.
//
// The files harness_*_test.go have the equipment that only these tests need, and package harness has the rest.
package agent
