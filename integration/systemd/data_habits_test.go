package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// albumFile is a project that shows which page its container has started on.
const albumFile = `services:
  album:
    image: lab/busybox
    command: [sh, -c, 'cp /data/page /data/shown; exec sleep 100000']
    stop_signal: SIGKILL
    network_mode: none
    volumes: [/srv/card/album:/data]
`

// siteFile is a project whose empty volume gets a file from the image, and one from the program.
const siteFile = `services:
  site:
    image: lab/busybox
    command: [sh, -c, 'touch /www/started; exec sleep 100000']
    stop_signal: SIGKILL
    network_mode: none
    volumes: [www:/www]
volumes:
  www:
`

// exported returns the command that prints a file as the holder sends it.
func exported(name, file string) string {
	return fmt.Sprintf("rm -f /tmp/x.tar; edgeraft data export %s /tmp/x.tar && tar -xOf /tmp/x.tar srv/card/%[1]s/%s", name, file)
}

// awaitTroubles waits until the findings that need a person have exactly these codes.
func (s *Site) awaitTroubles(codes ...string) (troubles []api.Finding) {
	s.T.Helper()
	lab.Eventually(s.T, fmt.Sprint("the troubles are ", codes), SiteTime, func() error {
		status, err := s.Machines[0].Status()
		if err != nil {
			return Paced(err)
		}
		troubles = slices.DeleteFunc(status.Findings, func(x api.Finding) bool { return !x.NeedsPerson() })
		if !slices.EqualFunc(troubles, codes, func(x api.Finding, code string) bool { return x.Code == code }) {
			return Paced(fmt.Errorf("%+v", troubles))
		}
		return nil
	})
	return troubles
}

func TestOwnerChangesData(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	s.mountOnEach("/srv/card", func() string { return lab.NewCard(t, t.TempDir(), 176).Dir })
	one := s.Machines[0]
	two := s.Machines[1]
	three := s.Machines[2]
	s.step("add", func() {
		for _, m := range s.Machines {
			m.Write("/etc/systemd/system/notes.service", "[Service]\nExecStart=/bin/sleep infinity\n")
			m.Write("/srv/album/compose.yaml", albumFile)
		}
		s.OnAll("mkdir /srv/card/notes /srv/card/album && systemctl daemon-reload")
		one.Says("cd /srv/card; echo old >notes/config; echo 1 >notes/list; echo first >album/page; echo x >album/photo; mkdir /root/backup; echo backup >/root/backup/page")
		one.Says("edgeraft service add notes --data /srv/card/notes", "runs here")
		one.Says("edgeraft service add album --compose /srv/album/compose.yaml --data /srv/card/album", "runs here")
		s.On(s.Machines[1:], "edgeraft service add --all")
		s.Holder("notes", one, two, three)
		s.Holder("album", one, two, three)
	})
	s.step("stop, edit, start", func() {
		one.Says("edgeraft service stop notes && echo new >/srv/card/notes/config && edgeraft service start notes")
		one.Says("systemctl is-active notes && cat /srv/card/notes/config", "new")
		s.Holder("notes", one, two, three)
		one.Says("cd /srv/card && systemctl stop notes && mv notes notes.bak && cp -a notes.bak notes && echo newer >notes/config && systemctl start notes")
		two.Soon(exported("notes", "config"), "newer")
		one.Says("systemctl is-active notes")
	})
	s.step("stop, remove all files, start", func() {
		one.Says("cd /srv/card && systemctl stop notes && rm notes/* && systemctl start notes")
		two.Soon("edgeraft data export notes - >/tmp/empty.tar && ! tar -tf /tmp/empty.tar | grep notes/config", "")
		one.Says("cd /srv/card && systemctl is-active notes && test ! -e notes/config && cp -a notes.bak/* notes")
	})
	s.step("a backup is put back", func() {
		one.Says("cd /srv/album && docker compose stop && mv ../card/album ../card/album.bak && cp -a /root/backup ../card/album && docker compose start")
		one.Soon("cat /srv/card/album/shown", "backup")
		two.Soon(exported("album", "shown"), "backup")
		one.Says("cd /srv/album && docker compose down && mv ../card/album ../card/album.2")
	})
	s.step("an edit on a former holder", func() {
		one.Says("edgeraft service move notes device-2")
		s.Holder("notes", two, one, three)
		one.Says("echo mine >/srv/card/notes/config")
		edited := s.awaitTroubles("data_edited")[0]
		if !strings.Contains(edited.Detail, "/srv/card/notes/config") {
			t.Fatalf("%+v", edited)
		}
		two.Says("echo 2 >>/srv/card/notes/list")
		_, offer, _ := strings.Cut(edited.Detail, "`sudo ")
		command, _, _ := strings.Cut(offer, "`")
		two.Says("edgeraft service move notes device-3")
		s.Holder("notes", three, one, two)
		t.Log(one.Says(command + " --yes"))
		one.Says("cd /srv/card/notes && systemctl is-active notes && cat config list", "mine\n1\n2")
		s.awaitTroubles()
	})
	s.step("the folder was missing meanwhile", func() {
		one.Says("cd /srv/album && echo later >/root/backup/page && cp -a /root/backup ../card/album && docker compose up -d")
		one.Soon("cat /srv/card/album/shown", "later")
		s.Holder("album", one, two, three)
		s.Holder("notes", one, two, three)
		s.awaitTroubles()
	})
	s.step("an empty start on purpose", func() {
		one.Says("cd /srv/album && docker compose down && rm -rf ../card/album && edgeraft data use album device-1 --force --yes", "even on an empty folder")
		one.Says("cd /srv/album && docker compose create && docker start album-album-1 && echo later >../card/album/page && echo fresh >../card/album/dump")
		two.Soon(exported("album", "dump"), "fresh")
		s.Holder("album", one, two, three)
		s.awaitTroubles()
	})
	s.step("full cards", func() {
		s.On(s.Machines[:2], "cat /dev/zero >/srv/card/junk || true")
		s.Holder("notes", three)
		s.Holder("album", three)
		three.Says("cat /srv/card/album/page", "later")
		t.Log(s.awaitTroubles("data_stuck", "data_stuck"))
		s.On(s.Machines[:2], "rm /srv/card/junk")
		s.awaitTroubles()
	})
	s.step("a full card below a unit without a stop timeout", func() {
		for _, m := range s.Machines {
			m.Write("/etc/systemd/system/deaf.service", "[Service]\n"+partsUnits["deaf"])
		}
		one.Says("mkdir /srv/card/deaf && echo 1 >/srv/card/deaf/1 && edgeraft service add deaf --data /srv/card/deaf")
		two.Says("edgeraft service add deaf")
		s.Holder("deaf", one, two).Says("cat /dev/zero >/srv/card/junk || true")
		one.Soon("journalctl --unit edgeraft-service@deaf", "the service stays here")
		one.Says("rm /srv/card/junk")
		s.Holder("deaf", one, two)
		s.awaitTroubles()
	})
	s.step("down -v and up without a pause", func() {
		const volume = "/var/lib/docker/volumes/site_www/_data"
		for _, m := range s.Machines {
			m.Write("/srv/site/compose.yaml", siteFile)
		}
		one.Says("cd /srv/site && docker compose up -d && echo mine >" + volume + "/index.html")
		one.Says("edgeraft service add site --compose /srv/site/compose.yaml --data "+volume, "runs here")
		s.On(s.Machines[1:], "edgeraft service add site")
		s.Holder("site", one, two, three)
		one.Says("cd /srv/site && docker compose down -v && docker compose up -d")
		two.Soon("edgeraft data export site - | tar -xO "+volume[1:]+"/index.html >/tmp/page && ! grep mine /tmp/page", "")
		s.Holder("site", one, two, three)
		one.Says("cd /srv/site && docker compose exec -T site test -e /www/started && ! grep mine " + volume + "/index.html")
		s.awaitTroubles()
	})
}
