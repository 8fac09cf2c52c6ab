package systemd

import (
	"fmt"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// dogUnit has a watchdog, as Zigbee2MQTT does, and commands that systemd would start in the frozen slice. Its
// program counts in a file, keeps a connection to the client, and ends when that breaks.
const (
	dogUnit = `[Service]
Type=notify
NotifyAccess=all
WatchdogSec=9
StateDirectory=dog
ExecStart=/usr/local/bin/dog
ExecReload=/bin/true
ExecStopPost=/bin/true
`
	dogProgram = `#!/bin/bash
trap 'echo SIGTERM >>/var/lib/dog/count; exit' TERM
exec 3<>/dev/tcp/%s/%d
systemd-notify --ready
while echo $EDGERAFT_TOKEN >&3; do
	echo $((n += 1)) >>/var/lib/dog/count
	((n %% 10)) || systemd-notify WATCHDOG=1
	sleep 0.1
done
`
)

// idlerUnit has an idle connection that ends after 17 s without answers, as Zigbee2MQTT has after 25 s. An outage
// that begins just before a probe leaves it only 10 s, of which 8.4 s pass until the pause.
const idlerUnit = `[Service]
ExecStart=/usr/bin/node -e "require('net').connect(%d, '%s').setKeepAlive(true, 7000)" --title=idler
`

var stockIdler = Stock{
	Name:    "idler",
	Start:   "systemctl daemon-reload",
	Note:    "runs here",
	Process: "idler",
	Client:  "true",
}

var StockDog = Stock{
	Name:    "dog",
	Start:   "chmod +x /usr/local/bin/dog",
	Options: "--data /var/lib/dog",
	Note:    "runs here",
	Process: "dog",
	Client:  "true",
}

func (s *Site) InstallDog() *lab.Tokens {
	for _, m := range s.Machines {
		m.Write("/etc/systemd/system/dog.service", dogUnit)
		m.Write("/etc/systemd/system/idler.service", fmt.Sprintf(idlerUnit, lab.TokenPort, s.Net.Addr(clientDevice)))
		m.Write("/usr/local/bin/dog", fmt.Sprintf(dogProgram, s.Net.Addr(clientDevice), lab.TokenPort))
	}
	s.OnAll(StockDog.Start + " && mkdir /var/lib/dog && systemctl daemon-reload")
	return s.Net.ReceiveTokens(clientDevice, lab.KeepAll)
}
