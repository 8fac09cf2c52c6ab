// Package systemd starts, stops and watches the units of a service through D-Bus
// (org.freedesktop.systemd1(5)), and writes the unit files that put them under a supervisor.
//
// The drop-in of a unit lets it start only with a valid lease, puts it into the slice of the service, and leaves its
// restarts to the supervisor. To fence units without a process, their ExecStop= commands run in reverse order. Each unit
// gets 10 s, and all together get 3.5 s if the supervisor has died.
//
// A oneshot or timer-started unit that requires the service gets a drop-in that skips it on a standby, unless it has
// RemainAfterExit= or Restart=always. A program that requires such a unit gets the drop-in too, so that a web server
// does not start without its migration. A unit that is installed later gets it within about 10 s. A unit with only
// Wants= gets none, because it may have other work to do.
//
// When the service first comes up after a boot, each unit that was skipped, refused or failed for lack of it is started,
// if it is enabled, or if a path or a timer like OnBootSec= has tried to start it. A unit that a person has stopped while
// it ran is not started. systemd keeps no trace of the stop of a unit that was already down, so a person must disable
// such a unit instead.
//
// search.go, dependent.go and jobs.go handle the units and timers that depend on a service. requests.go notices a
// `systemctl stop` of a unit that has already ended.
package systemd
