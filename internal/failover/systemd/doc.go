// Package systemd starts, stops and watches the units of a service through D-Bus
// (org.freedesktop.systemd1(5)), and writes the unit files that put them under a supervisor.
//
// search.go, dependent.go and jobs.go handle the units and timers that depend on a service. requests.go notices a
// `systemctl stop` of a unit that has already ended.
package systemd
