package boltlog

import "time"

// DamagedOlderName is the name of the damaged database before the one at DamagedName.
//
// Deprecated: Append ".older" to DamagedName.
const DamagedOlderName = DamagedName + olderSuffix

// StartOver turns a device that leaves its cluster into a new one.
//
// Deprecated: Use Replace with LeftName.
func StartOver(dir string, opt Options) error { return Replace(dir, LeftName, opt) }

// Room is the disk space of the log.
//
// Deprecated: Stats has the same fields.
type Room struct {
	FileBytes, FreeBytes, ReserveBytes uint64
	Short, Full                        bool
}

// Room returns the disk space of the log.
//
// Deprecated: Use Stats.
func (l *Log) Room() Room {
	s := l.Stats()
	return Room{FileBytes: s.FileBytes, FreeBytes: s.FreeBytes, ReserveBytes: s.ReserveBytes, Short: s.Short, Full: s.Full}
}

// Spent counts writes. The log does not count by purpose, so LogBytes has all bytes.
//
// Deprecated: Use Written.
type Spent struct {
	LogBytes, SnapshotBytes, OtherBytes, Syncs uint64
}

// Bytes returns the sum of all bytes.
func (s Spent) Bytes() uint64 { return s.LogBytes + s.SnapshotBytes + s.OtherBytes }

// Spending counts the writes of three periods.
//
// Deprecated: Use Stats.
type Spending struct {
	Start      Spent     // since Open
	Today      Spent     // since midnight UTC, without the syncs
	Ever       Spent     // since the database was created
	TodayKnown bool      // the wall clock is set
	Since      time.Time // the start of Ever, or later; zero unless TodayKnown
}

// Spending returns the writes so far.
//
// Deprecated: Use Stats.
func (l *Log) Spending() Spending {
	s := l.Stats()
	spending := Spending{
		Start: Spent{LogBytes: s.Start.Bytes, Syncs: s.Start.Syncs},
		Ever:  Spent{LogBytes: s.Ever.Bytes, Syncs: s.Ever.Syncs},
	}
	if len(s.Days) > 0 {
		spending.Today = Spent{LogBytes: s.Days[0]}
		spending.TodayKnown = true
		spending.Since = l.disk.now().Add(-s.Running)
	}
	return spending
}
