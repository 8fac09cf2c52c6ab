package unit

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	services "github.com/edgeraft/edgeraft/internal/service"
)

const (
	// flagLine is the start of a line of a drop-in that has one flag of `edgeraft service add`.
	flagLine = "# Option: "
	// enabledHere is the line of a drop-in whose unit edgeraft has enabled.
	enabledHere = "# Without the lock, the service did not start when this device booted.\n"
)

func dropIn(name string) string { return services.WrapperDropIn(name + ".service") }

// Wrapped reports whether a service has the drop-in.
func Wrapped(name string) bool {
	_, err := os.Stat(dropIn(name))
	return err == nil
}

// EnabledByWrapper reports whether the service starts at boot only because of its drop-in.
func EnabledByWrapper(name string) bool {
	text, _ := os.ReadFile(dropIn(name)) // without the file it does not
	return bytes.Contains(text, []byte(enabledHere))
}

// Locked returns the names of all services under locks.
func Locked() []string {
	paths, _ := filepath.Glob(dropIn("*")) // the pattern is valid
	for i, path := range paths {
		paths[i] = strings.TrimSuffix(filepath.Base(filepath.Dir(path)), ".service.d")
	}
	return paths
}

// Flags returns the flags with which the service was put under its lock.
func Flags(name string) (flags []string) {
	text, _ := os.ReadFile(dropIn(name)) // without the file there are no flags
	for line := range strings.Lines(string(text)) {
		if quoted, ok := strings.CutPrefix(strings.TrimSpace(line), flagLine); ok {
			if flag, err := strconv.Unquote(quoted); err == nil {
				flags = append(flags, flag)
			}
		}
	}
	return flags
}
