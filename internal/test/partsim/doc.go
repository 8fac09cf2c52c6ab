// Package partsim drives lease.Machine and reconcile.Decide on three simulated devices, and compares the result with
// one plain device that gets the same commands and no faults. Exceptions lists the differences that are allowed.
//
// # Histories
//
// A History is a text with one step in each line. It begins with the service running version 1 on the first device.
//
//	setup web wait freeze
//	docker compose stop db => app=failing db=down
//	outage
//	+300ms docker compose start db
//	reconnect => app=1 db=1
//
// The first line names one of Setups, and may add --on-stop wait, --freeze and --check.
// A step begins when all has settled, or
// else after the given time. A command also waits for the one before it. After "=>" come the states of the parts on the
// last holder, once the step has settled: a version, "down", "frozen" or "failing". Each step happens on the last holder.
//
// The owner's commands, in which PART also stands for the container of a part:
//
//	docker compose up -d|create|start|stop|restart [PART...]
//	docker compose up -d --no-deps PART
//	docker compose down|pull
//	docker compose run --rm --no-deps PART
//	docker start|stop|restart|rm -f PART
//	docker system prune -af
//	api start|stop PART            through Docker's socket
//	systemctl start|stop|restart PART
//	edgeraft service stop|start|restart|add|move
//	version N                      sets TAG in .env; with Setup.Latest, the registry's tag moves to N
//	configure                      changes a setting of all parts in the files
//	edgeraft data import
//	apt upgrade PART
//	up on standby                  docker compose up -d, typed there
//	accept older images            --accept app
//	fetch                          the standbys get the accepted files and their images
//	edit                           changes a file of the data
//	break|repair PART              on this device, the program fails soon after each start
//	ruin PART                      the same on all devices, and it ends
//	unplug|plug PART               on this device, its container lacks a device file
//	reboot                         of the last holder, in order
//
// The faults:
//
//	outage, reconnect              of the whole network
//	power cut                      of all devices, which boot again
//	failover                       the last holder is off for a minute
//	kill supervisor, restart supervisor, restart dockerd
//	stall dockerd                  it does not answer for a while, and its containers run on
//	crash PART                     SIGKILL for its process
//	terminate PART                 docker kill -s TERM
//	spoil standby                  its next attempt to take the service fails
//	forbid freezing                containers cannot wait for the lock
package partsim
