package places

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover"
)

const (
	mayWrite  = 0o2
	maySearch = 0o1
	// capDACOverride is the bit of CAP_DAC_OVERRIDE (capabilities(7)).
	capDACOverride = 1 << 1
)

// rights has the users and groups of a unit, with their IDs in decimal.
type rights struct {
	users, groups []string
	unlimited     bool
}

// rightsOf unites the rights of a unit's user with those of its processes.
func (d disk) rightsOf(t failover.Trace) *rights {
	r := &rights{unlimited: t.User == "" || t.User == "root", users: []string{t.User}, groups: slices.Clone(t.Groups)}
	a, known := d.account(t.User)
	if known {
		r.users = append(r.users, strconv.Itoa(a.id))
		r.groups = append(r.groups, a.group)
	}
	for line := range strings.Lines(d.text("/etc/group")) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) != 4 {
			continue
		}
		if slices.Contains(t.Groups, fields[0]) || (known && slices.Contains(strings.Split(fields[3], ","), a.name)) {
			r.groups = append(r.groups, fields[2])
		}
	}
	for _, pid := range t.Processes {
		for line := range strings.Lines(d.table(procDir(pid) + "/status")) {
			switch key, value, _ := strings.Cut(line, ":"); key {
			case "Uid":
				r.users = append(r.users, strings.Fields(value)...)
			case "Gid", "Groups":
				r.groups = append(r.groups, strings.Fields(value)...)
			case "CapEff":
				capabilities, _ := strconv.ParseUint(strings.TrimSpace(value), 16, 64) // none after an error
				r.unlimited = r.unlimited || capabilities&capDACOverride != 0
			}
		}
	}
	r.unlimited = r.unlimited || slices.Contains(r.users, "0")
	return r
}

// allows reports whether the unit may have the right mayWrite or maySearch at a path.
func (l *look) allows(p string, info fs.FileInfo, right fs.FileMode) bool {
	if l.rights.unlimited {
		return true
	}
	stat := info.Sys().(*syscall.Stat_t)
	mode := info.Mode()
	if mode&right != 0 || (mode&(right<<6) != 0 && slices.Contains(l.rights.users, strconv.FormatUint(uint64(stat.Uid), 10))) {
		return true
	}
	// With an ACL, the bits of the group are the most that any of its entries gives (acl(5)).
	return mode&(right<<3) != 0 && (slices.Contains(l.rights.groups, strconv.FormatUint(uint64(stat.Gid), 10)) || l.hasACL(p))
}

func (d disk) hasACL(p string) bool {
	_, err := syscall.Getxattr(d.root+p, "system.posix_acl_access", nil)
	return err == nil
}

// writesIn reports whether the unit may write a folder, or anything in a sample of it.
func (l *look) writesIn(top string) (writes bool) {
	for p := top; p != "/"; p = path.Dir(p) {
		if info := l.stat(p); info == nil || !l.allows(p, info, maySearch) {
			return false
		}
	}
	enter := func(p string) bool {
		info := l.stat(p)
		if info == nil || !(info.IsDir() || info.Mode().IsRegular()) {
			return false
		}
		writes = writes || l.allows(p, info, mayWrite)
		return !writes && l.allows(p, info, maySearch)
	}
	if enter(top) {
		l.walk(top, l.sampleSize(), func(p string) bool { return writes || !enter(p) }, func(string, fs.FileInfo) {})
	}
	return writes
}

// mayBeOutput reports whether the change of a file may be the work of the part. People edit scripts.
func (l *look) mayBeOutput(file string, info fs.FileInfo) bool {
	if l.rights == nil {
		return true
	}
	return !l.isScript(file, info) && l.allows(file, info, mayWrite)
}

func (l *look) isScript(file string, info fs.FileInfo) bool {
	return hasSuffix(file, scriptSuffixes) || (info.Mode()&0o100 != 0 && path.Ext(file) == "" && strings.HasPrefix(l.text(file), "#!"))
}
