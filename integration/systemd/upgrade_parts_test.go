package systemd

import (
	"github.com/edgeraft/edgeraft/integration/lab"
)

// stopPartsUnderFifthRelease gives one machine release 0.5, and stops a container and a unit there. The result
// checks them after the upgrade.
func (s *Site) stopPartsUnderFifthRelease(m *Machine) (check func()) {
	m.InstallPackage(lab.ReleasePackage(s.T, lab.FifthRelease))
	AwaitMembers(s.T, 3, s.Machines)
	m.Write("/srv/shed/compose.yaml", "services:\n  db"+loneContainer+"  web"+loneContainer)
	// The unit is alone, because 0.5 keeps no record of one that is stopped beside a running one.
	m.Write("/etc/systemd/system/fan.service", "[Service]\nExecStart=/bin/sh -c 'echo >>/root/%N.starts; exec sleep infinity'\n")
	m.Says("edgeraft service add shed --compose /srv/shed && edgeraft service add barn --unit fan --on-stop wait")
	m.Says("docker stop shed-db-1 && systemctl stop fan")
	awaitStops := func() {
		m.Soon("edgeraft service status shed | grep 'container db.*waits for' && docker ps", "shed-web-1")
		m.Soon("edgeraft service status barn; true", "waits for `systemctl start`")
	}
	awaitStops()
	return func() {
		m.keeps("docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' shed-db-1 && wc -l /root/fan.starts", func() {
			m.Says("systemctl restart edgeraft-service@shed edgeraft-service@barn")
			for _, name := range []string{"shed", "barn"} {
				m.Soon("grep '\"open\"' /run/edgeraft-services/"+name+"/parts.json", `"hold"`)
			}
			awaitStops()
		})
		m.Says("docker start shed-db-1 && systemctl start fan")
		s.Holder("shed", m)
		s.Holder("barn", m)
		m.Says("edgeraft service remove shed && edgeraft service remove barn")
	}
}
