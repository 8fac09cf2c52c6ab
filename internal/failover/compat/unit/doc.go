// Package unit serves the drop-ins that release 9c539d0 installed. Such a drop-in runs the unit's own
// command under `edgeraft lock`, and its further commands through Exec. No new ones are written:
// `edgeraft service add` converts them.
package unit
