package tree

import (
	"fmt"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// dateAttribute is on a file whose date this device cannot set. It has the date that the file got, and the
// one that it stands for. So a walk agrees with the version, and the next standby gets the right date.
const dateAttribute = "user.edgeraft.mtime"

// Every device and file system can set the dates between these, in Unix seconds.
const (
	firstCommonDate = 315619200 // 1980-01-02; FAT begins a day before, in local time
	lastCommonDate  = math.MaxInt32
)

func secondsOf(modTime int64) int64 { return time.Unix(0, modTime).Unix() }

func isCommonDate(modTime int64) bool {
	return secondsOf(modTime) >= firstCommonDate && secondsOf(modTime) <= lastCommonDate
}

// intendedDate returns the ModTime of a file with this dateAttribute.
func intendedDate(attribute string, found int64) int64 {
	var got, intended int64
	if _, err := fmt.Sscan(attribute, &got, &intended); err != nil || got != found {
		return found
	}
	return intended
}

// Date returns the time of a File. ModTime wraps in 2262, and the usual file systems have no date before
// 1901, so such a value stands for a late one.
func (m Meta) Date() time.Time {
	date := time.Unix(0, m.ModTime)
	if date.Unix() < math.MinInt32 {
		date = date.Add(math.MaxInt64).Add(math.MaxInt64).Add(2)
	}
	return date
}

// setDate gives a file the nearest possible date. It returns the dateAttribute that it needs, or "".
func setDate(file *os.File, m Meta) (attribute string, err error) {
	date, err := unix.TimeToTimespec(m.Date())
	if err != nil { // seconds have 32 bits here
		date = unix.Timespec{Sec: lastCommonDate}
	}
	if err := unix.UtimesNanoAt(unix.AT_FDCWD, pathOf(file), []unix.Timespec{{Nsec: unix.UTIME_OMIT}, date}, 0); err != nil {
		return "", err
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return "", fmt.Errorf("read the date back: %w", err)
	}
	if secondsOf(st.Mtim.Nano()) == secondsOf(m.ModTime) {
		return "", nil
	}
	return fmt.Sprint(st.Mtim.Nano(), m.ModTime), nil
}
