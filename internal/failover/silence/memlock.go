package silence

import "golang.org/x/sys/unix"

// liftMemoryLimit raises RLIMIT_MEMLOCK as far as this process may, until restore is called.
//
// Before Linux 5.11 a new BPF object fails if all those of the user together exceed the limit of the process
// that makes it. systemd 247 gives a unit 64 KiB, which its own filters for a few other units use up.
func liftMemoryLimit() (restore func()) {
	var old unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_MEMLOCK, &old) != nil {
		return func() {}
	}
	if unix.Setrlimit(unix.RLIMIT_MEMLOCK, &unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}) != nil {
		// A container may lack CAP_SYS_RESOURCE. If the limit is still too low, the load reports it.
		_ = unix.Setrlimit(unix.RLIMIT_MEMLOCK, &unix.Rlimit{Cur: old.Max, Max: old.Max})
	}
	return func() { _ = unix.Setrlimit(unix.RLIMIT_MEMLOCK, &old) } // lowering a limit needs no right
}
