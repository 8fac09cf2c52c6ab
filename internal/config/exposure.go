package config

import (
	"fmt"
	"io/fs"
	"os/user"
	"strconv"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// adminGroup is the group of the packaged agent. Its users administer the cluster.
const adminGroup = "edgeraft"

// noGroup is the ID of a group that does not exist.
const noGroup = -1

// readers says who may read a file besides its owner. It is zero for a pipe or a device, which stores nothing.
type readers struct {
	mode fs.FileMode
	gid  int
}

func readersOf(info fs.FileInfo) readers {
	if isStream(info.Mode()) {
		return readers{}
	}
	return readers{mode: info.Mode().Perm(), gid: int(info.Sys().(*syscall.Stat_t).Gid)}
}

// checkPrivate refuses a password in a file that other users can read. Root's group and that of the administrators
// may read it: the agent needs a group, because only root may change its file.
func (r readers) checkPrivate(path string, adminGID int) error {
	isTrusted := r.gid == 0 || r.gid == adminGID
	if r.mode&0o004 == 0 && (r.mode&0o040 == 0 || isTrusted) {
		return nil
	}
	cure := format.Command("give the file to the agent's user, and type: chmod 600 %s", path)
	if adminGID != noGroup {
		cure = format.Command("type: sudo chgrp %s %s && sudo chmod 640 %s", adminGroup, path, path)
	}
	return fmt.Errorf("has a password, but other users can read the file (mode %04o); %s", r.mode, cure)
}

// refuseExposedPasswords must see the settings of the file alone, because a variable or a flag may replace them.
func (l *loader) refuseExposedPasswords(path string, r readers) {
	for _, s := range []struct{ key, url string }{{"home_assistant", l.config.HomeAssistant}, {"bridge.broker", l.config.Bridge.Broker}} {
		_, login := parse.Login(s.url)
		if password, _ := login.Password(); password == "" {
			continue
		}
		if err := r.checkPrivate(path, adminGID()); err != nil {
			l.fail(settingError(s.key, l.origins[s.key], err))
		}
	}
}

func adminGID() int {
	if group, err := user.LookupGroup(adminGroup); err == nil {
		if gid, err := strconv.Atoi(group.Gid); err == nil {
			return gid
		}
	}
	return noGroup
}
