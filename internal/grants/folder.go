package grants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// The paths and the account of the packaged agent.
const (
	systemSocket  = "/run/edgeraft/edgeraft.sock"
	systemSockets = "/run/edgeraft-access"
	tmpfilesDir   = "/etc/tmpfiles.d"
	account       = "edgeraft"
)

const tmpfilesTimeout = 30 * time.Second

// unmappedGID is how a process under PrivateUsers= sees other groups (user_namespaces(7)).
const unmappedGID = 65534

// Folder returns the folder of a grant's socket. Whoever can enter it has the grant.
func (s Store) Folder(name string) string { return filepath.Join(s.Sockets, name) }

// Socket returns the path of a grant's socket.
func (s Store) Socket(name string) string { return filepath.Join(s.Folder(name), "edgeraft.sock") }

// usesTmpfiles reports whether systemd makes the folders. The packaged agent cannot, because its sandbox has
// no other groups.
func (s Store) usesTmpfiles() bool {
	if s.Sockets != systemSockets || missing(tmpfilesDir) {
		return false
	}
	_, err := user.Lookup(account)
	return err == nil
}

func tmpfilesFile(name string) string {
	return filepath.Join(tmpfilesDir, "edgeraft-access-"+name+".conf")
}

// installFolder has systemd make the folder of a valid grant, now and at each boot.
func (s Store) installFolder(grant access.Grant) error {
	if !s.usesTmpfiles() {
		return nil
	}
	text := fmt.Sprintf("# To undo it: sudo edgeraft access remove %s\nd %s 0750 %s %s\n",
		grant.Name, s.Folder(grant.Name), account, cmp.Or(grant.Group, "root"))
	if err := writePublic(tmpfilesFile(grant.Name), []byte(text)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), tmpfilesTimeout)
	defer cancel()
	_, err := command.Output(ctx, "systemd-tmpfiles", "--create", tmpfilesFile(grant.Name))
	return err
}

func (s Store) removeFolder(name string) error {
	if s.usesTmpfiles() {
		if err := os.RemoveAll(tmpfilesFile(name)); err != nil {
			return err
		}
	}
	// Root must not follow a link that the user of an agent has put there.
	if info, err := os.Lstat(s.Sockets); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a folder", s.Sockets)
	}
	return os.RemoveAll(s.Folder(name))
}

// Prepare returns nil if the agent may open the socket of a grant. It makes the folder unless systemd does.
func (s Store) Prepare(grant access.Grant) error {
	if err := makePublicDir(s.Sockets); err != nil {
		return fmt.Errorf("make the folder of the sockets: %w", err)
	}
	if err := s.checkUnwritable(grant.Name); err != nil {
		return err
	}
	if !s.usesTmpfiles() {
		if err := s.makeFolder(grant); err != nil {
			return fmt.Errorf("make the folder of the socket: %w", err)
		}
	}
	return s.CheckModes(grant.Name)
}

// CheckModes returns an error if other users could change a grant, or enter the folder of its socket.
func (s Store) CheckModes(name string) error {
	if err := s.checkUnwritable(name); err != nil {
		return err
	}
	return checkProtected(s.Folder(name), 0o027)
}

// CheckGroup returns an error unless the folder of a grant admits just the grant's group. The packaged agent sees
// all groups but root's as unmappedGID, so there only a command can tell two of them apart.
func (s Store) CheckGroup(grant access.Grant) error {
	folder := s.Folder(grant.Name)
	info, err := os.Stat(folder)
	if err != nil {
		return err
	}
	wanted, err := groupID(grant.Group)
	if err != nil {
		return err
	}
	gid := int(info.Sys().(*syscall.Stat_t).Gid)
	admits := info.Mode()&0o010 != 0
	switch {
	case grant.Group == "" && admits && gid != 0:
		return fmt.Errorf("%s is open to a group, and the grant has none", folder)
	case grant.Group == "":
		return nil
	case gid != wanted && gid != unmappedGID:
		return fmt.Errorf("%s has the group %d instead of %s", folder, gid, grant.Group)
	case !admits:
		return fmt.Errorf("%s has mode %04o, which keeps the group %s out", folder, info.Mode().Perm(), grant.Group)
	}
	return nil
}

func (s Store) checkUnwritable(name string) error {
	for _, path := range []string{s.Dir, s.File(name), s.Sockets} {
		if err := checkProtected(path, 0o022); err != nil {
			return err
		}
	}
	return nil
}

func (s Store) makeFolder(grant access.Grant) error {
	folder := s.Folder(grant.Name)
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if grant.Group == "" {
		return os.Chmod(folder, 0o700)
	}
	gid, err := groupID(grant.Group)
	if err != nil {
		return err
	}
	if err := os.Chown(folder, -1, gid); err != nil {
		return fmt.Errorf("%w; the agent's user must be in the group %s", err, grant.Group)
	}
	return os.Chmod(folder, 0o750)
}

// checkProtected refuses a path that belongs to another user than root or this one, or has a forbidden mode bit.
func checkProtected(path string, forbidden fs.FileMode) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if owner := info.Sys().(*syscall.Stat_t).Uid; owner != 0 && int(owner) != os.Geteuid() {
		return fmt.Errorf("%s belongs neither to root nor to the agent's user", path)
	}
	if mode := info.Mode().Perm(); mode&forbidden != 0 {
		return fmt.Errorf("%s has mode %04o, which is open to other users; change it to %04o", path, mode, mode&^forbidden)
	}
	return nil
}
