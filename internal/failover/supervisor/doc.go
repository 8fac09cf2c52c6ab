// Package supervisor runs one service on this device whenever the device holds its lock.
//
// A supervisor is a systemd unit that runs as root, and a client of the agent's socket. It follows the
// cluster's definition as far as root has accepted it. While the service should run and this device could
// run it, package runner competes for the lock, and starts a run of the workload under it: data, virtual
// IP, units and Compose project, in this order. Package fence ends the run if the supervisor cannot.
//
// Package reconcile decides which parts run, and the reconciler carries that out.
//
// # How a standby is compared with the holder
//
// Every 10 s, a standby compares its profile with the holder's (package profile), or with the last one that it has seen
// if there is no holder. A change to the settings of a unit may take a minute to show.
//
//   - The configuration of a unit is /etc/NAME, /etc/NAME.conf, /etc/NAME.d, /etc/default/NAME, its package's files in
//     /etc, and the files that its commands name. Comments, backup files, folders with over 400 entries and folders
//     under --data are left out.
//   - Absolute paths in the configuration are looked up through symbolic links and mounts. Logs and state differ on each
//     device, so only known input is compared: PEM files; root's text files in /etc, and in etc, bin and sbin of
//     /usr/local; and text files outside /var that the unit's user may not write, or that a container mounts read-only.
//     A certificate that the device has signed for itself is left out, and so is its key.
//   - A network or external volume with another driver makes the standby not ready. So does another subnet, except that
//     the standby only goes last for a bridge that the files define. Each dockerd picks its own subnet for an external
//     bridge, so that subnet matters only if a container has a fixed address on it. Another parent interface or type of
//     volume makes the standby go last.
//   - Image versions are ordered by the rules of SemVer and PEP 440. A version label that is inherited from Ubuntu is
//     ignored. Images with different names have no order, and the build time does not matter for a part with `build:`.
//   - A device does not go last for files that are newer than the holder's, or that the holder lacks. The device to
//     which the service returns after a reboot goes last for no setting at all.
//
// # Pauses
//
// With --freeze, the supervisor has 5 % of the TTL to begin a pause. On a device that swaps it may be too slow, and
// systemd's watchdog then kills it. With --fast, systemd kills a supervisor that hangs for 1 s. The holder then also
// renews its lease seven times a second, and does without the short lease if a write to its card takes over 0.2 s on
// average.
//
// During a pause, the outgoing connections of the service are reset if their host answers on TCP port 9. Its TCP
// keepalives are postponed, which fails if their idle time is below 3 s, or if they give up before the pause begins. A
// start that is under way continues afterwards, and is treated as a crash if it has timed out by then.
//
// If the supervisor of such a service dies, the guard fences the service until the next supervisor renews the lease. A
// service with --data is paused while the new supervisor checks its folders. If the device shuts down before the
// standbys have caught up again, the service stays down until the device returns. The service is killed if the guard
// fails too, if it was just starting or stopping, or if no supervisor starts within 10 s after both the old supervisor
// and the lease have ended.
//
// # Shutdowns
//
// When all devices shut down, a standby delays its own shutdown for the holder's last snapshot if the quorum would end
// without that standby, or if the holder stops within 5 s.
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
