// Package restore describes the commands of a restore, for tools that print a log.
//
// Deprecated: Use package envelope.
package restore

import "github.com/edgeraft/edgeraft/app/envelope"

// The limits of package envelope.
const (
	MaxBytes     = envelope.MaxRestoreBytes
	AbandonAfter = envelope.AbandonAfter
)

// ErrBadSnapshot is envelope.ErrBadSnapshot.
var ErrBadSnapshot = envelope.ErrBadSnapshot

// ID identifies a restore.
type ID = envelope.RestoreID

// Describe returns a text about a stored command, and whether the command belongs to a restore.
func Describe(stored []byte) (string, bool) {
	d, ok := envelope.Describe(stored)
	return d.Text, ok && d.Text != ""
}
