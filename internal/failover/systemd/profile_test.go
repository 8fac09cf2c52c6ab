package systemd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/procfs"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/dpkg"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
)

func commandOf(line string) []execCommand {
	words := strings.Fields(line)
	return []execCommand{{Path: words[0], Args: words}}
}

// debianPAM returns a root folder with Debian's files of PAM.
func debianPAM(t *testing.T, files ...string) string {
	root := t.TempDir()
	texts := map[string]string{
		"etc/pam.d/common-session": "session optional pam_systemd.so\n", "etc/pam.d/login": "@include common-session\n",
		"etc/pam.d/su": "@include common-session\n", "etc/pam.d/runuser-l": "-session optional pam_systemd.so\n",
		"etc/pam.d/cron": "# session optional pam_systemd.so\n@include cron\n", "etc/pam.d/sudo-i": "session include login\n",
	}
	for _, name := range files {
		texts[name] = ""
	}
	for name, text := range texts {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestLoginSessionsEscape(t *testing.T) {
	with := debianPAM(t, "usr/lib/arm-linux-gnueabihf/security/pam_systemd.so")
	without := debianPAM(t)
	script := unitFile(t, "#!/bin/sh\nexec su pi -c worker\n")
	for _, c := range []struct {
		pam, command string
		escapes      bool
	}{
		{"login", "/bin/worker", true}, {"cron", "/bin/worker", false},
		{"", "/usr/bin/su - pi -c worker", true}, {"", script, true},
		{"", "/sbin/runuser -l pi -c worker", true}, {"", "/sbin/runuser -u pi -- ls -l /", false},
		{"", "/usr/bin/sudo -u pi -i worker", true}, {"", "/usr/bin/sudo -u pi worker", false},
		{"", "/opt/su --language=su", false},
	} {
		f := fenceable{pam: c.pam, start: commandOf(c.command)}
		if err := f.escape(with); (err != nil) != c.escapes {
			t.Errorf("%+v: %v", c, err)
		}
		if err := f.escape(without); err != nil {
			t.Errorf("%+v, without pam_systemd: %v", c, err)
		}
	}
}

func TestProcessOutsideOfTheUnitEscapes(t *testing.T) {
	f := fenceable{part: profile.Part{Name: "a.service", Processes: family(os.Getpid())}}
	if len(f.part.Processes) == 0 || f.part.Processes[0].PID != os.Getpid() {
		t.Fatal(f.part.Processes)
	}
	groups := []procfs.Cgroup{{HierarchyID: 1, Controllers: []string{"name=systemd"}, Path: "/host"}, {Path: "/user.slice/session-1.scope"}}
	f.part.Processes[0].Group = systemdGroup(groups, true)
	if f.group = "/system.slice/a.service"; !strings.Contains(f.escape("/").Error(), "runs in /user.slice/session-1.scope") {
		t.Error(f.escape("/"))
	}
	if got := systemdGroup(groups, false); got != "/host" {
		t.Errorf("with cgroup v1: %q", got)
	}
}

func TestLacksOfAUnit(t *testing.T) {
	d := definition{
		user: "no-such-user", group: "0", workDir: "/no/dir", program: "/no/program", commands: commandOf("/no/program"),
		envFiles: []optionalFile{{"/no/env", false}, {"/no/optional", true}, {"/run/no/env", false}},
		conditions: []condition{
			{Type: "AssertPathExists", Parameter: "/no/conf"}, {Type: "ConditionPathExists", Negate: true, Parameter: "/no/stop"},
			{Type: "ConditionPathExists", Parameter: "/run/edgeraft-services/a/open"},
		},
	}
	var got []string
	for _, lack := range d.lacks(t.Context()) {
		got = append(got, lack.Name)
	}
	if !slices.Equal(got, []string{"no-such-user", "/no/env", "/no/dir", "/no/program", "/no/conf"}) {
		t.Error(got)
	}
	if got := (definition{user: "root", workDir: "!/no/dir", program: "/bin/sh"}).lacks(t.Context()); len(got) > 0 {
		t.Error(got)
	}
}

func TestPlacesOfConfiguration(t *testing.T) {
	d := definition{name: "smbd.service", baseDir: "/opt/app", environment: []string{"CONF=/etc/a.toml", "LOG=/home/pi/alive"},
		commands: commandOf("/usr/bin/node index.js --config=/etc/b -d /var/lib/app/state.json --pid /run/x.pid /usr/share/app/x.py")}
	if got := d.named(); !slices.Equal(got, []string{"/etc/a.toml", "/opt/app/index.js", "/etc/b"}) {
		t.Error(got)
	}
	pkg := dpkg.Package{Paths: strings.Fields("/etc/default /etc/default/samba /etc/init.d /etc/init.d/smbd /etc/samba /etc/samba/x /etc/systemd /etc/ufw /var/lib/samba")}
	if got := d.inEtc(pkg); !slices.Equal(got, strings.Fields("/etc/smbd /etc/smbd.conf /etc/smbd.d /etc/default/smbd /etc/default/samba /etc/samba")) {
		t.Error(got)
	}
}

func TestAnInstanceHasOnlyItsOwnFiles(t *testing.T) {
	all := []profile.Setting{{Name: "/etc/x/wg0.conf"}, {Name: "/etc/x/wg1.conf"}, {Name: "/etc/x/17/main/a.conf"}}
	for unit, want := range map[string][]profile.Setting{
		"wg-quick@wg0.service": {{Name: "/etc/x/wg0.conf", Needed: true}}, "postgresql@17-main.service": all[2:], "x@y.service": all, "x.service": all,
	} {
		if got := ofInstance(all, unit); !slices.Equal(got, want) {
			t.Errorf("%s: %v", unit, got)
		}
	}
}

func TestUnitsThatHideTheirContainers(t *testing.T) {
	indirect := commandOf(unitFile(t, "#!/bin/sh\nDC='docker compose'\n$DC up -d\n"))
	for _, f := range []fenceable{{oneshot: true, start: indirect}, {oneshot: true, afterDocker: true, start: commandOf("/usr/bin/make up")}} {
		if f.escape("/") == nil {
			t.Errorf("%+v is accepted", f)
		}
	}
	if err := (fenceable{oneshot: true, start: commandOf("/sbin/ip link set docker0 up")}).escape("/"); err != nil {
		t.Error(err)
	}
	if checkContainers(commandOf(unitFile(t, "#!/bin/sh\ndocker compose \"$@\"\n"))[0]) == nil {
		t.Error("a script that passes its arguments to Compose is accepted")
	}
}

func TestUnitThatStartsAProjectIsFound(t *testing.T) {
	const up = "\nExecStart=/usr/bin/docker compose up -d"
	script := unitFile(t, "#!/bin/sh\ncd /srv/shop; exec docker compose \"$@\"\n")
	for _, c := range []struct {
		name, text, dropIn string
		starts             bool
	}{
		{name: "shop", text: "WorkingDirectory=/srv/shop" + up, starts: true},
		{name: "shop", text: "WorkingDirectory=-/srv/shop\nExecStartPre=-docker compose up -d", starts: true},
		{name: "shop", text: "ExecStart=" + script + " up -d", starts: true},
		{name: "shop", text: up, dropIn: "WorkingDirectory=/srv/shop", starts: true},
		{name: "dc@shop", text: "WorkingDirectory=/srv/%i" + up, starts: true},
		{name: "dc@srv-shop", text: "WorkingDirectory=/%I" + up, starts: true},
		{name: "dc@srv-shop", text: "WorkingDirectory=%f" + up, starts: true},
		{name: "dc@shop2", text: "WorkingDirectory=/srv/%i" + up},
		{name: "blog", text: "# as /srv/shop\nWorkingDirectory=/srv/blog" + up},
		{name: "backup", text: "WorkingDirectory=/srv/shop\nExecStart=/bin/tar c ."},
	} {
		root := failover.Root(t.TempDir())
		name := c.name + ".service"
		wants := root.Path(service.UnitDir + "/multi-user.target.wants")
		dropIns := root.Path(service.UnitDir + "/" + name + ".d")
		err := errors.Join(os.MkdirAll(wants, 0o700), os.MkdirAll(dropIns, 0o700),
			os.Symlink(unitFile(t, "[Service]\n"+c.text), filepath.Join(wants, name)),
			os.WriteFile(dropIns+"/override.conf", []byte("[Service]\n"+c.dropIn), 0o600))
		if got := ComposeStarter(root, "/srv/shop"); err != nil || (got == name) != c.starts {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
