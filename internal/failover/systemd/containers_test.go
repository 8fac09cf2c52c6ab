package systemd

import (
	"strings"
	"testing"
)

func TestContainersThatWouldEscape(t *testing.T) {
	for line, escapes := range map[string]bool{
		"/usr/bin/docker run --rm pihole":                  true,
		"/usr/bin/docker start -a ha":                      true,
		"/bin/sh -c cd /srv&&docker compose -f x.yml up":   true,
		"/usr/local/bin/docker-compose up -d":              true,
		"/usr/bin/podman run pihole":                       true,
		"/usr/bin/podman run --cgroups=split -d pihole":    false,
		"/usr/bin/podman rm --force pihole":                false,
		"/usr/bin/docker ps":                               false,
		"/usr/bin/traefik --providers.docker --log /run/x": false,
		"/usr/bin/backup /srv/docker /run/backup":          false,
	} {
		if err := checkContainers(execCommand{Args: strings.Fields(line)}); (err != nil) != escapes {
			t.Errorf("%s: %v", line, err)
		}
	}
}
