// Package reconcile decides which parts of a service run on this device, and with which images, by these rules:
//
//  1. A person's last command for a part stands, whichever client has sent it, through outages, boots and new
//     supervisors, and when the service returns after a reboot. A command that has failed is none.
//  2. A person's command moves no Compose project, and no service with --on-stop wait. A part that fails at a person's
//     start stays here for that person. No part that works is stopped because another one fails: the service is only
//     handed over when none of its parts works, or when its --check fails.
//  3. A part starts when the parts that it needs are ready. A stopped part holds its dependents back, unless a person
//     starts those. A failed migration waits for a person, and the parts that do not need it run.
//  4. Each part has a floor: the image that has last run for it. A job also raises the floor of the parts that share
//     its image. Below the floor, only a person starts a part. Creating and pulling raise nothing.
//  5. A service that fails at once on a new holder returns to the device where it has last worked. Package lease
//     has this rule, because it is about the lock.
//  6. A container that a person starts without the lease waits, frozen, on the last holder. Any other device stops it.
//
// A part is a unit or a container. Decide has no clock, no goroutine and no I/O. It tells one start from another by
// its identity. Time is that of CLOCK_BOOTTIME. It paces retries, limits waits, and tells how long a part has run.
//
// # Roles
//
//	Down ─▶ Preparing ─▶ Holding ─▶ Leaving ─▶ Down
//	                      ▲   ▼
//	                      Paused
//
// # How a stop is heard
//
// Rule 1 also covers the stop of a part that has already ended, as in an outage. Neither systemd nor dockerd records
// such a stop, so the last holder listens for the command, and passes it to Decide as a Command.
//
//   - While a unit is down, package systemd keeps units named edgeraft-listener-*, which have no process. They record a
//     start or a stop of the unit, and a stop of a unit that it requires (requests.go).
//   - For containers, package compose reads the command line each time docker or docker-compose starts on the device
//     (listener.go). That needs fanotify, without which only `docker compose down` is noticed. It passes over a command
//     for another daemon, and one that Docker rejects. A stop through Docker's API has no command line, and counts only
//     once the files have changed.
//
// # What the driver must do
//
//   - Call Decide after each change, and at Plan.Next. Gather the Facts in this order: Results and Busy, Commands,
//     Parts, and the Role last.
//   - Store Plan.Memory where it outlasts the process, and on the card if it is not SameAfterBoot as the one there.
//     Only then begin the actions. Each action is Busy until it has one Result.
//   - Open the gate only after Plan.Ready.
//   - Before it stops or clears the parts at the end of a run, call Decide in the role Leaving, and wait for the Results
//     of the actions that this cancels. That role also applies as soon as the lease has ended or a restart is ordered.
//
// Package internal/test/partsim drives Decide through random histories, and compares it with one plain device.
package reconcile
