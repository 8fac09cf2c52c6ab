// Package grants keeps the grants of one device: their files (Store), and the folders of their sockets. The
// agent serves the sockets, and package app/access says what a grant allows.
package grants

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/sys/toml"
)

const (
	fileFormat   = 1
	fileSuffix   = ".toml"
	maxFileBytes = 512 << 10            // more than the largest valid grant
	maxFileParts = 24                   // keys, tables and lists; a grant with every option has 15
	maxFiles     = 4 * access.MaxGrants // leaves room for broken ones
	// maxErrorLength cuts an error of the parser, which quotes the file and becomes a part of the status.
	maxErrorLength = 300
)

// Store is the place of one agent's grants. The zero Store has none.
type Store struct {
	Dir     string `json:"dir"`     // has a file for each grant
	Sockets string `json:"sockets"` // has a folder for each grant
}

// For returns the Store of the agent with this configuration file and this main socket.
func For(configFile, socket string) (Store, error) {
	if configFile == "" || configFile == os.DevNull {
		return Store{}, nil
	}
	dir, err := filepath.Abs(filepath.Join(filepath.Dir(configFile), "access"))
	if err != nil {
		return Store{}, fmt.Errorf("find the folder of the grants: %w", err)
	}
	socket, err = filepath.Abs(socket)
	if err != nil {
		return Store{}, fmt.Errorf("find the folder of the limited sockets: %w", err)
	}
	if socket == systemSocket || socket == "/var"+systemSocket {
		return Store{Dir: dir, Sockets: systemSockets}, nil
	}
	return Store{Dir: dir, Sockets: strings.TrimSuffix(socket, ".sock") + "-access"}, nil
}

// file is the stored form of a grant.
type file struct {
	Format int `toml:"format"`
	access.Grant
}

// File returns the path of a grant.
func (s Store) File(name string) string { return filepath.Join(s.Dir, name+fileSuffix) }

// Names returns the names of all stored grants, including broken ones. Of too many, it returns the first ones
// with an error, so that stray files do not close every socket.
func (s Store) Names() (names []string, err error) {
	entries, err := os.ReadDir(s.Dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list the grants: %w", err)
	}
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), fileSuffix); ok && !strings.HasPrefix(entry.Name(), ".") {
			names = append(names, name)
		}
	}
	if len(names) > maxFiles {
		return names[:maxFiles], fmt.Errorf("%s has %d grant files, and only the first %d are read; delete those that you do not need", s.Dir, len(names), maxFiles)
	}
	return names, nil
}

// Load reads a grant. Without one, the error wraps fs.ErrNotExist.
func (s Store) Load(name string) (access.Grant, error) {
	if err := s.checkName(name); err != nil {
		return access.Grant{}, err
	}
	text, err := smallfile.Read(s.File(name), maxFileBytes)
	if err != nil {
		return access.Grant{}, fmt.Errorf("read the grant %s: %w", name, err)
	}
	grant, err := decode(name, text)
	if err != nil {
		return access.Grant{}, fmt.Errorf("%s: %w", s.File(name), err)
	}
	return grant, nil
}

func (s Store) checkName(name string) error {
	if s.Dir == "" {
		return errors.New("grants are stored beside the configuration file, and there is none; give the agent and this command one with --config")
	}
	return access.CheckName(name)
}

func decode(name string, text []byte) (access.Grant, error) {
	f := file{Format: fileFormat}
	meta, err := toml.Decode(string(text), maxFileParts, &f)
	if err != nil {
		return access.Grant{}, fmt.Errorf("%.*s", maxErrorLength, err)
	}
	if f.Format != fileFormat {
		return access.Grant{}, fmt.Errorf("it has format %d, and this version of edgeraft reads format %d", f.Format, fileFormat)
	}
	if unknown := meta.Undecoded(); len(unknown) > 0 {
		return access.Grant{}, fmt.Errorf("unknown key %.40q", unknown[0].String())
	}
	f.Name = name
	return f.Grant, f.Validate()
}

// encode returns the text before if that has the same rights. Otherwise it keeps the lines that are comments.
func encode(grant access.Grant, before []byte) ([]byte, error) {
	if stored, err := decode(grant.Name, before); err == nil && len(before) > 0 && reflect.DeepEqual(stored, grant) {
		return before, nil
	}
	text, err := toml.Marshal(file{fileFormat, grant})
	if err != nil {
		return nil, err
	}
	var comments []byte
	for line := range bytes.Lines(bytes.TrimPrefix(before, []byte("\ufeff"))) {
		if line = bytes.TrimSpace(line); bytes.HasPrefix(line, []byte("#")) {
			comments = fmt.Appendf(comments, "%s\n", line)
		}
	}
	return append(comments, text...), nil
}

// Update creates or changes a grant, and returns the result.
func (s Store) Update(name string, change func(*access.Grant)) (access.Grant, error) {
	if err := s.checkName(name); err != nil {
		return access.Grant{}, err
	}
	lock, err := s.lock()
	if err != nil {
		return access.Grant{}, fmt.Errorf("lock the grants: %w", err)
	}
	defer lock.Close()
	grant, err := s.loadOrNew(name)
	if err != nil {
		return access.Grant{}, err
	}
	change(&grant)
	return grant, s.save(grant)
}

func (s Store) loadOrNew(name string) (access.Grant, error) {
	names, err := s.Names()
	if err != nil {
		return access.Grant{}, err
	}
	if slices.Contains(names, name) {
		grant, err := s.Load(name)
		if err != nil {
			return access.Grant{}, fmt.Errorf("%w; correct the file, or first type: sudo edgeraft access remove %s", err, name)
		}
		return grant, nil
	}
	if len(names) >= access.MaxGrants {
		return access.Grant{}, ErrTooMany
	}
	return access.Grant{Name: name}, nil
}

// ErrTooMany means that a device has access.MaxGrants grants already.
var ErrTooMany = fmt.Errorf("this device has %d grants, which is the limit; first type: sudo edgeraft access remove NAME", access.MaxGrants)

// save changes the folder first, so that a former group never gets new rights.
func (s Store) save(grant access.Grant) error {
	if err := grant.Validate(); err != nil {
		return err
	}
	if err := checkLimits(grant.Group); err != nil {
		return err
	}
	before, _ := smallfile.Read(s.File(grant.Name), maxFileBytes) // a new grant has no file
	text, err := encode(grant, before)
	if err != nil {
		return fmt.Errorf("encode the grant: %w", err)
	}
	if err := s.installFolder(grant); err != nil {
		return fmt.Errorf("make the folder %s: %w", s.Folder(grant.Name), err)
	}
	if err := writePublic(s.File(grant.Name), text); err != nil {
		return fmt.Errorf("store the grant: %w", err)
	}
	return nil
}

// Remove deletes a grant, even a broken one, and the folder of its socket. In between it calls revoke, which
// has the agent close the socket. It also finishes a removal that was interrupted.
func (s Store) Remove(name string, revoke func() error) error {
	if err := s.checkName(name); err != nil {
		return err
	}
	if missing(s.File(name)) && missing(s.Folder(name)) {
		return fmt.Errorf("there is no grant %s; see: edgeraft access list", name)
	}
	lock, err := s.lock()
	if err != nil {
		return fmt.Errorf("lock the grants: %w", err)
	}
	defer lock.Close()
	if err := os.RemoveAll(s.File(name)); err != nil {
		return fmt.Errorf("delete the grant: %w", err)
	}
	if err := smallfile.SyncDir(s.Dir); err != nil {
		return fmt.Errorf("sync the deletion: %w", err)
	}
	if err := revoke(); err != nil {
		return err
	}
	if err := s.removeFolder(name); err != nil {
		return fmt.Errorf("delete the folder of the socket: %w", err)
	}
	return nil
}

func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// lock waits until no other command changes a grant. Closing the file frees the lock.
func (s Store) lock() (*os.File, error) {
	if err := makePublicDir(s.Dir); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(s.Dir, ".lock"), os.O_RDONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// makePublicDir makes a missing folder that all users can read, whatever the umask is.
func makePublicDir(dir string) error {
	if !missing(dir) {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	return smallfile.SyncDir(filepath.Dir(dir))
}

// writePublic durably replaces a file that all users can read.
func writePublic(path string, text []byte) error {
	if err := smallfile.Replace(path, text); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Chmod(0o644); err != nil {
		return err
	}
	return f.Sync()
}
