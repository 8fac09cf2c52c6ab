package unit

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/lock"
)

// Lock has the options of a drop-in.
type Lock struct {
	Program string        // path of edgeraft
	Socket  string        // socket of the agent
	Group   string        // group that may use the socket
	TTL     time.Duration // 0: the agent's default
	Flags   []string      // flags for `edgeraft lock`, each like "--ip=192.168.1.5/24"
	// Address is true if a floating address moves with the lock.
	Address bool
}

// refusals has the settings of services that cannot run under a lock.
var refusals = []struct {
	setting, value string // value "" means any value
	address        bool   // the setting only matters with a floating address
	why            string
}{
	{"Service.Type", "oneshot", false, "it runs and ends; for a job on one device type: edgeraft once --help"},
	{"Service.Type", "dbus", false, "other programs start it through D-Bus"},
	{"Service.BusName", "", false, "other programs start it through D-Bus"},
	{"Service.RootDirectory", "", false, "it does not see the socket of the agent"},
	{"Service.RootImage", "", false, "it does not see the socket of the agent"},
	{"Service.PrivateNetwork", "yes", true, "its network is not that of the device, so no address can move with it"},
	{"Service.PrivateUsers", "yes", true, "it may not change addresses"},
}

// refusal returns the reason why the service cannot run under a lock, or nil.
func (u *Unit) refusal(l Lock) error {
	if u.Name == "edgeraft" {
		return errors.New("it is the agent, which holds the locks")
	}
	if u.triggers != "" {
		return fmt.Errorf("%s starts it when needed, so it cannot wait for a lock", u.triggers)
	}
	if u.sets("ExecStartPost") && strings.HasPrefix(u.settings.last("Service.Type"), "notify") {
		return errors.New("its ExecStartPost= waits for the program to be ready, which edgeraft does not hear")
	}
	for _, r := range refusals {
		if r.address && !l.Address {
			continue
		}
		value := u.settings.last(r.setting)
		if value != "" && (r.value == "" || r.value == value || r.value == "yes" && u.settings.isOn(r.setting)) {
			return fmt.Errorf("%s (%s=%s)", r.why, strings.TrimPrefix(r.setting, "Service."), value)
		}
	}
	return nil
}

// commands returns the commands of a setting such as ExecStartPre.
func (u *Unit) commands(setting string) ([]command, error) {
	var all []command
	for _, value := range u.settings["Service."+setting] {
		for _, c := range splitCommands(value) {
			if len(c.words) == 0 || strings.ContainsAny(c.prefix, "@|") {
				return nil, fmt.Errorf("edgeraft cannot run this command: %s=%s", setting, value)
			}
			all = append(all, c)
		}
	}
	return all, nil
}

// inner returns the words of a command for use in the middle of another command line. later is true
// for a command that runs after the start of the main process. systemd must not expand $MAINPID
// there, because it does not know that process.
func (c command) inner(later bool) []string {
	words := slices.Clone(c.words)
	for i, word := range words {
		switch {
		case i == 0 || strings.Contains(c.prefix, ":"): // systemd did not expand variables here
			words[i] = strings.ReplaceAll(word, "$", "$$")
		case later:
			words[i] = strings.NewReplacer("$MAINPID", "$$MAINPID", "${MAINPID}", "$${MAINPID}").Replace(word)
		}
	}
	return words
}

// privileged reports whether a command has more rights than the service.
func (u *Unit) privileged(c command) bool {
	return u.hasUser() && (strings.ContainsAny(c.prefix, "+!") || u.settings.isOn("Service.PermissionsStartOnly"))
}

// hasUser reports whether the service does not run as root.
func (u *Unit) hasUser() bool {
	user := u.settings.last("Service.User")
	return user != "" && user != "root" && user != "0" || u.settings.isOn("Service.DynamicUser")
}

// program returns the words of the command under the lock, and lines for the commands that systemd
// still runs itself. If the unit has other commands besides the main one, or special rules for its
// end, a process of this package runs all of them (Exec).
func (u *Unit) program(edgeraft string) (words, lines []string, err error) {
	main, err := u.commands("ExecStart")
	if err == nil && len(main) != 1 {
		err = fmt.Errorf("it has %d commands in ExecStart=, not one", len(main))
	}
	if err == nil {
		err = checkContainer(main[0])
	}
	if err != nil {
		return nil, nil, err
	}
	if isDetached(main[0]) {
		words = append(words, "[Type]", "forking")
	}
	for _, setting := range []string{"Type=forking", "PIDFile", "KillMode", "KillSignal"} {
		name, only, _ := strings.Cut(setting, "=")
		value := u.settings.last("Service." + name)
		if value != "" && (only == "" || only == value) && value != "control-group" && value != "SIGTERM" {
			words = append(words, "["+name+"]", value)
		}
	}
	for _, name := range []string{"ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop", "ExecStopPost"} {
		commands, err := u.commands(name)
		switch {
		case err != nil:
			return nil, nil, err
		case name == "ExecStart" && len(words) == 0 && !u.sets("ExecStartPost", "ExecStop", "ExecStopPost"):
			return main[0].inner(false), lines, nil
		case len(commands) > 0 && name != "ExecStart":
			lines = append(lines, name+"=")
		}
		for _, c := range commands {
			switch {
			case name == "ExecStart" || !u.privileged(c):
				words = append(words, "["+name+"]", `"`+c.without(":+!")+`"`)
				words = append(words, c.inner(name != "ExecStartPre" && name != "ExecStart")...)
			case name == "ExecStartPre" || name == "ExecStopPost":
				lines = append(lines, name+"="+c.String())
			default:
				return nil, nil, fmt.Errorf("its %s= has more rights than the service", name)
			}
		}
	}
	return append([]string{quote(edgeraft), execName}, words...), lines, nil
}

// sets reports whether the unit has one of these settings.
func (u *Unit) sets(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return u.settings.last("Service."+name) != "" })
}

// allowAddress adds lines that allow `edgeraft lock` to change addresses. It returns the start of a
// command line that removes these rights from the program.
func (u *Unit) allowAddress(line func(format string, args ...any)) (words []string) {
	if u.sets("RestrictAddressFamilies") {
		line("RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_PACKET")
	}
	if u.sets("CapabilityBoundingSet") {
		line("CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW")
	}
	if !u.hasUser() {
		return nil
	}
	line("AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW")
	own := strings.Join(u.settings["Service.AmbientCapabilities"], " ")
	var drop []string
	for _, name := range []string{"net_admin", "net_raw"} {
		if !strings.Contains(own, "CAP_"+strings.ToUpper(name)) {
			drop = append(drop, "-"+name)
		}
	}
	if len(drop) == 0 {
		return nil
	}
	return []string{"/usr/bin/setpriv", "--ambient-caps=" + strings.Join(drop, ","), "--"}
}

// DropIn returns the text of a drop-in that runs the service under a lock.
func (u *Unit) DropIn(l Lock) (string, error) {
	program, lines, err := u.program(l.Program)
	if refusal := u.refusal(l); refusal != nil {
		err = refusal
	}
	if err != nil {
		return "", fmt.Errorf("%s cannot be under a lock: %w", u.Name, err)
	}
	main := splitCommands(u.settings.last("Service.ExecStart"))[0]
	words := []string{quote(l.Program), "lock", "--restart", "--socket=" + quote(l.Socket)}
	for _, flag := range l.Flags {
		words = append(words, quote(flag))
	}
	words = append(words, quote(u.Name), "--")
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("# Runs %s on one device at a time. To undo it type: sudo edgeraft service remove %s", u.Name, u.Name)
	for _, flag := range l.Flags {
		line("%s%q", flagLine, flag)
	}
	line("[Unit]\nAfter=edgeraft.service\nStartLimitIntervalSec=0\n\n[Service]")
	if u.hasUser() {
		line("SupplementaryGroups=%s", l.Group)
	}
	if !u.sets("SyslogIdentifier") { // the journal names the program, as before
		line("SyslogIdentifier=%s", path.Base(strings.Trim(main.words[0], `"'`)))
	}
	if u.sets("RestrictAddressFamilies") {
		line("RestrictAddressFamilies=AF_UNIX")
	}
	if l.Address {
		words = append(words, u.allowAddress(line)...)
	}
	for _, text := range lines {
		line("%s", text)
	}
	if u.sets("PIDFile") {
		line("PIDFile=")
	}
	line("ExecStart=\nExecStart=%s%s", main.without(":-"), strings.Join(append(words, program...), " "))
	ttl := l.TTL
	if ttl == 0 {
		ttl = time.Duration(lock.DefaultTTL) * time.Millisecond
	}
	share := (ttl / lock.WatchdogShare).Milliseconds()
	line("# The watchdog ends the service if edgeraft lock hangs, which sets the exact time while it holds the lock.")
	line("Type=notify\nNotifyAccess=main\nWatchdogSec=10min\nWatchdogSignal=SIGKILL\nTimeoutStopSec=%dms", share)
	line("KillMode=mixed\nKillSignal=SIGTERM\nSendSIGKILL=yes\nRestart=always\nRestartSec=1s\nSuccessExitStatus=75 76 143")
	line("RestartPreventExitStatus=\nRemainAfterExit=no")
	return b.String(), nil
}
