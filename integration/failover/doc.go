// Package failover tests programs under `edgeraft lock` on real agents, with their virtual IPs and their folders. Services
// need systemd, so their tests are in integration/systemd.
//
// The files harness_*_test.go have the equipment that only these tests need, and package harness has the rest.
package failover
