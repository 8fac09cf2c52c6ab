package places

import (
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

var verdictNames = map[Verdict]string{Follows: "follows", Take: "take", Ask: "ask", Strands: "strands", Stays: "stays", Unknown: "unknown"}

// summary has a word for each decision, and the path unless that is the given one.
func summary(all []Decision, without string) string {
	var words []string
	for _, d := range all {
		words = append(words, strings.TrimSpace(verdictNames[d.Verdict]+" "+strings.TrimPrefix(d.Label(), without)))
	}
	return strings.Join(words, ", ")
}

func TestDecideOnePlace(t *testing.T) {
	some := Content{Changed: time.Unix(1, 0), Files: 1, Bytes: 100}
	for _, c := range []struct {
		want, text string
		place      Place
	}{
		{"take", "--data /var/lib/mysql", Place{Path: "/var/lib/mysql", Kind: Folder, Clues: Open, Content: some}},
		{"take", "", Place{Path: "/var/lib/new", Clues: State}},
		{"take", "", Place{Path: "/srv/share", Kind: Folder, Clues: Named}},
		{"take", "", Place{Path: "/etc/hub", Kind: Folder, Clues: Owned, Content: some}},
		{"stays, unknown", "configuration", Place{Path: "/etc/redis", Kind: Folder, Clues: Owned | Writable | Packaged, Content: some}},
		{"stays, unknown", "installed software", Place{Path: "/usr/share/nginx/html", Kind: Folder, Clues: Named, Content: some}},
		{"stays, unknown", "code", Place{Path: "/opt/app", Kind: Folder, Clues: Works, Code: true, Content: some}},
		{"stays, unknown", "cache", Place{Path: "/var/cache/bind", Kind: Folder, Clues: Works, Content: some}},
		{"stays, unknown", "only its package", Place{Path: "/var/www", Kind: Folder, Clues: Packaged, Content: some}},
		{"unknown", "cannot tell", Place{Path: "/var/lib/nginx", Kind: Folder, Clues: Packaged | Alike}},
		{"unknown", "", Place{Path: "/var/log/app", Kind: Folder, Clues: Open, Content: some}},
		{"unknown", "", Place{Path: "/home/pi", Kind: Folder, Clues: Writable, Common: true, Content: some}},
		{"strands", "single file", Place{Path: "/home/pi/app.db", Kind: File, Clues: Open, Content: some}},
		{"ask", "postgres also writes", Place{Path: "/var/lib/postgresql", Kind: Folder, Clues: Owned, Rival: "postgres", Content: some}},
		{"follows /srv/moves", "/srv/moves is replicated", Place{Path: "/srv/moves/a", Kind: Folder, Clues: Open}},
		{"strands", "only /opt/half/data", Place{Path: "/opt/half", Kind: Folder, Clues: Works, Content: some}},
		{"stays, unknown", "cannot write", Place{Path: "/srv/other", Kind: Folder, Clues: Named, Foreign: true, Content: some}},
		{"ask", "a person's folder", Place{Path: "/home/pi/Documents", Kind: Folder, Clues: Named, Personal: true, Content: some}},
		{"take", "", Place{Path: "/home/pi/db", Kind: Folder, Clues: Named | Open, Personal: true, Content: some}},

		{"stays", "logs", Place{Path: "/srv/mail/l", Target: "/var/log/mail", Kind: Folder, Clues: Mounted}},
		{"take", "", Place{Path: "/srv/fresh", Clues: Mounted}},
		{"take", "", Place{Path: "/usr/local/shop", Kind: Folder, Clues: Mounted}},
		{"take", "", Place{Path: "/srv/site", Kind: Folder, Clues: Mounted, Content: Content{Bytes: 20 << 20, MediaBytes: 19 << 20}}},
		{"ask", "media library", Place{Path: "/srv/films", Kind: Folder, Clues: Mounted, Content: Content{Bytes: 3 << 30, MediaBytes: 2 << 30}}},
		{"ask", "--data /srv/big", Place{Path: "/srv/big", Kind: Folder, Clues: Mounted, Content: Content{Bytes: largeBytes}}},
		{"ask", "other programs", Place{Path: "/home/pi", Kind: Folder, Clues: Mounted, Common: true}},
		{"stays", "network file system", Place{Path: "/mnt/nas", Clues: Mounted, Mount: mounts.Mount{Type: "nfs4"}}},
		{"stays", "may share", Place{Path: "/mnt/pool", Clues: Mounted, Mount: mounts.Mount{Type: "fuse"}}},
		{"stays", "in memory", Place{Path: "/mnt/ram", Kind: Folder, Clues: Mounted, Mount: mounts.Mount{Type: "tmpfs"}}},
		{"stays", "this device", Place{Path: "/var/lib/docker/volumes", Kind: Folder, Clues: Mounted, Device: true}},
		{"stays", "this device", Place{Path: "/var/log/nginx", Kind: Folder, Clues: Mounted}},
		{"stays", "two devices at once", Place{Path: "/run/docker.sock", Kind: Special, Clues: Mounted, Device: true}},
		{"stays", "the service films", Place{Path: "/srv/downloads", Kind: Folder, Clues: Mounted, Service: "films"}},
		{"stays", "read-only", Place{Path: "/srv/music", Kind: Folder, Clues: Mounted, ReadOnly: true}},
		{"stays", "from elsewhere", Place{Target: "/nas", Clues: Mounted}},
		{"strands", "cp -aT /d/volumes/3f/_data", Place{Path: "/d/volumes/3f/_data", Target: "/data", Kind: Folder, Clues: Mounted, Anonymous: true}},
		{"strands", "in the container", Place{Target: "/app/db", Kind: Layer, Clues: Open}},
		{"strands", "/mnt/a/b", Place{Path: "/mnt/a", Kind: Folder, Clues: Mounted, Inner: "/mnt/a/b"}},
	} {
		part := Part{Name: "app", Container: c.place.Clues&Mounted != 0, Places: []Place{c.place}}
		all := Decide([]Part{part}, service.Spec{Data: []string{"/srv/moves", "/opt/half/data"}})
		if got := summary(all, c.place.Label()); got != c.want || !strings.Contains(all[0].Text(false), c.text) {
			t.Errorf("%s: got %s (%s), want %s (%s)", c.place.Label(), got, all[0].Text(false), c.want, c.text)
		}
	}
}

func TestDecideTakesEachFolderOnce(t *testing.T) {
	mount := func(path string) Place { return Place{Path: path, Kind: Folder, Clues: Mounted} }
	all := Decide([]Part{
		{Container: true, Places: []Place{mount("/srv/a/b"), mount("/srv/c")}},
		{Container: true, Places: []Place{mount("/srv/a"), mount("/srv/c")}},
		{Container: true},
	}, service.Spec{})
	if got := summary(all, ""); got != "follows /srv/a/b, take /srv/c, take /srv/a, follows /srv/c, unknown" {
		t.Error(got)
	}
}

func TestDataIsLostAtAnyAge(t *testing.T) {
	added := time.Unix(1000, 0)
	old := Content{Files: 1, Changed: added.Add(-time.Hour)}
	file := func(target string, content Content) Decision {
		return Decision{Verdict: Strands, Place: Place{Target: target, Clues: Mounted, Kind: File, Content: content}}
	}
	for name, c := range map[string]struct {
		Decision
		want bool
	}{
		"a bind mount":        {Decision{Verdict: Take, Place: Place{Clues: Mounted, Kind: Folder, Content: old}}, true},
		"an anonymous volume": {Decision{Verdict: Strands, Place: Place{Clues: Mounted, Kind: Folder, Content: old}}, true},
		"an empty mount":      {Decision{Verdict: Take, Place: Place{Clues: Mounted, Kind: Folder}}, false},
		"a read-only mount":   {Decision{Verdict: Stays, Place: Place{Clues: Mounted, Kind: Folder, Content: old}}, false},
		"a folder of a unit":  {Decision{Verdict: Take, Place: Place{Clues: Owned, Kind: Folder, Content: old}}, true},
		"a cache":             {Decision{Verdict: Take, Place: Place{Target: "/app/cache", Clues: Mounted, Kind: Folder, Content: old}}, false},
		"a database file":     {file("/etc/pihole/gravity.db", old), true},
		"certificates":        {file("/etc/traefik/acme.json", old), true},
		"settings":            {file("/mosquitto/config/mosquitto.conf", old), false},
		"settings in /etc":    {file("/etc/caddy/Caddyfile", old), false},
		"rewritten settings":  {file("/app/configuration.yaml", Content{Files: 1, Changed: added.Add(time.Second)}), true},
	} {
		if got := c.Lost(added); got != c.want {
			t.Errorf("%s counts as lost data: %t", name, got)
		}
	}
}
