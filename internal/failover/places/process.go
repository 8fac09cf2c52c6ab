package places

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

// maxProcesses is the number of processes of one part that are looked at. Workers are alike.
const maxProcesses = 64

// written is a file that a process can write to.
type written struct {
	path  string // on the device; for a layer, through /proc
	inner string // as the process knows it
	layer bool   // it lies on the root of a container
}

func procDir(pid int) string { return "/proc/" + strconv.Itoa(pid) }

func (d disk) link(p string) string {
	target, _ := os.Readlink(d.root + p) // "" if the process has ended
	return target
}

// writtenBy returns the files that a process has open for writing, or mapped shared and writable.
func (d disk) writtenBy(pid int) (files []written) {
	dir := procDir(pid)
	var names []string
	for _, fd := range d.list(dir + "/fd") {
		// The mode of the link tells how the file was opened. Descriptors 1 and 2 lead to logs.
		if info := d.stat(fd); info != nil && info.Mode()&0o200 != 0 && path.Base(fd) != "1" && path.Base(fd) != "2" {
			names = append(names, d.link(fd))
		}
	}
	for _, line := range strings.Split(d.table(dir+"/maps"), "\n") {
		if i := strings.Index(line, " /"); i > 0 && strings.Contains(line[:i], " rw-s ") {
			names = append(names, strings.TrimSpace(line[i:]))
		}
	}
	slices.Sort(names)
	var table mounts.Table
	for _, name := range slices.Compact(names) {
		if !path.IsAbs(name) || strings.HasSuffix(name, " (deleted)") || fspath.WithinAny(name, "/dev", "/proc", "/sys") {
			continue
		}
		if table == nil {
			table = mounts.Parse(d.table(dir + "/mountinfo"))
		}
		m := table.Of(name)
		host := d.mounts.Of("/")
		if m.Point == "/" && (m.Device != host.Device || m.Root != host.Root) {
			files = append(files, written{path: dir + "/root" + name, inner: name, layer: true})
		} else if own := d.mounts.Translate(table, name); own != "" {
			files = append(files, written{path: own, inner: name})
		}
	}
	return files
}

// userOf returns the effective user ID of a process, or "".
func (d disk) userOf(pid int) string {
	_, rest, _ := strings.Cut(d.table(procDir(pid)+"/status"), "\nUid:")
	if ids := strings.Fields(rest); len(ids) > 1 {
		return ids[1]
	}
	return ""
}

// otherWriters returns the files that other processes than these write to, with the name of each program.
func (d disk) otherWriters(own map[int]bool) map[string]string {
	files := map[string]string{}
	for _, dir := range d.list("/proc") {
		pid, err := strconv.Atoi(path.Base(dir))
		if err != nil || own[pid] {
			continue
		}
		name := strings.TrimSpace(d.table(dir + "/comm"))
		if strings.HasPrefix(name, "edgeraft") { // it shares the locks of SQLite
			continue
		}
		for _, file := range d.writtenBy(pid) {
			if !transient(path.Base(file.path)) {
				files[file.path] = name
			}
		}
	}
	return files
}

// account is a line of /etc/passwd.
type account struct {
	name  string
	id    int
	group string
	home  string
	shell string
}

// account finds a user by name or ID.
func (d disk) account(user string) (account, bool) {
	for _, line := range strings.Split(d.text("/etc/passwd"), "\n") {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) == 7 && (fields[0] == user || fields[2] == user) {
			id, err := strconv.Atoi(fields[2])
			return account{name: fields[0], id: id, group: fields[3], home: fields[5], shell: fields[6]}, err == nil
		}
	}
	return account{}, false
}
