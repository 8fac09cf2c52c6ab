// Package locks causes random faults on three devices that run a program under `edgeraft lock`. It
// counts how often two copies of the program run at the same time, and measures how long no copy
// runs. bench/locks.sh runs it.
//
// A cluster is three network namespaces on one switch. Several clusters run in parallel, and a seed
// determines the faults of each. A supervisor restarts a process one second after its end, like a
// service manager.
//
// A fault lasts between a quarter of a TTL and three TTLs. Then the test waits until exactly one
// copy of the program runs. If two copies run for five TTLs, the overlap counts as endless, and the
// test restarts the device of the older copy, as an operator would.
//
// A stop is needless if the fault hit another device, a disk or a clock, or if it lasted at most 0.4 TTL
// and killed neither the program nor its wrapper. TestSteady has faults of the whole site.
//
// The processes have no service manager with control groups. So a copy whose wrapper was killed
// continues, unless edgeraft itself ends it.
package locks
