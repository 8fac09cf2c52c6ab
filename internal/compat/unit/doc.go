// Package unit puts systemd services under locks.
//
// A drop-in file runs the service's own command under `edgeraft lock`. The unit file itself does
// not change, so the removal of the drop-in restores the service. The drop-in has the words of the
// command as they are written in the unit file. systemd expands variables and specifiers in them as
// before.
package unit
