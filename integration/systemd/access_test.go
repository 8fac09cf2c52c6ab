package systemd

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	addPumpGrant = "edgeraft access add pump --group pump --read house/ --write house/pump"
	pumpSocket   = "/run/edgeraft-access/pump/edgeraft.sock"
	pumpUnit     = `[Service]
User=nobody
ExecStart=/bin/sh -c 'edgeraft put house/pump %H && ! edgeraft invite && exec sleep infinity'
`
)

// TestLimitedSockets begins with the package of a release that had none.
func TestLimitedSockets(t *testing.T) {
	t.Parallel()
	s := newCustomSite(t, newest, "96b4109", func(*machine) {})
	deb := buildPackage(t, "0.0.1")
	for _, m := range s.machines {
		m.put(deb, "/root/edgeraft.deb")
		m.write("/etc/systemd/system/pump.service", pumpUnit)
	}
	s.onAll("dpkg --install /root/edgeraft.deb && groupadd --gid 4711 pump")
	awaitMembers(t, 3, s.machines)
	s.step("the folder decides", s.grantForGroup)
	s.step("a container", s.grantForContainer)
	s.step("a service", s.grantForService)
	s.step("boot and purge", s.grantThroughBootAndPurge)
}

func (s *site) grantForGroup() {
	m := s.machines[0]
	m.refuses("edgeraft access add pump --group edgeraft", "a group of its own")
	m.keeps("systemctl show -p MainPID edgeraft", func() { m.says("umask 077; "+addPumpGrant, pumpSocket) })
	m.says("stat -c '%U %G %a' /run/edgeraft-access/pump", "edgeraft pump 750")
	m.says("edgeraft access add private && ! edgeraft status --json | grep access_failed")
	m.says("chgrp users /run/edgeraft-access/private")
	m.soon("edgeraft status --json || true", "is open to a group")
	m.says("edgeraft access remove private")
	m.says("chgrp users /run/edgeraft-access/pump && edgeraft access list", "instead of pump")
	m.says("edgeraft access add pump")
	const put = " --reuid nobody --clear-groups env EDGERAFT_CONFIG=/dev/null edgeraft put --socket " + pumpSocket + " house/pump on"
	m.says("setpriv --regid pump" + put)
	m.refuses("setpriv --regid nogroup"+put, "its grant")
}

func (s *site) grantForContainer() {
	m := s.machines[0]
	m.says("docker run -d --name pump --network none --cap-drop ALL --group-add 4711 -v /run/edgeraft-access/pump:/run/edgeraft:ro " +
		"-v /usr/bin/edgeraft:/bin/edgeraft:ro lab/busybox edgeraft watch --from 1")
	m.soon("docker logs pump", "house/pump")
	m.refuses("docker exec pump edgeraft invite", "limited to the grant pump")
	m.keeps("docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' pump", func() {
		m.says("systemctl restart edgeraft && edgeraft put alarm/code 1234")
		m.says("docker exec pump edgeraft put house/pump restarted")
		m.soon("docker logs pump", "restarted")
		m.says("edgeraft access add pump --lock pump")
		m.says("docker exec pump edgeraft lock pump -- edgeraft put house/pump locked")
		m.soon("docker logs pump", "locked")
	})
	m.says("! docker logs pump | grep alarm/code")
	m.says("docker rm -f pump")
}

func (s *site) grantForService() {
	holder := s.machines[0]
	standby := s.machines[1]
	holder.refuses("edgeraft service add pump --access pump --allow-socket", "would limit nothing")
	holder.write("/etc/systemd/system/boss.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	holder.says("edgeraft service add boss --access pump --dry-run", "boss.service runs as root")
	holder.write("/etc/systemd/system/member.service", "[Service]\nUser=member\nExecStart=/bin/sleep infinity\n")
	holder.says("useradd --system -G edgeraft member && edgeraft service add member --access pump --dry-run", "member.service has the group edgeraft")
	holder.says("! edgeraft service add pump --access pump --dry-run 2>&1 | grep 'main socket'")
	holder.says("edgeraft service add pump --access pump")
	holder.soon("edgeraft get house/pump", holder.name())
	standby.refuses("edgeraft service add pump", "the grant pump is missing")
	standby.says(addPumpGrant + " --lock pump && edgeraft service add pump")
	s.holder("pump", holder, standby)

	for _, c := range []struct{ change, reason string }{{"--propose", "other rights"}, {"--propose=false --group users", "a new group"}} {
		standby.says("edgeraft access add pump " + c.change)
		s.awaitState(holder, "pump", "a standby with "+c.reason, func(found api.Service) bool {
			return slices.ContainsFunc(found.Standbys, func(b api.Standby) bool { return !b.Ready && strings.Contains(b.Reason, c.reason) })
		})
	}
	standby.says("edgeraft service add pump")
	s.holder("pump", holder, standby)
	holder.says("edgeraft service move pump " + standby.name())
	holder.soon("edgeraft get house/pump", standby.name())
}

func (s *site) grantThroughBootAndPurge() {
	m := s.machines[2]
	m.says(addPumpGrant + " && edgeraft access add gone && edgeraft access remove gone")
	s.cutPower(m)
	s.powerOn(m)
	m.soon("edgeraft get --socket "+pumpSocket+" house/pump", s.machines[1].name())
	m.says("test ! -e /run/edgeraft-access/gone")
	m.says("dpkg --purge edgeraft && ! ls /etc /etc/tmpfiles.d /run | grep -e '^edgeraft$' -e edgeraft-access")
}
