package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// nodeRED is where scripts/test-deps.sh installs Node-RED and a palette node.
const nodeRED = "/opt/edgeraft-tests/node-red"

const nodeREDUnit = `[Service]
User=pi
ExecStart=/usr/bin/node /var/lib/docker/node-red/node_modules/node-red/red.js --userDir /home/pi/.node-red
`

// diceFlow answers only if the palette node "random" is installed.
const diceFlow = `[{"id":"t","type":"tab"},
{"id":"a","z":"t","x":1,"y":1,"type":"http in","url":"/dice","method":"get","wires":[["b"]]},
{"id":"b","z":"t","x":1,"y":1,"type":"random","low":"6","high":"6","inte":"true","property":"payload","wires":[["c"]]},
{"id":"c","z":"t","x":1,"y":1,"type":"http response","wires":[]}]`

// recorderFile keeps a database open and commits the time each second, with the sqlite3 of the device.
const recorderFile = `services:
  recorder:
    image: lab/busybox
    command: [sh, -c, 'while sleep 1; do echo "insert into beats values(unixepoch());"; done | /usr/bin/sqlite3 /config/db']
    user: "1234"
    stop_signal: SIGKILL
    network_mode: none
    volumes: [config:/config, /usr:/usr:ro, /lib:/lib:ro, /lib64:/lib64:ro, /dev/null:/null]
volumes:
  config:
`

const (
	recorderVolume = "/var/lib/docker/volumes/ha_config/_data"
	psql           = "psql -h localhost -U postgres -Atc "
)

// fillScript gives the first device the data of all four services.
const fillScript = `set -e
systemctl start redis-server postgresql
python3 -c 'import os
for n in range(200): print("set", n, os.urandom(50000).hex())' | redis-cli >/dev/null
until pg_isready; do sleep 0.2; done
` + psql + `'create table beats(at bigint)'
docker compose --file /srv/ha/compose.yaml create
sqlite3 ` + recorderVolume + `/db 'create table beats(at); create table states as select hex(randomblob(50)) || zeroblob(1900) from generate_series(1, 100000); pragma journal_mode=wal'
chown -R 1234 ` + recorderVolume + `
mkdir /home/pi/.node-red/node_modules
cp -r /var/lib/docker/node-red/node_modules/node-red-node-random /home/pi/.node-red/node_modules/
chown -R pi:pi /home/pi`

const beatScript = `while sleep 1; do redis-cli set beat $(date +%s); ` + psql + `"insert into beats values($(date +%s))"; done`

// lastBeats has the commands that print the time of each service's last commit before the time $T.
var lastBeats = map[string]string{
	"redis-server": "redis-cli get beat",
	"postgresql":   psql + "'select max(at) from beats'",
	"ha":           "sqlite3 " + recorderVolume + `/db "select max(at) from beats where at <= $T"`,
}

// installNodeRED gives each machine the unit nodered, and the user pi with a number of its own. A machine
// that has booted again needs "chmod o+x /var/lib/docker".
func (s *Site) installNodeRED() {
	if _, err := os.Stat(nodeRED + "/node_modules/node-red"); err != nil {
		testenv.Skip(s.T, "Node-RED is not installed; run scripts/test-deps.sh")
	}
	for _, m := range s.Machines {
		// This folder of the machine is on the disk of the test, so links do.
		if out, err := exec.Command("sh", "-c", `cp -al "$0" "$1" 2>/dev/null || cp -a "$0" "$1"`, nodeRED, m.Dir+"/docker/").CombinedOutput(); err != nil {
			s.T.Fatalf("%v: %s", err, out)
		}
		m.Write("/etc/systemd/system/nodered.service", nodeREDUnit)
		m.Says(fmt.Sprintf("useradd -m -u %d pi && chmod o+x /var/lib/docker && systemctl daemon-reload", 2000+m.Number))
	}
}

func (s *Site) installData() {
	s.installNodeRED()
	for _, m := range s.Machines {
		m.Write("/srv/ha/compose.yaml", recorderFile)
		m.Says(`echo 'appendonly yes' >>/etc/redis/redis.conf && sed -i 's/scram-sha-256/trust/' /etc/postgresql/*/main/pg_hba.conf`)
	}
	s.Machines[0].Write("/home/pi/.node-red/flows.json", diceFlow)
	s.Machines[0].Write("/root/beat", beatScript)
	s.Machines[0].Says(fillScript)
	s.OnAll("rm -r /var/lib/docker/node-red/node_modules/node-red-node-random")
}

// Four real services keep their data through a power cut, and through the move back.
func TestDataOfRealServices(t *testing.T) {
	t.Parallel()
	s := NewSite(t, Newest)
	one, two, voter := s.Machines[0], s.Machines[1], s.Machines[2]
	names := []string{"redis-server", "postgresql", "nodered", "ha"}
	serves := func(m *Machine) {
		m.Soon("curl -fsS localhost:1880/dice", "6")
		m.Soon("redis-cli strlen 199", "100000")
		m.Soon(psql+"'select count(*) > 0 from beats'", "t")
		m.Soon("sqlite3 "+recorderVolume+"/db 'pragma integrity_check; select count(*) from states'", "ok\n100000")
		m.Says("stat -c %U /home/pi/.node-red/flows.json; stat -c %u "+recorderVolume+" "+recorderVolume+"/db", "pi\n1234\n1234")
		m.Soon(fmt.Sprintf("sqlite3 %s/db 'select count(*) > 0 from beats where at > %d'", recorderVolume, time.Now().Unix()), "1")
	}
	s.step("first copies", func() {
		s.installData()
		one.Says("edgeraft service add redis-server --data auto", "has chosen /var/lib/redis", "runs here")
		one.Says("edgeraft service add postgresql --data /var/lib/postgresql", "runs here")
		one.Says("edgeraft service add nodered --data /home/pi/.node-red", "runs here")
		t.Log(one.Says("edgeraft service add ha --compose /srv/ha/compose.yaml --data auto", "--data="+recorderVolume+" --freeze\n", "runs here"))
		one.Says("systemd-run sh /root/beat")
		two.Says("script --quiet --return --command 'edgeraft service add ha' /dev/null", "] first copy, ") // a terminal gets a progress bar
		t.Log(two.Says("edgeraft service add --all"))
		two.refuses("edgeraft service add ha --data /srv", "device-1 has the newest data")
		two.refuses("runuser -u pi -g edgeraft -- edgeraft data export ha /tmp/ha.tar", "only root")
		serves(one)
		for _, name := range names {
			s.Holder(name, one, two)
		}
		t.Log(voter.Says("edgeraft service status; test ! -e "+failover.DataDir, "s behind"))
	})
	s.step("power cut", func() {
		cut, _ := strconv.Atoi(one.Says("date +%s"))
		s.CutPower(one)
		for _, name := range names {
			s.Holder(name, two)
		}
		serves(two)
		for name, command := range lastBeats {
			last, _ := strconv.Atoi(two.Says(fmt.Sprintf("T=%d; %s", cut, command)))
			if t.Logf("%s has its commits until %d s before the cut", name, cut-last); cut-last > 70 {
				t.Error("that is more than --max-loss and one TTL")
			}
		}
	})
	s.step("back", func() {
		s.PowerOn(one)
		one.Soon("docker info && chmod o+x /var/lib/docker", "")
		two.Says("redis-cli set beat moved && " + psql + "'insert into beats values(-7)'")
		for _, name := range names {
			s.Holder(name, two, one)
		}
		t.Log(voter.Says("edgeraft service move postgresql device-1 && edgeraft service move ha device-1"))
		voter.Says("edgeraft drain device-2 && edgeraft undrain device-2", "redis-server runs on device-1", "nodered runs on device-1")
		serves(one)
		one.Says("redis-cli get beat; "+psql+"'select min(at) from beats'", "moved\n-7")
	})
	s.step("pin, restart and stop", func() {
		one.Says("edgeraft service pin redis-server && systemctl restart edgeraft-service@redis-server")
		one.Soon("redis-cli set beat pinned", "OK")
		s.AwaitState(voter, "redis-server", "has no standby", func(found api.Service) bool { return found.Pinned && !service.HasStandby(found) })
		one.Says("edgeraft service unpin redis-server")
		s.Holder("redis-server", one, two)
		one.Says("redis-cli set beat stopped && systemctl stop edgeraft-service@redis-server")
		s.Holder("redis-server", two)
		two.Soon("redis-cli get beat", "stopped")
		two.Says("edgeraft service add redis-server --data= --accept /var/lib/redis", "runs here")
	})
}
