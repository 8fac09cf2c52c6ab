// Package integration has no code. The packages below it test the program from the outside: real processes on a
// virtual network, called through the command line and the socket.
//
//	agent      clusters of agents: founding, members, the network, damaged storage, backups, status and upgrades
//	programs   what programs use at the socket: keys, watches, objects, queues, grants, Python, and the bridge to MQTT
//	failover   programs under `edgeraft lock`, with their virtual IPs and their folders
//	systemd    services and the Debian package, on devices with a real systemd
//	guest      the package in an ARM guest with a kernel of its own
//
// In the first three folders, the files harness_*_test.go have the equipment that only the tests of that folder need.
// In systemd and guest, it is in the files that are no tests. The rest is shared:
//
//	harness    agents, clusters, a broker and load, for the first three folders
//	lab        the network and its faults, processes, disks, and the binaries of earlier releases
//	runs       records where a program has run, and finds overlaps
//	browser    drives Chromium
//
// The tests need root. scripts/test-deps.sh installs the other requirements. A test without its requirements is skipped
// with a message. With EDGERAFT_TEST_NO_SKIP=1 it fails.
package integration
