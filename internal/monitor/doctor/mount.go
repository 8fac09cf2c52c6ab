package doctor

import (
	"path/filepath"
	"strings"
)

// mount is a line of /proc/self/mountinfo (proc_pid_mountinfo(5)).
type mount struct {
	point, kind, source string
	device              string   // major:minor
	options             []string // of the mount and of the file system
}

// mountOf returns the mount with a path. The path must be absolute and without symbolic links.
func mountOf(mountinfo, path string) (m mount, ok bool) {
	for line := range strings.Lines(mountinfo) {
		before, after, whole := strings.Cut(strings.TrimSpace(line), " - ")
		f, g := strings.Fields(before), strings.Fields(after)
		if !whole || len(f) < 6 || len(g) < 3 {
			continue
		}
		point := unescape(f[4])
		inside := point == "/" || path == point || strings.HasPrefix(path, point+"/")
		// The last of several mounts on one point hides the others.
		if !inside || len(point) < len(m.point) {
			continue
		}
		m, ok = mount{point: point, kind: g[0], source: unescape(g[1]), device: f[2],
			options: append(strings.Split(f[5], ","), strings.Split(g[2], ",")...)}, true
	}
	return m, ok
}

// unescape decodes the octal escapes of the kernel.
func unescape(text string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(text)
}

// option returns the value of an option, and whether the mount has the option.
func (m mount) option(name string) (string, bool) {
	for _, o := range m.options {
		if key, value, _ := strings.Cut(o, "="); key == name {
			return value, true
		}
	}
	return "", false
}

// nearest returns the directory, or its nearest existing parent, without symbolic links.
func nearest(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	for {
		if real, err := filepath.EvalSymlinks(dir); err == nil {
			return real
		}
		up := filepath.Dir(dir)
		if up == dir {
			return dir
		}
		dir = up
	}
}
