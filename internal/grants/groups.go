package grants

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// checkLimits refuses a group with a user who can open the main socket anyway. Only a change of a grant is
// checked, so the agent goes on serving a stored one.
func checkLimits(group string) error {
	gid, err := groupID(group)
	if err != nil || group == "" {
		return err
	}
	passwd, errUsers := os.ReadFile("/etc/passwd")
	groups, errGroups := os.ReadFile("/etc/group")
	if err := errors.Join(errUsers, errGroups); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("find the users of the group %s: %w", group, err)
	}
	if admin := administratorIn(string(passwd), string(groups), gid, os.Geteuid()); admin != "" {
		return errors.New(format.Command("the grant would limit nothing, because the user %s of the group %s is also in the group %s; "+
			"give the program a user of its own, and name that with --group: sudo useradd --system --user-group NAME", admin, group, account))
	}
	return nil
}

// administratorIn returns a user who is in both a group and the agent's group, or "". The texts are those of passwd(5)
// and group(5). The agent's user and the caller are no programs, and an agent without systemd must be in the group.
func administratorIn(passwd, groups string, gid, caller int) string {
	adminGID := ""
	members := map[string][]string{} // by the ID of the group
	for line := range strings.Lines(groups) {
		if fields := strings.Split(strings.TrimSpace(line), ":"); len(fields) == 4 {
			members[fields[2]] = append(members[fields[2]], strings.Split(fields[3], ",")...)
			if fields[0] == account {
				adminGID = fields[2]
			}
		}
	}
	for line := range strings.Lines(passwd) {
		fields := strings.Split(line, ":")
		if len(fields) < 4 || fields[0] == account || fields[2] == strconv.Itoa(caller) {
			continue
		}
		isIn := func(id string) bool { return fields[3] == id || slices.Contains(members[id], fields[0]) }
		if adminGID != "" && isIn(adminGID) && isIn(strconv.Itoa(gid)) {
			return fields[0]
		}
	}
	return ""
}

// groupID resolves the group of a grant. A number needs no entry in /etc/group, as for a container.
func groupID(group string) (int, error) {
	id := cmp.Or(group, "0")
	if found, err := user.LookupGroup(group); err == nil {
		id = found.Gid
	}
	gid, err := strconv.ParseUint(id, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("there is no group %s; type: sudo groupadd --system %[1]s", group)
	}
	if admins, err := user.LookupGroup(account); err == nil && admins.Gid == strconv.FormatUint(gid, 10) {
		return 0, fmt.Errorf("the group %s has all rights at the main socket; give the program a group of its own", account)
	}
	return int(gid), nil
}

// InMainGroup reports whether a user with these further groups may use the packaged agent's main socket.
func InMainGroup(name string, further []string) bool {
	main, err := user.LookupGroup(account)
	if err != nil {
		return false
	}
	var own []string
	if found, err := user.Lookup(name); err == nil { // a user of DynamicUser= has no entry
		own, _ = found.GroupIds() // LookupGroup has just read that file
	}
	groups := slices.Concat(own, further)
	return slices.Contains(groups, main.Name) || slices.Contains(groups, main.Gid)
}
