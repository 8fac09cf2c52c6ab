package object

import "github.com/edgeraft/edgeraft/raft"

// An object may have as many bytes of commands as its checkpoint has. Together they could fill the state
// before any checkpoint falls due, so that happens earlier when room runs out.
const (
	// lowRoomBytes is the room below which checkpoints fall due early. It is for the commands that
	// arrive until they are stored.
	lowRoomBytes = 2 << 20
	// earlyShare bounds the wear: an early checkpoint waits for commands of this part of its size.
	earlyShare = 8
)

// shortage tells how urgently the state needs the room that commands take.
type shortage int

const (
	noShortage shortage = iota
	lowOnRoom           // less than lowRoomBytes are left
	outOfRoom           // a command was refused
)

// needsEarlyCheckpoint reports whether a checkpoint is worth its wear now.
func (o *Object) needsEarlyCheckpoint(s shortage) bool {
	switch s {
	case lowOnRoom:
		return o.sinceDue >= max(minDueBytes, len(o.Checkpoint.Data)/earlyShare)
	case outOfRoom:
		return o.sinceDue > 0
	}
	return false
}

// makeRoom has checkpoints fall due after an entry, and reports whether any did. Streams have sent the
// newest commands already, so it adds a step that repeats the version in force. The caller holds mu.
func (a *App) makeRoom(refused bool, now raft.Time) (asked bool) {
	s := noShortage
	switch {
	case refused:
		s = outOfRoom
	case len(a.objects) > 0 && a.room() < lowRoomBytes:
		s = lowOnRoom
	}
	for _, o := range a.objects {
		if o.needsEarlyCheckpoint(s) {
			o.add(Command{Version: o.Version}, now)
			asked = true
		}
	}
	return asked
}
