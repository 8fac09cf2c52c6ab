// Package harness runs real agents on a virtual network (package lab), for the tests in the folders agent, programs
// and failover. An Agent is one device, and a Cluster several of them.
//
// Main builds the program. EDGERAFT_TEST_BINARY can name a finished binary, and
// EDGERAFT_TEST_RUNNER a program that runs it, such as qemu-arm-static.
package harness
