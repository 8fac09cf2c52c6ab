// Package release has the version and the build time of this binary.
package release

import (
	"runtime/debug"
	"time"
)

// version is set by the build of a release: -ldflags "-X …/internal/sys/release.version=v1.2.3".
var version string

// Version returns the version of the release, or else the version that the Go toolchain recorded, or
// else "devel".
func Version() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}

// Time is the earliest possible build time of this binary. A wall clock with an earlier time is wrong.
var Time = func() time.Time {
	earliest := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if t, err := time.Parse(time.RFC3339, s.Value); s.Key == "vcs.time" && err == nil && t.After(earliest) {
				return t
			}
		}
	}
	return earliest
}()
