// Package reconcile decides which parts of a service run on this device, and with which images, by these rules:
//
//  1. A person's last command for a part stands, whichever client has sent it, through outages, boots and new
//     supervisors, and when the service returns after a reboot. A command that has failed does not count.
//  2. A person's command moves no service, apart from a unit with --on-stop move. A part that fails at a person's
//     start stays here for that person. No part that works is stopped because another one fails: the service is only
//     handed over when none of its parts works, or when its --check fails.
//  3. A part starts when the parts that it needs are ready. A stopped part holds its dependents back, unless a person
//     starts those. A failed migration waits for a person, and the parts that do not need it run.
//  4. Each part has a floor: the image that has last run for it. A job also raises the floor of the parts that share
//     its image. Below the floor, only a person starts a part. Creating and pulling raise nothing.
//  5. A service that fails at once on a new holder returns to the device where it has last worked. Package lease has
//     this rule, because it is about the lock.
//  6. A container that a person starts without the lease waits, frozen, on the last holder. Any other device stops it.
//
// Decide has no clock, no goroutine and no I/O. It tells one start from another by its identity, and never by its time.
// Time is that of CLOCK_BOOTTIME. It paces retries, limits waits, and tells how long a part has run.
//
// # Terms
//
//   - A part is a unit or a container.
//   - A run lasts from the start of the whole service on this device until its end.
//   - The gate keeps the parts from starting outside of a run.
//   - A job is a container that does its work and exits, which the manual calls a one-off container.
//   - A hold is a remembered reason for which a part stays down (Note.Hold).
//   - A loose container is made from the user's own files, and so can start without the lease (Part.Loose). It is early
//     if a person has made or started it outside of a run.
//   - A plain device runs the same programs without edgeraft. Where no rule says otherwise, Decide does what it would
//     do.
//
// # Roles
//
//	Down ─▶ Preparing ─▶ Holding ─▶ Leaving ─▶ Down
//	                      ▲   ▼
//	                      Paused
//
// Each call first brings the Memory up to date (intent.go, commands.go, floors.go). It then decides by the role:
// outside.go between two runs, and serve.go during a run.
//
// # When a part ends
//
// These steps follow one another until one helps (restarts.go):
//
//  1. The part is restarted alone, after the delay of its policy (at most a minute), or after 1 s if it has no policy.
//     A backoff lengthens the pause while the part keeps ending.
//  2. If it ends again within 10 s, the service is reported as failing.
//  3. If it still ends after three restarts and 10 s, it is in a crash loop. While another part works or a person is
//     at work, the loop is tolerated: the part counts as broken, and is retried at least once a minute.
//  4. Otherwise, or if --check fails three times beside the broken part, the run ends and the whole service restarts.
//  5. If that run ends in the same way, package lease leaves the service to a standby.
//
// A container that exits with 0 is a job if another one awaits it with service_completed_successfully. Otherwise it is
// no job if it has a published port or a health check, or has got a signal. Any other container is a job if it has
// `restart: "no"` or on-failure, or if it has no policy and exits within 30 s of its first start.
//
// The failures of a part are forgotten when it has run for 10 minutes, or exits with 0 after at least 10 s. Units that
// require a restarted unit restart with it, and so do containers that share the network of a restarted container.
//
// A part that cannot be started at all counts as being in a crash loop at once. An end counts for nothing if the part
// is a finished job or does periodic work. It leads to no crash loop while another part waits for a person, and is
// reported only as starting. The same holds in the first 2 minutes of a service with several parts, for a part that has
// a restart policy and has not run steadily yet, unless the run is that of step 4. A part that was up and then fails
// its own health check is restarted, and is reported as failing at once. A part that has never passed that check runs
// on.
//
// # How long a stop lasts
//
//   - A part that a person has stopped or removed stays down until a person starts it.
//   - A unit that the package manager has stopped starts when the package manager has ended.
//   - With --on-stop move, the service moves 1 s after a person's stop of a unit, and 10 minutes after that of the
//     package manager, unless the unit is started again in that time.
//   - A boot ends the stop of a unit, and of a container with Policy.AtBoot.
//
// # Which images start
//
// A project either keeps the images that it last ran, or follows its tags. The first case that fits decides
// (images.go):
//
//   - A new holder follows its tags, and so does a run after `service add`.
//   - While a part has a hold, the images are kept.
//   - `service start` and `restart` follow the tags, unless an image is missing or below its floor.
//   - If each part can start as it last ran, the images are kept, whatever a pull has done to the tags.
//   - Otherwise the project follows its tags, unless these are missing or too old and a person has upgraded only some
//     parts.
//
// A device that would follow a tag below its floor must not take the service (Plan.Unfit). The cluster learns of a
// higher floor before the image starts, and of a lower floor only after the standbys have the rolled-back data.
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
//     once the data has changed.
//
// # What the driver must do
//
//   - Call Decide after each change, and at Plan.Next. Gather the Facts in this order: Results and Busy, Commands,
//     Parts, and the Role last. The Parts then show the effect of each action and command that has ended, and a stop by
//     the fence comes with the role that explains it.
//   - Store Plan.Memory where it outlasts the process, and on the card if it is not SameAfterBoot as the one there.
//     Only then begin the actions, or the next supervisor would take their effects for a person's. Each action is Busy
//     until it has one Result.
//   - Open the gate only after Plan.Ready.
//   - Before it stops or clears the parts at the end of a run, call Decide in the role Leaving, and wait for the
//     Results of the actions that this cancels. That role also applies as soon as the lease has ended or a restart is
//     ordered.
//
// Package internal/test/partsim drives Decide through random sequences of events, and compares it with one plain
// device.
package reconcile
