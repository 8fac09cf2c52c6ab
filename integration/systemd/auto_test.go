package systemd

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// mediaFile mounts a shared folder, a library, folders of the device, and two folders with data.
// Once /config/late exists, it also writes into the container.
const mediaFile = `services:
  app:
    image: lab/busybox
    command: [sh, -c, 'until [ -e /config/late ]; do sleep 1; done; mkdir -p /app; exec 5>>/app/db; while sleep 1; do echo row >&5; done']
    stop_signal: SIGKILL
    volumes: [data:/data, /usr/local/shop:/config, ./scans$$:/scans, ./mail:/var/log/mail, /mnt/nas/movies:/movies, /srv/music:/music,
      /var/lib/docker/volumes:/v, /var/log:/logs, /var/run/docker.sock:/var/run/docker.sock]
volumes:
  data:
`

// hubUnit writes to a log, a cache and a temporary file all the time, and to /srv/late once that exists.
const hubUnit = `[Service]
User=hub
ExecStart=/bin/sh /usr/local/bin/hub
`

const hubScript = `exec 4>>/var/log/hub/out 5>>/var/cache/hub/index 6>>/tmp/hub
while sleep 1; do
	echo a >&4; echo a >&5; echo a >&6
	[ ! -d /srv/late ] || { exec 7>>/srv/late/db; echo a >&7; }
done
`

const hubFolders = `set -e; useradd -r hub
for dir in /var/lib/hub /etc/hub /var/log/hub /var/cache/hub; do install -d -o hub $dir; done
echo a >/var/lib/hub/state; echo a >/etc/hub/hub.toml; systemctl daemon-reload`

const addPostgres = "edgeraft service add postgresql --accept /var/lib/postgresql"

// mountOnEach reboots each machine with a folder of the test at the same path.
func (s *Site) mountOnEach(path string, folder func() string) {
	var off sync.WaitGroup
	for _, m := range s.Machines {
		m.Command.Args = append(m.Command.Args, "--bind="+folder()+":"+path)
		off.Go(m.powerOff)
	}
	off.Wait()
	s.PowerOn(s.Machines...)
}

func TestAutoData(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	nas := filepath.Join(t.TempDir(), "nas")
	lab.Share(t, nas)
	s := NewSite(t, Newest)
	s.mountOnEach("/mnt/nas", func() string { return nas })
	first, standby := s.Machines[0], s.Machines[1]
	for _, m := range s.Machines {
		m.Write("/srv/media/compose.yaml", mediaFile)
		m.Write("/etc/systemd/system/hub.service", hubUnit)
		m.Write("/usr/local/bin/hub", hubScript)
		m.Write("/etc/systemd/system/idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	}
	s.OnAll(hubFolders)
	first.Soon("edgeraft status", "Everything is fine.")

	s.step("units", func() {
		first.Says("systemctl start hub idle mariadb nginx")
		out := first.Says("edgeraft service add hub --unit hub --unit idle --data auto",
			"has chosen /var/lib/hub", "has chosen /etc/hub", "idle.service: edgeraft cannot tell")
		if strings.Count(out, "has chosen") != 2 {
			t.Errorf("it chooses too much:\n%s", out)
		}
		first.Says("mkdir -p /srv/deep/er && edgeraft service add hub --data /srv/deep/er")
		first.Says("install -d -o hub /srv/late")
		standby.refuses("edgeraft service add hub", "there is no folder /srv/deep,")
		first.refuses("edgeraft service add mariadb", "/var/lib/mysql stays behind")
		first.Says("edgeraft service add mariadb --accept /var/lib/mysql")
		first.Says("edgeraft service remove mariadb && systemctl stop mariadb")
		first.refuses("rm /var/www/html/* && edgeraft service add nginx --data auto", "has found no file in /var/www/html")
		first.Says("echo a >/var/www/html/a && edgeraft service add nginx --data auto", "nginx --data=/var/www/html --freeze\n")
	})
	s.step("a folder behind root's link", func() {
		first.Says("mv /var/lib/mosquitto /opt/queue && ln -s /opt/queue /var/lib/mosquitto && echo kept >/opt/queue/note && systemctl start mosquitto")
		for _, data := range []string{"auto", "/var/lib/mosquitto", "/opt/queue"} {
			first.Says("edgeraft service add mosquitto --data= --data "+data, "--data=/opt/queue")
			standby.Says("edgeraft service add mosquitto; true")
			first.Soon("edgeraft service status mosquitto; true", "/var/lib/mosquitto does not lead to the copy in /opt/queue")
		}
		standby.Says("mount --bind /opt/queue /var/lib/mosquitto")
		s.Holder("mosquitto", first, standby)
		first.Says("edgeraft service move mosquitto " + standby.Name())
		standby.Says("cat /var/lib/mosquitto/note", "kept")
		standby.Says("edgeraft service add mosquitto --data /var/lib/mosquitto", "mosquitto --data=/opt/queue --freeze\n", "/var/lib/mosquitto is replicated")
	})
	s.step("a link that is made later", func() {
		standby.Says("ln -s /opt/queue /var/lib/later && edgeraft service restart mosquitto")
		first.Soon("edgeraft status; true", "/var/lib/later leads to its data")
		standby.Says("edgeraft service add mosquitto")
		first.Soon("edgeraft service status mosquitto; true", "/var/lib/later does not lead to the copy")
		first.Soon("! edgeraft status | grep 'leads to its data'", "")
		first.Says("ln -sT /opt/queue /var/lib/later")
		s.Holder("mosquitto", first, standby)
	})
	s.step("another folder does not overwrite the accepted one", func() {
		standby.Says("mkdir /srv/other && head -c 50000 /dev/urandom >/srv/other/new && edgeraft service add mosquitto --data= --accept /opt/queue --accept /var/lib/mosquitto")
		standby.Says("edgeraft service add mosquitto --data /srv/other")
		first.Soon("edgeraft status --json; true", "other folders than this device has accepted")
		first.Says("test ! -e /opt/queue/new && cat /opt/queue/note", "kept")
	})
	s.step("leaving with PostgreSQL", func() {
		standby.Says("systemctl enable postgresql && " + addPostgres + " && edgeraft service remove postgresql && systemctl is-enabled postgresql")
		standby.Says("systemctl disable postgresql && "+addPostgres+" && edgeraft service remove postgresql --keep-running", "is enabled now")
	})
	s.step("mounts", func() {
		first.Says("mkdir /mnt/nas/movies /srv/music && truncate -s 101M /srv/music/a.flac && cd /srv/media && docker compose up -d")
		const add = "edgeraft service add media --compose /srv/media "
		first.refuses(add+"--data /var/lib/docker/volumes", "belongs to Docker")
		first.refuses(add+"--data /var/log", "belongs to the system")
		first.refuses("edgeraft lock --data /var/lib/edgeraft x -- true", "belongs to this device")
		first.refuses(add+"--data auto", "/srv/music stays behind, because it is a media library")
		first.Says(add+"--data auto --accept /srv/music",
			" --data=/var/lib/docker/volumes/media_data/_data --data=/usr/local/shop ", "has chosen /srv/media/scans$,", "/srv/media/mail stays behind",
			"/mnt/nas/movies stays behind, because other devices may share",
			"/srv/music stays behind, because it is a media library",
			"/var/lib/docker/volumes stays behind", "/var/log stays behind", "Docker's socket")
		first.Says("echo yes | script --quiet --return --command '"+add+"--data auto --accept=' /dev/null", "Shall each standby keep a copy?", "has chosen /srv/music")
		first.Says("touch /usr/local/shop/late")
	})
	s.step("a folder that both devices mount", func() {
		first.Says("edgeraft service add nginx --data /mnt/nas/movies", "runs here")
		standby.refuses("edgeraft service add nginx", "/mnt/nas/movies is the same folder that the holder writes")
		first.Says("edgeraft service stop nginx")
		standby.refuses("edgeraft service add nginx", "/mnt/nas/movies is the same folder")
	})
	s.step("data that is written elsewhere", func() {
		standby.Soon("edgeraft status; true", "data in /srv/late stays behind")
		standby.Soon("edgeraft service status media; true", "data in /app/db stays behind")
		first.Says("edgeraft service add hub --accept /srv/late")
		standby.Soon("! edgeraft service status hub | grep 'stays behind'", "")
	})
}
