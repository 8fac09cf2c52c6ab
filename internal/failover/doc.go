// Package failover runs a service on exactly one device, with its data and its virtual IP.
//
// All packages below this one are clients of the agent's socket, and run in processes of their own. So the agent needs no
// rights, and imports none of them. What it must know of services is in package service.
//
// This package has what they share: the definition that root has accepted (Accepted), the interface to systemd and Docker
// (Resource), the record of the images and packages that have used the data (images.go, packages.go), the return after a
// reboot (home.go), and the folders that no option may name (folders.go).
//
// # A program under a lock
//
//	lease     decides when the program starts and ends; pure
//	runner    carries that out, and runs health checks; `edgeraft lock` and the supervisor share it
//	vip       the virtual IP
//	silence   keeps a fenced program off the network
//
// # A service on one device
//
//	supervisor   runs as root, one for each service: follows the definition, and drives the resources
//	reconcile    decides which parts run, and with which images; pure. internal/test/partsim simulates it
//	memory       stores what reconcile remembers
//	fence        the gate, slice and guard, which end or freeze a service without a lease
//	systemd      the resource for units
//	compose      the resource for a Compose project; keytable.go has the keys that it accepts
//	profile      describes a service on one device, and compares a standby with the holder; version.go orders images
//	conffile     reads the configuration files of a service, for its profile
//	fetch        the Compose files that a standby takes from its holder
//	dpkg         asks the package database about the program of a unit
//	execwatch    notices that a program is started
//
// # The commands
//
//	install   `service add` and `service remove`
//	control   stop, move, pin and drain, from any device
//	places    where a service keeps data, for --data auto
//
// # The folders that move with a service
//
//	replication     connects the folders to a supervisor or to `edgeraft lock`
//	data/replica    copies the folders of --data to the standbys, beside Raft
//	data/takeover   decides which copy may start; pure
//	data/tree       the entries, hashes and operations of a folder
//	data/journal    the changes that a standby has confirmed and not yet applied
//	data/sqlite     finds the last commit of a running database
//	data/saved      restore points and kept states
//	data/export     `data export`
//	data/intake     the checks and owners of `data import`
//	data/filesync   copies the small folders of `sync` through Raft
//
// Package compat/undochain converts the saved states that earlier releases have stored.
package failover
