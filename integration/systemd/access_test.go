package systemd

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	addPumpGrant = "edgeraft access add pump --group pump --read house/ --write house/pump"
	configFile   = "/etc/edgeraft/edgeraft.toml"
	pumpSocket   = "/run/edgeraft-access/pump/edgeraft.sock"
	pumpUnit     = `[Service]
User=nobody
ExecStart=/bin/sh -c 'edgeraft put house/pump %H && ! edgeraft invite && exec sleep infinity'
`
)

// TestLimitedSockets begins with the package of the last release.
func TestLimitedSockets(t *testing.T) {
	t.Parallel()
	s := NewCustomSite(t, Newest, lab.LastRelease, func(*Machine) {})
	stoppedParts := s.stopParts(s.Machines[1], "shed", "barn")
	deb := BuildPackage(t, "0.8.1")
	for _, m := range s.Machines {
		m.Put(deb, "/root/edgeraft.deb")
		m.Write("/etc/systemd/system/pump.service", pumpUnit)
	}
	s.step("a password in an open file", s.exposePassword)
	s.OnAll("dpkg --install /root/edgeraft.deb && groupadd --gid 4711 pump")
	AwaitMembers(t, 3, s.Machines)
	s.step("stopped parts outlast the upgrade", stoppedParts)
	AwaitMembers(t, 3, s.Machines)
	s.step("the upgrade hides the password", s.passwordIsHidden)
	s.step("the folder decides", s.grantForGroup)
	s.step("a container", s.grantForContainer)
	s.step("a service", s.grantForService)
	s.step("boot and purge", s.grantThroughBootAndPurge)
}

// exposePassword leaves a password in the package's file. The package does not mend any other file.
func (s *Site) exposePassword() {
	m := s.Machines[0]
	m.Says(`echo 'bridge.broker = "mqtt://u:MARKED@127.0.0.1"' >>` + configFile)
	m.Says("mv " + configFile + " /etc/own.toml && ln -s /etc/own.toml " + configFile)
	m.refuses("dpkg --install /root/edgeraft.deb", "sudo chmod 640")
	m.Says("mv /etc/own.toml " + configFile)
}

func (s *Site) passwordIsHidden() {
	m := s.Machines[0]
	const asNobody = "setpriv --reuid nobody --regid nogroup --clear-groups env HOME=/nonexistent "
	m.Says("sed -i s/MARKED/MARKED2/ "+configFile+" && stat -c '%U %G %a' "+configFile, "root edgeraft 640")
	m.refuses(asNobody+"cat "+configFile, "Permission denied")
	for _, command := range []string{"status", "why", "doctor"} {
		m.refuses(asNobody+"edgeraft "+command, "usermod -aG edgeraft")
	}
	m.Says("chmod 600 " + configFile + " && " + strings.Replace(asNobody, "nogroup", "edgeraft", 1) + "edgeraft put unread yes")
	m.Says("chmod 644 " + configFile + " && ! systemctl restart edgeraft")
	m.refuses("edgeraft why", "sudo chgrp edgeraft "+configFile+" && sudo chmod 640 "+configFile)
	m.Says("! journalctl -u edgeraft | grep MARKED")
	m.Says("chmod 640 " + configFile + " && systemctl restart edgeraft")
	AwaitMembers(m.T, 3, s.Machines)
}

func (s *Site) grantForGroup() {
	m := s.Machines[0]
	m.refuses("edgeraft access add pump --group edgeraft", "a group of its own")
	m.keeps("systemctl show -p MainPID edgeraft", func() { m.Says("umask 077; "+addPumpGrant, pumpSocket) })
	m.Says("stat -c '%U %G %a' /run/edgeraft-access/pump", "edgeraft pump 750")
	m.Says("edgeraft access add private && ! edgeraft status --json | grep access_failed")
	m.Says("chgrp users /run/edgeraft-access/private")
	m.Soon("edgeraft status --json || true", "is open to a group")
	m.Says("edgeraft access remove private")
	m.Says("chgrp users /run/edgeraft-access/pump && edgeraft access list", "instead of pump")
	m.Says("edgeraft access add pump")
	const put = " --reuid nobody --clear-groups env EDGERAFT_CONFIG=/dev/null edgeraft put --socket " + pumpSocket + " house/pump on"
	m.Says("setpriv --regid pump" + put)
	m.refuses("setpriv --regid nogroup"+put, "its grant")
}

func (s *Site) grantForContainer() {
	m := s.Machines[0]
	m.Says("docker run -d --name pump --network none --cap-drop ALL --group-add 4711 -v /run/edgeraft-access/pump:/run/edgeraft:ro " +
		"-v /usr/bin/edgeraft:/bin/edgeraft:ro lab/busybox edgeraft watch --from 1")
	m.Soon("docker logs pump", "house/pump")
	m.refuses("docker exec pump edgeraft invite", "limited to the grant pump")
	m.keeps("docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' pump", func() {
		m.Says("systemctl restart edgeraft && edgeraft put alarm/code 1234")
		m.Says("docker exec pump edgeraft put house/pump restarted")
		m.Soon("docker logs pump", "restarted")
		m.Says("edgeraft access add pump --lock pump")
		m.Says("docker exec pump edgeraft lock pump -- edgeraft put house/pump locked")
		m.Soon("docker logs pump", "locked")
	})
	m.Says("! docker logs pump | grep alarm/code")
	m.Says("docker rm -f pump")
}

func (s *Site) grantForService() {
	holder := s.Machines[0]
	standby := s.Machines[1]
	holder.refuses("edgeraft service add pump --access pump --allow-socket", "would limit nothing")
	holder.Write("/etc/systemd/system/boss.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	holder.Says("edgeraft service add boss --access pump --dry-run", "boss.service runs as root")
	holder.Write("/etc/systemd/system/member.service", "[Service]\nUser=member\nExecStart=/bin/sleep infinity\n")
	holder.refuses("useradd --system -G edgeraft member && edgeraft service add member --access pump --dry-run", "member.service has the group edgeraft")
	holder.refuses("edgeraft access add member --group member", "would limit nothing")
	holder.Says("! edgeraft service add pump --access pump --dry-run 2>&1 | grep 'main socket'")
	holder.Says("edgeraft service add pump --access pump")
	holder.Write("/etc/systemd/system/former.service", "[Service]\nUser=nobody\nExecStart=/bin/sleep infinity\n")
	holder.Says("edgeraft service add former --allow-socket && edgeraft service add former --allow-socket=false --access pump --dry-run")
	holder.Soon("edgeraft get house/pump", holder.Name())
	standby.refuses("edgeraft service add pump", "the grant pump is missing")
	standby.Says(addPumpGrant + " --lock pump && edgeraft service add pump")
	s.Holder("pump", holder, standby)

	for _, c := range []struct{ change, reason string }{{"--propose", "other rights"}, {"--propose=false --group users", "a new group"}} {
		standby.Says("edgeraft access add pump " + c.change)
		s.AwaitState(holder, "pump", "a standby with "+c.reason, func(found api.Service) bool {
			return slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return !b.Ready && strings.Contains(b.Reason, c.reason) })
		})
	}
	standby.Says("edgeraft service add pump")
	s.Holder("pump", holder, standby)
	holder.Says("edgeraft service move pump " + standby.Name())
	holder.Soon("edgeraft get house/pump", standby.Name())
}

func (s *Site) grantThroughBootAndPurge() {
	m := s.Machines[2]
	m.Says(addPumpGrant + " && edgeraft access add gone && edgeraft access remove gone")
	s.CutPower(m)
	s.PowerOn(m)
	m.Soon("edgeraft get --socket "+pumpSocket+" house/pump", s.Machines[1].Name())
	m.Says("test ! -e /run/edgeraft-access/gone")
	m.Says("dpkg --purge edgeraft && ! ls /etc /etc/tmpfiles.d /run | grep -e '^edgeraft$' -e edgeraft-access")
}
