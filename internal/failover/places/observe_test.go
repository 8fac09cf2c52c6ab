package places

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const hostMounts = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n23 22 0:40 / /mnt/nas rw - nfs4 nas:/x rw\n"

// stage makes a device of entries in the forms FILE, FILE=TEXT, FOLDER/ and LINK>TARGET.
func stage(t *testing.T, entries []string) (root string) {
	root = testenv.ShortDir(t)
	for _, entry := range append([]string{"/proc/self/mountinfo=" + hostMounts, "/proc/7/mountinfo=" + hostMounts}, entries...) {
		name, text, _ := strings.Cut(entry, "=")
		name, target, isLink := strings.Cut(name, ">")
		err := os.MkdirAll(filepath.Dir(root+name), 0o755)
		if isLink {
			err = os.Symlink(target, root+name)
		} else if !strings.HasSuffix(name, "/") {
			err = os.WriteFile(root+name, []byte(text+"\n"), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestObserve(t *testing.T) {
	ownProcess := fmt.Sprintf("/proc/7/status=Name: x\nUid: %d", os.Getuid())
	const inContainer = "/proc/7/mountinfo=30 1 0:50 / / rw - overlay overlay rw\n31 30 8:1 /srv/shop /data rw - ext4 /dev/sda1 rw"
	for _, c := range []struct {
		name  string
		trace failover.Trace
		spec  service.Spec
		disk  []string
		want  string
	}{
		{"an open file stands for its database", failover.Trace{Unit: "db.service"}, service.Spec{},
			[]string{"/var/lib/sql/a/wal/1", "/var/log/db/x", "/srv/out", "/proc/7/fd/3>/var/lib/sql/a/wal/1", "/proc/7/fd/4>/var/log/db/x", "/proc/7/fd/1>/srv/out"},
			"take /var/lib/sql"},
		{"a mapped file", failover.Trace{Unit: "db.service"}, service.Spec{},
			[]string{"/srv/a/db", "/srv/b/lib", "/proc/7/maps=1-2 rw-s 0 08:01 5   /srv/a/db\n3-4 rw-p 0 08:01 6   /srv/b/lib"},
			"take /srv/a"},
		{"an excluded file", failover.Trace{Unit: "db.service"}, service.Spec{Exclude: []string{"*.idx"}},
			[]string{"/srv/a/x.idx", "/proc/7/fd/3>/srv/a/x.idx"},
			"unknown"},
		{"another program writes beside it", failover.Trace{Unit: "db.service"}, service.Spec{},
			[]string{"/var/lib/db/a/1", "/var/lib/db/b/1", "/proc/7/cwd>/var/lib/db/a", "/proc/8/fd/3>/var/lib/db/b/1", "/proc/8/comm=other", "/proc/8/mountinfo=" + hostMounts},
			"ask /var/lib/db, take /var/lib/db/a"},
		{"a dynamic user", failover.Trace{Unit: "meter.service", State: []string{"/var/lib/readings"}}, service.Spec{},
			[]string{"/var/lib/private/readings/", "/var/lib/readings>private/readings"},
			"take /var/lib/private/readings"},
		{"the configuration names folders", failover.Trace{Unit: "web.service"}, service.Spec{},
			[]string{"/var/lib/web/body/", "/srv/my site/a", "/srv/old/a", "/srv/url/a", "/mnt/nas/films/a", "/srv/films>/mnt/nas/films",
				"/etc/web/sites/a=path = /srv/my site\n# root /srv/old;\nproxy http://srv/url;\nalias \"/srv/films\";"},
			"stays /etc/web, stays /mnt/nas/films, take /srv/my site"},
		{"a script names a file", failover.Trace{Unit: "meter.service", Words: []string{"python3", "/home/pi/read.py"}}, service.Spec{},
			[]string{"/srv/temp/readings.csv", "/opt/tools/send.sh", "/etc/hostname", `/home/pi/read.py=open("/srv/temp/readings.csv"); open("/etc/hostname"); run("/opt/tools/send.sh")`},
			"take /srv/temp"},
		{"a folder with only scripts", failover.Trace{Unit: "meter.service", Words: []string{"/opt/tools/read.py"}}, service.Spec{},
			[]string{"/opt/tools/read.py", "/opt/tools/other.sh"},
			"stays /opt/tools, unknown"},
		{"only enabled sites count", failover.Trace{Unit: "web.service"}, service.Spec{},
			[]string{"/srv/on/a", "/srv/off/a", "/etc/web/sites-available/a=root /srv/on;", "/etc/web/sites-available/b=root /srv/off;", "/etc/web/sites-enabled/a>../sites-available/a"},
			"stays /etc/web, take /srv/on"},
		{"data beside the sources", failover.Trace{Unit: "paper.service", WorkDir: "/opt/docs/src"}, service.Spec{},
			[]string{"/opt/docs/src/manage.py", "/opt/docs/data/a", "/opt/docs/media/a", "/opt/docs/manual/a"},
			"take /opt/docs/data, take /opt/docs/media, stays /opt/docs/src"},
		{"data within the sources", failover.Trace{Unit: "zigbee.service", WorkDir: "/opt/z", Started: time.Now().Add(time.Hour)}, service.Spec{},
			[]string{"/opt/z/package.json", "/opt/z/index.js", "/opt/z/lib/a.js", "/opt/z/data/a"},
			"stays /opt/z, take /opt/z/data"},
		{"a program that writes beside its sources", failover.Trace{Unit: "app.service", WorkDir: "/opt/z", Started: time.Unix(1, 0)}, service.Spec{},
			[]string{"/opt/z/package.json", "/opt/z/state.json"},
			"take /opt/z"},
		{"a folder in a person's home", failover.Trace{Unit: "nodered.service", User: "pi", WorkDir: "/home/pi"}, service.Spec{},
			[]string{"/etc/passwd=pi:x:1000:1000::/home/pi:/bin/bash", ownProcess, "/home/pi/.node-red/package.json", "/home/pi/letters/a",
				"/home/pi/Documents/a", `/home/pi/.node-red/flows.json={"files":"/home/pi/Documents"}`},
			"take /home/pi/.node-red, ask /home/pi/Documents"},
		{"copies that were put aside", failover.Trace{Unit: "notes.service"}, service.Spec{},
			[]string{"/srv/notes/a", "/srv/notes.old/a", "/srv/notes.2026-01/a", "/etc/notes.conf=/srv/more", "/srv/more/a"},
			"take /srv/more, take /srv/notes"},
		{"a container", failover.Trace{DockerRoot: "/d", Volumes: []failover.Volume{{Source: "/srv/shop"}, {Source: "/d/volumes"}, {Source: "/mnt/nas/a"}, {Source: "/var/log"}}}, service.Spec{},
			[]string{inContainer, "/srv/shop/db", "/proc/7/root/app/db", "/proc/7/root/tmp/x", "/proc/7/fd/3>/data/db", "/proc/7/fd/4>/app/db", "/proc/7/fd/5>/tmp/x"},
			"take /srv/shop, stays /d/volumes, stays /mnt/nas/a, stays /var/log, strands /app/db"},
	} {
		c.trace.Processes = []int{7}
		observer := Observer{Thorough: true, testRoot: stage(t, c.disk)}
		if got := summary(Decide(observer.Observe(t.Context(), []failover.Trace{c.trace}, c.spec), c.spec), ""); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestFilesOfAStoppedContainer(t *testing.T) {
	trace := failover.Trace{Volumes: []failover.Volume{{Target: "/data"}}}
	for _, name := range strings.Fields("/app /app/db /app/more /data/a /etc/app.conf /tmp/x /app.log /srv /settings") {
		trace.Added = append(trace.Added, failover.AddedPath{Path: name, HasContent: func() bool { return name != "/app" && name != "/srv" }})
	}
	observer := Observer{testRoot: stage(t, nil)}
	got := summary(Decide(observer.Observe(t.Context(), []failover.Trace{trace}, service.Spec{}), service.Spec{}), "")
	if want := "stays /data, strands /app/db, strands /settings"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFoldersOfItsUser(t *testing.T) {
	root := stage(t, []string{fmt.Sprintf("/etc/passwd=keeper:x:%d:1::/none:/usr/sbin/nologin", os.Getuid()), "/var/lib/other-name/a"})
	observer := Observer{testRoot: root}
	parts := observer.Observe(t.Context(), []failover.Trace{{Unit: "hub.service", User: "keeper"}}, service.Spec{})
	if !slices.ContainsFunc(parts[0].Places, func(p Place) bool { return p.Path == "/var/lib/other-name" && p.Clues == Owned }) {
		t.Errorf("%+v", parts)
	}
}

func TestContentCountsWhatLasts(t *testing.T) {
	root := stage(t, []string{"/srv/a/film.MKV=123", "/srv/a/x.log", "/srv/a/x.log.1", "/srv/a/.cache/b", "/srv/a/index/b", "/srv/a/moves/b", "/srv/a/db=1"})
	l := look{Observer: new(Observer), disk: openDisk(root), spec: service.Spec{Data: []string{"/srv/a/moves"}, Exclude: []string{"/index"}}}
	if c := l.measure("/srv/a"); c.Files != 2 || c.Bytes != 6 || c.MediaBytes != 4 {
		t.Errorf("%+v", c)
	}
}

func TestWalkHasLimits(t *testing.T) {
	d := openDisk(stage(t, []string{"/mnt/a", "/mnt/b", "/mnt/nas/c", "/mnt/loop>loop"}))
	for limit, want := range map[int]string{2: "[/mnt/a]", 100: "[/mnt/a /mnt/b /mnt/loop]"} {
		var seen []string
		d.walk("/mnt", limit, transient, func(p string, _ fs.FileInfo) { seen = append(seen, p) })
		if fmt.Sprint(seen) != want {
			t.Errorf("with the limit %d: %v", limit, seen)
		}
	}
	if got := d.resolve("/mnt/loop/x"); got != "/mnt/loop/x" {
		t.Error(got)
	}
}

func TestOnlyFilesOpenForWritingCount(t *testing.T) {
	dir, err := filepath.EvalSymlinks(stage(t, []string{"/read", "/written"}))
	if err != nil {
		t.Fatal(err)
	}
	for name, flag := range map[string]int{"/read": os.O_RDONLY, "/written": os.O_WRONLY} {
		f, err := os.OpenFile(dir+name, flag, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
	}
	var got []string
	for _, file := range openDisk("").writtenBy(os.Getpid()) {
		if name, ok := strings.CutPrefix(file.path, dir); ok {
			got = append(got, name)
		}
	}
	if !slices.Equal(got, []string{"/written"}) {
		t.Error(got)
	}
}

func TestFoldersThatItsUserCannotWrite(t *testing.T) {
	const stranger = "/etc/passwd=app:x:54321:54321::/none:/usr/sbin/nologin"
	member := fmt.Sprintf("/etc/group=staff:x:%d:other,app", os.Getgid())
	for _, c := range []struct {
		name, extra string
		modes       map[string]fs.FileMode
		want        string
	}{
		{"only readable", "/none", nil, "stays /srv/other, unknown"},
		{"open to all", "/none", map[string]fs.FileMode{"/srv/other": 0o777}, "take /srv/other"},
		{"one open file", "/none", map[string]fs.FileMode{"/srv/other/a/db": 0o666}, "take /srv/other"},
		{"behind a closed folder", "/none", map[string]fs.FileMode{"/srv/other/a/db": 0o666, "/srv/other/a": 0o700}, "stays /srv/other, unknown"},
		{"below a closed folder", "/none", map[string]fs.FileMode{"/srv/other": 0o777, "/srv": 0o700}, "stays /srv/other, unknown"},
		{"another group", "/none", map[string]fs.FileMode{"/srv/other": 0o775}, "stays /srv/other, unknown"},
		{"its group", member, map[string]fs.FileMode{"/srv/other": 0o775}, "take /srv/other"},
		{"a capability", "/proc/7/status=CapEff: 0002", nil, "take /srv/other"},
	} {
		root := stage(t, []string{stranger, c.extra, "/srv/other/a/db", "/srv/other/link>a"})
		for _, modes := range []map[string]fs.FileMode{{"/srv": 0o755, "/srv/other": 0o755, "/srv/other/a": 0o755}, c.modes} {
			for p, mode := range modes {
				if err := os.Chmod(root+p, mode); err != nil {
					t.Fatal(err)
				}
			}
		}
		observer := Observer{testRoot: root}
		trace := failover.Trace{Unit: "app.service", User: "app", Words: []string{"/srv/other"}, Processes: []int{7}}
		if got := summary(Decide(observer.Observe(t.Context(), []failover.Trace{trace}, service.Spec{}), service.Spec{}), ""); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestEditedScriptIsNoLostData(t *testing.T) {
	for file, want := range map[string]bool{"backup.sh": false, "backup=#!/bin/sh": false, "state": true} {
		root := stage(t, []string{"/opt/tools/run.py", "/opt/tools/" + file})
		name, _, _ := strings.Cut(file, "=")
		if err := os.Chmod(root+"/opt/tools/"+name, 0o755); err != nil {
			t.Fatal(err)
		}
		observer := Observer{testRoot: root}
		parts := observer.Observe(t.Context(), []failover.Trace{{Unit: "app.service", Words: []string{"/opt/tools/run.py"}}}, service.Spec{})
		if got := Decide(parts, service.Spec{})[0].Lost(time.Unix(1, 0)); got != want {
			t.Errorf("%s counts as lost data: %t", file, got)
		}
	}
}

func TestFoldersOfSlapd(t *testing.T) {
	root := stage(t, []string{"/etc/ldap/slapd.d/cn", "/etc/ldap/schema/core", "/var/lib/ldap/db", "/var/lib/ldap.old/db", "/var/lib/ldap.2026/db"})
	l := &look{Observer: new(Observer), disk: openDisk(root)}
	s := search{look: l, names: []string{"slapd"}, users: map[int]bool{os.Getuid(): true}, clues: map[string]Clue{}}
	s.addOwnSettings("/etc/ldap")
	s.addShelves()
	if s.clues["/etc/ldap/slapd.d"] != Owned || s.clues["/var/lib/ldap"] != Owned {
		t.Error(s.clues)
	}
	for _, p := range []string{"/etc/ldap/schema", "/var/lib/ldap.old", "/var/lib/ldap.2026"} {
		if s.clues[p] != 0 {
			t.Errorf("it takes %s", p)
		}
	}
}

func TestLinkOfAUserIsAskedAbout(t *testing.T) {
	testenv.Root(t)
	root := stage(t, []string{"/home/pi/data>/srv/private", "/srv/private/a"})
	trace := failover.Trace{Part: "app", DockerRoot: failover.DockerRoot, Volumes: []failover.Volume{{Source: "/home/pi/data", Target: "/data"}}}
	for _, c := range []struct {
		link, folder int
		want         Verdict
	}{{0, 0, Take}, {4711, 0, Ask}, {4711, 4711, Take}} {
		if err := errors.Join(os.Lchown(root+"/home/pi/data", c.link, 0), os.Chown(root+"/srv/private", c.folder, 0)); err != nil {
			t.Fatal(err)
		}
		parts := (&Observer{testRoot: root}).Observe(t.Context(), []failover.Trace{trace}, service.Spec{})
		if got := Decide(parts, service.Spec{}); len(got) != 1 || got[0].Verdict != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
