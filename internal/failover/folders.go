package failover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// DockerRoot is the usual folder of dockerd.
const DockerRoot = "/var/lib/docker"

// The folders that no folder option may name. A folder that includes one of them is refused, too.
var (
	// ownFolders have keys, and decide what root runs on this device.
	ownFolders = []string{"/etc/edgeraft", "/var/lib/edgeraft", "/run/edgeraft", RuntimeDir, service.UnitDir, DataDir}
	// systemTrees belong to one device, with all that they contain.
	systemTrees = strings.Fields(`/proc /sys /dev /run /var/run /boot /bin /sbin /lib /lib64 /usr/bin /usr/sbin /usr/lib /usr/libexec
		/etc/systemd /var/lib/dpkg /var/lib/apt /var/lib/systemd /var/lib/dbus /var/lib/containerd /var/log/journal`)
	// userTrees lie within systemTrees, and belong to users.
	userTrees = []string{"/dev/shm/", "/run/user/", "/run/media/"}
	// systemFolders are shared by all programs. A folder within one of them may be data.
	systemFolders = strings.Fields(`/usr/local /usr/share /var/cache /var/spool /var/lib/private /var/tmp /tmp`)
)

// CheckOwnFolders refuses a folder that overlaps with those of edgeraft. agent has the paths that the
// agent's settings name; a program may have a folder of its own within those.
func CheckOwnFolders(folder string, agent ...string) error {
	for i, own := range slices.Concat(ownFolders, agent) {
		if fspath.Within(own, folder) || (i < len(ownFolders) && fspath.Within(folder, own)) {
			return fmt.Errorf("the folder %s overlaps with %s, which belongs to this device; name a folder that has only the program's data", folder, own)
		}
	}
	return nil
}

// CheckSystemFolders refuses a folder of the operating system or of Docker. A copy would overwrite what
// the standby itself needs.
func CheckSystemFolders(folder string) error {
	system := slices.ContainsFunc(systemTrees, func(tree string) bool { return fspath.Overlap(folder, tree) }) &&
		!slices.ContainsFunc(userTrees, func(tree string) bool { return strings.HasPrefix(folder, tree) })
	switch {
	case system || slices.ContainsFunc(systemFolders, func(shared string) bool { return fspath.Within(shared, folder) }):
		return fmt.Errorf("the folder %s belongs to the system of this device; name a folder that has only the program's data", folder)
	case OfDocker(folder, DockerRoot):
		return fmt.Errorf("the folder %s belongs to Docker on this device; name the folder of one volume", folder)
	}
	return nil
}

// OfDocker reports whether a folder has more of dockerd's files than one volume.
func OfDocker(folder, dockerRoot string) bool {
	return fspath.Overlap(folder, dockerRoot) && !strings.HasPrefix(folder, dockerRoot+"/volumes/")
}
