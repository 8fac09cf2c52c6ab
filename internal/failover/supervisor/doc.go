// Package supervisor runs one service on this device whenever the device holds its lock.
//
// A supervisor is a systemd unit that runs as root, and a client of the agent's socket. It follows the
// cluster's definition as far as root has accepted it. While the service should run and this device could
// run it, package runner competes for the lock, and starts a run of the workload under it: files, virtual
// IP, units and Compose project, in this order. Package fence ends the run if the supervisor cannot.
//
// Package reconcile decides which parts run, and the reconciler carries that out.
//
// # Goroutines
//
// The main loop (supervisor.go) owns the plan, which says whether this device competes for the lock. It starts and
// stops the runner. Its tasks follow the definition, inspect the device, watch the resources and keep the guard alive,
// and they wake it. The reconciler (reconciler.go) owns the memory of the parts. It looks, calls reconcile.Decide,
// stores the result, and runs each action beside itself. Each run of the service has a goroutine that starts, watches
// and stops the resources.
//
// # Where things are
//
//	alone.go, lasthold.go   a holder that runs without a quorum
//	handmade.go             containers that were started by hand
//	person.go               what a person does to the folders of a stopped program
//	home.go                 the return of the service after a reboot
package supervisor
