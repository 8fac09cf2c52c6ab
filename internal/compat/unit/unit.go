package unit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// configDir is the folder for unit files and drop-ins of the administrator.
	configDir = "/etc/systemd/system"
	// dropInName sorts after the names of other drop-ins, so that its settings override theirs.
	dropInName = "zz-edgeraft-lock.conf"
	// flagLine is the start of a line of a drop-in that has one flag of `edgeraft service add`.
	flagLine = "# Option: "
	// enabledHere is the line of a drop-in that Enable adds.
	enabledHere = "# Without the lock, the service did not start when this device booted.\n"
)

// Unit is a service of systemd.
type Unit struct {
	Name string // without ".service"
	// Active is true if the service runs or waits for its lock.
	Active bool
	// Disabled is true if the service does not start at boot.
	Disabled bool

	settings settings // without those of the drop-in of this package
	triggers string   // units that start the service, such as a socket
	before   []byte   // content of the drop-in before Add, or nil
}

// Find asks systemd for a service. For a service that was uninstalled it returns an error and a
// Unit. The caller may only call Remove on such a Unit.
func Find(name string) (*Unit, error) {
	name = strings.TrimSuffix(name, ".service")
	if strings.HasSuffix(name, "@") {
		return nil, fmt.Errorf("%s is a template: name one of its instances, like %s1", name, name)
	}
	shown, err := Properties(context.Background(), name+".service",
		"Id", "LoadState", "ActiveState", "UnitFileState", "FragmentPath", "DropInPaths", "TriggeredBy")
	if err != nil {
		return nil, err
	}
	u := &Unit{
		Name:   strings.TrimSuffix(shown["Id"], ".service"), // name may be an alias
		Active: shown["ActiveState"] != "inactive" && shown["ActiveState"] != "failed", Disabled: shown["UnitFileState"] == "disabled",
		triggers: shown["TriggeredBy"],
	}
	if shown["LoadState"] != "loaded" {
		return u, fmt.Errorf("there is no service %s on this device; see: systemctl list-unit-files --type=service", name)
	}
	paths := append([]string{shown["FragmentPath"]}, strings.Fields(shown["DropInPaths"])...)
	u.settings, err = readSettings(slices.DeleteFunc(paths, func(path string) bool { return path == "" || path == u.dropIn() }))
	return u, err
}

// dropIn returns the path of the drop-in.
func (u *Unit) dropIn() string { return filepath.Join(configDir, u.Name+".service.d", dropInName) }

// Locked reports whether the service is under a lock.
func (u *Unit) Locked() bool {
	_, err := os.Stat(u.dropIn())
	return err == nil
}

// Locked returns the names of all services under locks.
func Locked() []string {
	paths, _ := filepath.Glob(filepath.Join(configDir, "*.service.d", dropInName)) // the pattern is valid
	for i, path := range paths {
		paths[i] = strings.TrimSuffix(filepath.Base(filepath.Dir(path)), ".service.d")
	}
	return paths
}

// Flags returns the flags with which the service was put under its lock.
func Flags(name string) (flags []string) {
	text, _ := os.ReadFile((&Unit{Name: name}).dropIn()) // without the file there are no flags
	for line := range strings.Lines(string(text)) {
		if quoted, ok := strings.CutPrefix(strings.TrimSpace(line), flagLine); ok {
			if flag, err := strconv.Unquote(quoted); err == nil {
				flags = append(flags, flag)
			}
		}
	}
	return flags
}

// Add writes the drop-in and restarts the service if it was active. A service that already was under
// a lock keeps it meanwhile. If the service does not start, Add restores the previous state. It
// returns the path of the drop-in.
func (u *Unit) Add(text string) (path string, err error) {
	path = u.dropIn()
	u.before, err = os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read the drop-in: %w", err)
	}
	if bytes.Contains(u.before, []byte(enabledHere)) {
		text += enabledHere
	}
	if u.Active && u.before == nil {
		// Before the drop-in exists, because the program must end in its own way and time.
		if _, err := systemctl("stop", u.Name+".service"); err != nil {
			return "", err
		}
	}
	if err := u.write([]byte(text)); err != nil {
		return "", u.Restore(err)
	}
	if u.Active {
		_, err = systemctl("restart", u.Name+".service")
		if err != nil {
			// The last line in the log of the service has the reason.
			log, _ := exec.Command("journalctl", "--lines=1", "--output=cat", "_SYSTEMD_UNIT="+u.Name+".service").Output()
			return "", u.Restore(fmt.Errorf("%w\n%s", err, bytes.TrimSpace(log)))
		}
	}
	return path, nil
}

// Start starts a service that is under a lock.
func (u *Unit) Start() error {
	_, err := systemctl("start", u.Name+".service")
	return err
}

// Enable makes a service that is under a lock start at boot. Remove undoes this.
func (u *Unit) Enable() error {
	text, err := os.ReadFile(u.dropIn())
	if err == nil {
		err = u.write(append(text, enabledHere...))
	}
	if err == nil {
		_, err = systemctl("enable", u.Name+".service")
	}
	return err
}

// write writes the drop-in and reloads systemd. The file is durable before that. With an empty file
// after a power cut, the service would run without its lock.
func (u *Unit) write(text []byte) error {
	dir := filepath.Dir(u.dropIn())
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("write the drop-in: %w", err)
	}
	err := smallfile.Replace(u.dropIn(), text)
	if err == nil {
		err = errors.Join(os.Chmod(u.dropIn(), 0o644), smallfile.SyncDir(configDir))
	}
	if err == nil {
		_, err = systemctl("daemon-reload")
	}
	if err != nil {
		return fmt.Errorf("write the drop-in: %w", err)
	}
	return nil
}

// Restore undoes Add. It returns an error with the reason.
func (u *Unit) Restore(why error) (err error) {
	if u.before == nil {
		_, err = u.Remove()
	} else {
		err = u.write(u.before) // without a drop-in the service could run on two devices
	}
	if err == nil && u.Active {
		_, err = systemctl("restart", u.Name+".service")
	}
	return errors.Join(fmt.Errorf("%s does not work under this lock, and was restored: %w", u.Name, why), err)
}

// Remove stops the service and removes the drop-in. It does not start the service again, because
// the service may run on another device.
func (u *Unit) Remove() (path string, err error) {
	path = u.dropIn()
	if _, err := systemctl("stop", u.Name+".service"); err != nil && u.Active { // systemd cannot stop an uninstalled service
		return "", err
	}
	if text, err := os.ReadFile(path); err == nil && bytes.Contains(text, []byte(enabledHere)) {
		// An uninstalled service has no settings. systemd cannot disable it.
		if _, err := systemctl("disable", u.Name+".service"); err != nil && u.settings != nil {
			return "", err // otherwise the service would start on several devices
		}
		u.Disabled = true
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("remove the drop-in: %w", err)
	}
	_ = os.Remove(filepath.Dir(path)) // fails if the folder has other drop-ins
	_, err = systemctl("daemon-reload")
	return path, err
}

func systemctl(args ...string) (string, error) {
	return output(exec.Command("systemctl", args...))
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", cmd.Args[1], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}

// Status returns the state of a service under a lock, in one line.
func Status(name string) (string, error) {
	shown, err := Properties(context.Background(), name+".service", "ActiveState", "StatusText")
	if shown["ActiveState"] != "active" { // the text may be from an earlier run
		return shown["ActiveState"], err
	}
	return shown["StatusText"], err
}

// Properties asks systemd for properties of a unit.
func Properties(ctx context.Context, unit string, names ...string) (map[string]string, error) {
	out, err := output(exec.CommandContext(ctx, "systemctl", "show", "--property="+strings.Join(names, ","), "--", unit))
	shown := map[string]string{}
	for line := range strings.Lines(out) {
		property, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		shown[property] = value
	}
	return shown, err
}
