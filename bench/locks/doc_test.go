// Package locks compares lock tools on three devices under random faults. It counts how often two
// copies of a program run at the same time, and measures how long no copy runs. The systems are
// edgeraft, `etcdctl lock`, keepalived with notify scripts, and a careful shell loop with `edgeraft
// put --ttl`. scripts/compare-locks.sh runs it.
//
// A cluster is three network namespaces on one switch. Several clusters run in parallel. A seed
// determines the faults of each cluster, so cluster N of every system has the same sequence.
//
// All systems have the same program, TTL, faults and supervisor. The supervisor restarts a process
// one second after its end, like a service manager. The servers have their default settings.
// Keepalived has no TTL. Its advertisement interval is chosen so that a silent master is replaced
// after the same time.
//
// A fault lasts between a quarter of a TTL and three TTLs. Then the test waits until exactly one
// copy of the program runs. If two copies run for five TTLs, the overlap counts as endless, and the
// test restarts the device of the older copy, as an operator would.
//
// A stop is needless if the fault hit another device, a disk or a clock, or if it lasted at most 0.4 TTL
// and killed neither the program nor its wrapper. TestSteady has faults of the whole site.
//
// The processes have no service manager with control groups. So a copy whose wrapper was killed
// continues, unless the lock tool itself ends it.
package locks
