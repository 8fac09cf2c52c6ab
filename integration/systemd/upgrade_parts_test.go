package systemd

// stopParts adds two services on one machine. It stops a container of the service project,
// and the unit of the service lone. The result checks them after the upgrade.
func (s *Site) stopParts(m *Machine, project, lone string) (check func()) {
	m.Write("/srv/"+project+"/compose.yaml", "services:\n  db"+loneContainer+"  web"+loneContainer)
	unit := lone + "-fan"
	m.Write("/etc/systemd/system/"+unit+".service", "[Service]\nExecStart=/bin/sh -c 'echo >>/root/%N.starts; exec sleep infinity'\n")
	m.Says("edgeraft service add " + project + " --compose /srv/" + project + " && edgeraft service add " + lone + " --unit " + unit + " --on-stop wait")
	db := project + "-db-1"
	m.Says("docker stop " + db + " && systemctl stop " + unit)
	awaitStops := func() {
		m.Soon("edgeraft service status "+project+" | grep 'container db.*waits for' && docker ps", project+"-web-1")
		m.Soon("edgeraft service status "+lone+"; true", "waits for `systemctl start`")
	}
	awaitStops()
	return func() {
		m.keeps("docker inspect -f '{{.State.Status}} {{.State.StartedAt}}' "+db+" && wc -l /root/"+unit+".starts", func() {
			m.Says("systemctl restart edgeraft-service@" + project + " edgeraft-service@" + lone)
			for _, name := range []string{project, lone} {
				m.Soon("grep '\"open\"' /run/edgeraft-services/"+name+"/parts.json", `"hold"`)
			}
			awaitStops()
		})
		m.Says("docker start " + db + " && systemctl start " + unit)
		s.Holder(project, m)
		s.Holder(lone, m)
		m.Says("edgeraft service remove " + project + " && edgeraft service remove " + lone)
	}
}
