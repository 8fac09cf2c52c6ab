// Package cluster compares three edgeraft agents with three members of etcd on the loopback
// interface of one machine. It measures the acknowledged writes per second, and the time without
// writes after the kill of a leader.
//
// Both systems have their logs on the same disk, flush each commit, and have their default
// settings. Clients write values of 64 bytes, a third of them through each device. The two systems
// run alternately, so that other load on the machine affects both. bench/compare-cluster.sh runs
// it.
//
// With -flush each device of both systems has an emulated disk of its own (internal/test/powercut),
// on which a flush takes that time, as on an SD card. A client that waits for each answer can then
// make at most one write per flush, and the rates are also given as a share of that limit.
//
// bench/compare-loss.sh gives each system a network of its own, which loses and delays packets. Each
// client then runs on the device of its member.
package cluster
