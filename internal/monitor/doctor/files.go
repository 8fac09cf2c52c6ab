package doctor

import (
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	// maxEntries limits the examined entries of a directory.
	maxEntries = 4096
	// maxStray limits the reported files of another owner.
	maxStray = 3
)

// entry has the properties of a file or directory.
type entry struct {
	path string
	err  error
	mode fs.FileMode
	uid  int
}

func lookAt(path string) entry {
	e := entry{path: path}
	var info fs.FileInfo
	if info, e.err = os.Stat(path); e.err != nil {
		return e
	}
	e.mode, e.uid = info.Mode(), int(info.Sys().(*syscall.Stat_t).Uid)
	return e
}

// userName returns the name of a user, or the number of a user without a name.
func userName(uid int) string {
	u, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return strconv.Itoa(uid)
	}
	return u.Username
}

func files(s Subject) []Finding {
	dir := lookAt(s.DataDir)
	return []Finding{judgeKey(lookAt(s.KeyFile), dir), judgeDataDir(dir, strays(dir))}
}

// judgeKey judges the key file. The agent runs as the owner of the data directory dir.
func judgeKey(key, dir entry) Finding {
	const check = "key file"
	switch perm := key.mode.Perm(); {
	case errors.Is(key.err, fs.ErrNotExist):
		return found(groupFiles, check, Note, "%s is not there yet", key.path).do("on the first device of a cluster: sudo edgeraft init; on all others:").typing("sudo edgeraft join")
	case errors.Is(key.err, fs.ErrPermission):
		return found(groupFiles, check, Note, "%s is not this user's to look at", key.path).typing("sudo edgeraft doctor")
	case key.err != nil:
		return found(groupFiles, check, Error, "%v", key.err)
	case perm&0o077 != 0:
		return found(groupFiles, check, Error, "%s may be used by others (mode %04o), and a device with this key can join the cluster", key.path, perm).
			do("if strangers may have read it, change the key, too: sudo edgeraft invite --replace").typing("sudo chmod go= %s", key.path)
	case dir.err == nil && dir.uid != 0 && dir.uid != key.uid:
		return found(groupFiles, check, Error, "%s belongs to %s, but the agent runs as %s, whose %s is, and cannot read it", key.path, userName(key.uid), userName(dir.uid), dir.path).
			typing("sudo chown %s %s", userName(dir.uid), key.path)
	default:
		return found(groupFiles, check, OK, "%s has mode %04o and belongs to %s", key.path, perm, userName(key.uid))
	}
}

// lostFound is a directory of root in the root of each ext4 file system.
const lostFound = "lost+found"

// strays returns the files in the data directory that have another owner than the directory. They
// appear if root starts an agent once.
func strays(dir entry) []entry {
	f, err := os.Open(dir.path)
	if err != nil {
		return nil
	}
	defer f.Close()
	all, _ := f.Readdirnames(maxEntries) // a part of the names is better than none
	var out []entry
	for _, name := range all {
		if name == lostFound {
			continue
		}
		if e := lookAt(filepath.Join(dir.path, name)); e.err == nil && e.uid != dir.uid {
			out = append(out, e)
		}
	}
	return out
}

func judgeDataDir(dir entry, strays []entry) Finding {
	const check = "data_dir"
	switch perm := dir.mode.Perm(); {
	case errors.Is(dir.err, fs.ErrNotExist):
		return found(groupFiles, check, Note, "%s is not there yet; the agent makes it when it starts", dir.path)
	case errors.Is(dir.err, fs.ErrPermission):
		return found(groupFiles, check, Note, "%s is not this user's to look at", dir.path).typing("sudo edgeraft doctor")
	case dir.err != nil:
		return found(groupFiles, check, Error, "%v", dir.err)
	case !dir.mode.IsDir():
		return found(groupFiles, check, Error, "%s is no directory", dir.path).do("correct data_dir")
	case perm&0o007 != 0:
		return found(groupFiles, check, Error, "%s may be used by others (mode %04o)", dir.path, perm).typing("sudo chmod o= %s", dir.path)
	case perm&0o300 != 0o300:
		return found(groupFiles, check, Error, "%s may not be written by its owner %s (mode %04o)", dir.path, userName(dir.uid), perm).typing("sudo chmod 700 %s", dir.path)
	case len(strays) > 0:
		var text []string
		for _, e := range strays[:min(len(strays), maxStray)] {
			text = append(text, filepath.Base(e.path)+" ("+userName(e.uid)+")")
		}
		level := Warning
		if dir.uid != 0 { // root may use them all the same
			level = Error
		}
		return found(groupFiles, check, level, "%s belongs to %s, but %d files in it do not: %s. Was an agent once started by hand?", dir.path, userName(dir.uid), len(strays), strings.Join(text, ", ")).
			typing("sudo chown -R %s: %s", userName(dir.uid), dir.path)
	default:
		return found(groupFiles, check, OK, "%s has mode %04o and belongs to %s", dir.path, perm, userName(dir.uid))
	}
}
