// Package runner runs a program while its device holds a lock, and stops it before
// another device may start it (package app/lock). Package lease decides, and the driver here
// carries out its actions.
//
// Three processes are at work:
//
//	wrapper   asks the agent for the lock, renews it and frees it at the end
//	guard     starts the program, and kills it if the wrapper is silent or dead
//	program   has any number of descendants
//
// The guard runs the same executable as the wrapper. After each renewal, the wrapper sets its timer to the
// time until which the program may run. So the program ends in time even if the wrapper is stopped
// or killed. The guard then also frees the lock, so that the other devices need not wait for the
// TTL. If the wrapper and the guard are both stopped, the watchdog of systemd ends the program.
//
// In the wrapper, the driver's goroutine owns the lease.Machine, the program and the virtual IP. Requests and health
// checks run beside it, and send it events. The Reporter has a goroutine that sends the newest report to the agent.
//
// The supervisor of a service uses the same loop with a Workload, which brings its own guard.
//
// The wrapper and the guard read CLOCK_BOOTTIME, which all processes of a device share.
package runner
