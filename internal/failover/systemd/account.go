package systemd

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Impersonate gives a command the user, groups, folder and Environment= of the running unit. A health
// check may run a file that the service can change, so it must not have more rights than the service.
func (u *Unit) Impersonate(ctx context.Context, cmd *exec.Cmd) error {
	s, err := u.Manager.state(ctx, u.Name)
	if err != nil {
		return err
	}
	p := u.Manager.properties(ctx, s.Path)
	user := property[string](p, "Service", "User")
	uid := property[uint32](p, "Service", "UID")
	gid := property[uint32](p, "Service", "GID")
	pid := property[uint32](p, "Service", "MainPID")
	cmd.Env = append(cmd.Env, property[[]string](p, "Service", "Environment")...)
	if dir := strings.TrimLeft(property[string](p, "Service", "WorkingDirectory"), "-!"); filepath.IsAbs(dir) {
		cmd.Dir = dir
	}
	switch {
	case p.err != nil:
		return p.err
	case user == "" || user == "root" || user == "0":
		return nil // the command runs as root already
	case uid == math.MaxUint32 || gid == math.MaxUint32:
		return fmt.Errorf("%s does not run", u.Name)
	}
	cmd.Env = append(cmd.Env, "USER="+user)
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uid, Gid: gid, Groups: groupsOf(pid)}
	return nil
}

// groupsOf returns the supplementary groups of a process, or none if it has ended.
func groupsOf(pid uint32) (groups []uint32) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nGroups:")
	line, _, _ := strings.Cut(rest, "\n")
	for word := range strings.FieldsSeq(line) {
		if group, err := strconv.ParseUint(word, 10, 32); err == nil {
			groups = append(groups, uint32(group))
		}
	}
	return groups
}
