// Package mounts tells on which file system a path lies. It never touches the path, so it does not hang
// on a server that is gone.
package mounts

import (
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// networkTypes has the file systems that other machines write to.
var networkTypes = strings.Fields(`9p afs beegfs ceph cifs coda davfs gfs2 lustre ncpfs nfs nfs4 ocfs2 orangefs pvfs2 smb3 smbfs vboxsf
	fuse.blobfuse fuse.blobfuse2 fuse.ceph fuse.ceph-fuse fuse.curlftpfs fuse.davfs fuse.gcsfuse fuse.geesefs fuse.glusterfs fuse.goofys
	fuse.gvfsd-fuse fuse.juicefs fuse.mfs fuse.rclone fuse.s3fs fuse.seaweedfs fuse.smbnetfs fuse.sshfs fuse.vmhgfs-fuse`)

// escapes undoes the escapes of proc_pid_mountinfo(5) and fstab(5).
var escapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// Mount is one mounted file system.
type Mount struct {
	Device string // major:minor
	Root   string // the folder of the file system that appears at Point
	Point  string
	Type   string
	Source string // such as the block device
	// Options has those of the mount and those of the file system, with commas between them.
	Options string
}

// Option returns the value of an option, and whether the mount has the option.
func (m Mount) Option(name string) (string, bool) {
	for option := range strings.SplitSeq(m.Options, ",") {
		if key, value, _ := strings.Cut(option, "="); key == name {
			return escapes.Replace(value), true
		}
	}
	return "", false
}

// Network reports whether other machines can write to the file system.
func (m Mount) Network() bool { return slices.Contains(networkTypes, m.Type) }

// Opaque reports whether the type hides where the files are: mergerfs, bindfs and gocryptfs lie over
// local disks and over a NAS alike. fuseblk always has a local disk.
func (m Mount) Opaque() bool {
	return !m.Network() && (m.Type == "fuse" || strings.HasPrefix(m.Type, "fuse.") || m.Type == "virtiofs" || m.Type == "autofs")
}

// Remote reports whether an access may have to wait for another machine.
func (m Mount) Remote() bool { return m.Network() || m.Opaque() }

// Memory reports whether the files end with a reboot.
func (m Mount) Memory() bool { return m.Type == "tmpfs" || m.Type == "ramfs" }

// Table has the mounts of one process.
type Table []Mount

// Own returns the mounts of this process. Without /proc there are none.
func Own() Table {
	text, _ := os.ReadFile("/proc/self/mountinfo")
	return Parse(string(text))
}

// Parse reads the text of /proc/PID/mountinfo.
func Parse(mountinfo string) (t Table) {
	for _, line := range strings.Split(mountinfo, "\n") {
		before, after, _ := strings.Cut(line, " - ")
		fields := strings.Fields(before)
		if len(fields) < 6 {
			continue
		}
		kind, rest, _ := strings.Cut(after, " ")
		source, options, _ := strings.Cut(rest, " ")
		t = append(t, Mount{
			Device: fields[2], Root: escapes.Replace(fields[3]), Point: escapes.Replace(fields[4]),
			Type: kind, Source: escapes.Replace(source), Options: fields[5] + "," + options,
		})
	}
	return t
}

// WithPlanned adds the remote file systems of an fstab that are not mounted now. The folder of a NAS
// that is switched off looks like an empty local one.
func (t Table) WithPlanned(fstab string) Table {
	for _, line := range strings.Split(fstab, "\n") {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		m := Mount{Point: strings.TrimSuffix(escapes.Replace(fields[1]), "/"), Type: fields[2]}
		if present := t.Of(m.Point); m.Remote() && m.Point != "" && (present.Point != m.Point || present.Type == "autofs") {
			t = append(t, m)
		}
	}
	return t
}

// Of returns the mount that has a path, which is absolute and without symbolic links.
func (t Table) Of(path string) (top Mount) {
	for _, m := range t {
		// The root may be listed after the mounts on it. Of two at one place, the later one covers the other.
		if fspath.Within(path, m.Point) && len(m.Point) >= len(top.Point) {
			top = m
		}
	}
	return top
}

// Below returns the point of a mount inside of a folder, or "".
func (t Table) Below(folder string) string {
	for _, m := range t {
		if m.Point != folder && fspath.Within(m.Point, folder) {
			return m.Point
		}
	}
	return ""
}

// Translate returns the path by which t reaches a file that another process knows as path, or "".
func (t Table) Translate(other Table, path string) (own string) {
	theirs := other.Of(path)
	inner := rebase(path, theirs.Point, theirs.Root)
	for _, m := range t {
		if m.Device != theirs.Device || !fspath.Within(inner, m.Root) {
			continue
		}
		if found := rebase(inner, m.Root, m.Point); own == "" || found == path {
			own = found
		}
	}
	return own
}

// Beside returns the path by which the mount of other shows the same file as path, or "" if it does not.
func (t Table) Beside(path, other string) string {
	from := t.Of(path)
	to := t.Of(other)
	inner := rebase(path, from.Point, from.Root)
	if from.Device != to.Device || !fspath.Within(inner, to.Root) {
		return ""
	}
	return rebase(inner, to.Root, to.Point)
}

func rebase(path, from, to string) string {
	rest := strings.TrimPrefix(path, strings.TrimSuffix(from, "/"))
	return strings.TrimSuffix(to, "/") + rest
}
