package systemd

import "strings"

const (
	dumpCommand = "User=postgres\nExecStart=/bin/sh -c 'pg_dump postgres >/var/tmp/nightly.sql'\n"
	dumpJob     = "[Unit]\nRequires=postgresql.service\n[Service]\nType=oneshot\n" + dumpCommand
	dumpTimer   = "[Timer]\nOnCalendar=yearly\nPersistent=true\n[Install]\nWantedBy=timers.target\n"
	dumpIsWhole = "grep 'dump complete' /var/tmp/nightly.sql"
	// renewal does to the files what certbot does. Its argument is the number of the certificate.
	renewal = `set -e; mkdir -p /etc/letsencrypt/live/home /etc/letsencrypt/archive/home; cd /etc/letsencrypt/live/home
openssl req -x509 -newkey ed25519 -nodes -subj /CN=home.example -keyout - >../../archive/home/fullchain$1.pem
ln -sf ../../archive/home/fullchain$1.pem fullchain.pem`
	certificate = "/etc/letsencrypt/live/home/fullchain.pem"
)

func (m *Machine) writeUnits(units map[string]string) {
	for name, text := range units {
		m.Write("/etc/systemd/system/"+name, text)
	}
}

// removeWholly also ends the definition, which only a device that knows itself to be the last one deletes.
func (s *Site) removeWholly(name string, machines []*Machine) {
	s.On(machines, "edgeraft service remove "+name)
	machines[0].Soon("edgeraft service remove "+name+"; edgeraft service status", "no services")
}

func (s *Site) unitsLeftBehind() {
	pair := s.Machines[:2]
	one, two := pair[0], pair[1]
	const status = "edgeraft service status postgresql"
	cluster := one.Says("ls /etc/postgresql") + "-main"
	nightly := map[string]string{"nightly.service": dumpJob, "nightly.timer": dumpTimer}
	one.writeUnits(nightly)
	one.writeUnits(map[string]string{
		"app.service":      "[Unit]\nRequires=postgresql.service\n[Service]\nExecStart=/bin/sleep 100000\nRestart=always\n[Install]\nWantedBy=multi-user.target\nAlias=shop.service\n",
		"report.service":   strings.Replace(dumpJob, "postgresql.service", "shop.service", 1),
		"each@.service":    strings.Replace(dumpJob, "Requires", "Requisite", 1),
		"cluster@.service": strings.Replace(dumpJob, "Requires=postgresql", "BindsTo=postgresql@%i", 1),
		"asks@.service":    "[Service]\nType=oneshot\nExecCondition=/usr/bin/edgeraft service holds %i\n" + dumpCommand,
	})
	one.Says("systemctl enable --now postgresql app nightly.timer")
	plan := one.Says(addPostgres+" --dry-run", "app.service depends on postgresql.service", "virtual IP", "--unit", "--prefer device-1",
		"--accept app.service", "nightly.service (started by nightly.timer)", "report.service depends on app.service", "each@.service", "cluster@"+cluster)
	if strings.Count(plan, "depends on") != 5 {
		s.T.Errorf("the plan should name no unit of Debian:\n%s", plan)
	}
	one.Says(addPostgres + " && systemctl start nightly && " + dumpIsWhole)
	two.Says("make-ssl-cert generate-default-snakeoil --force-overwrite && edgeraft service add postgresql")
	one.Soon("edgeraft status", "Everything is fine.")
	one.Says("systemctl stop postgresql")
	one.Soon(status, "systemctl start")
	one.Says("setpriv --reuid nobody --regid nogroup --clear-groups env -i /usr/bin/edgeraft service holds postgresql && systemctl start postgresql")
	two.Says("edgeraft service holds postgresql; echo code $?", "code 1")
	one.refuses("systemctl start asks@postgres", "failed")

	s.Holder("postgresql", pair...)
	one.Says("edgeraft service move postgresql device-2")
	one.Says("systemctl start postgresql nightly report each@a cluster@" + cluster + " asks@postgresql; " + dumpIsWhole)
	one.Says("touch --date=2000-01-01 /var/lib/systemd/timers/stamp-nightly.timer")
	one.installBootClients()
	s.CutPower(one)
	s.PowerOn(one)
	one.Soon("journalctl --boot --unit nightly.service", "ConditionPathExists=")
	one.Says("systemctl start postgresql postgresql@" + cluster + " nightly && " + dumpIsWhole)
	one.startsAreMadeUp()
	one.Soon(status, "nightly.service (started by nightly.timer) runs nowhere")
	one.Soon("edgeraft why; true", "app.service depends on postgresql.service, but the service is on device-2")
	one.Says("edgeraft status; true", "A unit on device-1 depends on postgresql, which is elsewhere.")

	two.writeUnits(nightly)
	two.Says("systemctl enable --now nightly.timer && edgeraft service holds postgresql")
	two.Soon("systemctl show --property=DropInPaths nightly", "edgeraft")
	two.Says("systemctl start nightly && "+dumpIsWhole+" && edgeraft service add postgresql --accept app --accept nightly.timer", "For that, give --accept nightly.service")
	one.Soon("edgeraft status", "Everything is fine.")
	one.Says("systemctl disable --now postgresql app && edgeraft service stop postgresql")
	one.Says("edgeraft service remove postgresql", "sudo systemctl enable nightly.timer")
	s.removeWholly("postgresql", pair[1:])
	s.On(pair, "! grep -r edgeraft-services/postgresql /etc/systemd/system")
}

const bootClients = "bound early delayed.timer once front spool.path"

func (m *Machine) installBootClients() {
	const (
		boot = "[Install]\nWantedBy=multi-user.target\n"
		stay = "ExecStart=/bin/sleep 100000\n"
		note = "Type=oneshot\nExecStart=/bin/sh -c 'echo %N >>/run/ran'\n"
	)
	db := "postgresql@" + m.Says("ls /etc/postgresql") + "-main.service"
	tied := func(tie, unit string) string {
		return "[Unit]\n" + tie + "=" + unit + "\nAfter=" + unit + "\n[Service]\n"
	}
	needs := tied("Requires", db)
	m.writeUnits(map[string]string{
		"bound.service":   tied("BindsTo", db) + "Restart=always\n" + stay + boot,
		"early.service":   needs + "ExecStart=/bin/sh -c 'pg_isready && exec sleep 100000'\n" + boot,
		"halted.service":  needs + "ExecStart=/bin/sh -c 'trap \"exit 1\" TERM; touch /run/trapped; sleep 100000 & wait'\n" + boot,
		"delayed.service": needs + stay,
		"delayed.timer":   "[Timer]\nOnBootSec=1\nAccuracySec=1ms\n" + boot,
		"once.service":    needs + note + boot,
		"migrate.service": needs + note,
		"front.service":   tied("Requires", "migrate.service") + stay + boot,
		"spool.service":   needs + note + "ExecStart=/bin/rm /srv/spool/a\n",
		"spool.path":      "[Path]\nDirectoryNotEmpty=/srv/spool\nTriggerLimitBurst=10\n" + boot,
	})
	m.Says("mkdir /srv/spool && touch /srv/spool/a && systemctl enable " + bootClients + " && edgeraft service add postgresql && sync")
}

// startsAreMadeUp begins and ends on a standby, which has booted with the bootClients.
func (m *Machine) startsAreMadeUp() {
	m.Says("systemctl start edgeraft-service@postgresql && systemctl enable --now early halted")
	m.Soon("test -e /run/trapped && systemctl is-failed spool.path early | xargs", "failed failed")
	m.Says("systemctl stop halted && ! systemctl is-active bound delayed front && rm /var/tmp/nightly.sql")
	m.Soon("edgeraft service move postgresql device-1 && echo arrived", "arrived")
	m.Soon("systemctl is-active bound early delayed front spool.path | grep -cx active", "5")
	m.Soon("sort /run/ran | xargs", "migrate once spool")
	m.Says("systemctl is-failed halted && test ! -e /var/tmp/nightly.sql && systemctl disable --now delayed halted " + bootClients)
	m.Soon("edgeraft service move postgresql device-2 && echo arrived", "arrived")
}

func (s *Site) renewedCertificate() {
	pair := s.Machines[:2]
	one, two := pair[0], pair[1]
	for _, m := range pair {
		m.Write("/root/renew", renewal)
		m.Write("/etc/nginx/conf.d/home.conf", "server { listen 443 ssl; access_log /srv/visits;\nssl_certificate "+certificate+"; ssl_certificate_key "+certificate+"; }\n")
		m.Says("sh /root/renew 1 && hostname >/srv/visits")
	}
	two.Says("echo '" + one.Says("cat "+certificate) + "' >" + certificate)
	one.Says("edgeraft service add site --unit redis-server --unit nginx --accept /var/lib/redis --accept /var/www/html --accept /srv/visits")
	two.Says("edgeraft service add site")
	s.Holder("site", pair...)
	one.Says("! edgeraft service status site | grep -e 'goes last' -e 'depends on'")
	one.Says("systemctl stop nginx && sh /root/renew 2 && systemctl start nginx")
	one.Soon("edgeraft why; true", "device-2 goes last: "+certificate+" differs from that on device-1.")
	one.Says("edgeraft service stop site")
	s.removeWholly("site", pair)
}
