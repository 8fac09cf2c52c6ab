package failover

import (
	"cmp"
	"strings"
	"testing"
)

func TestForbiddenFolders(t *testing.T) {
	for want, folders := range map[string]string{
		"overlaps with": "/ /etc /var /var/lib /var/lib/edgeraft /var/lib/edgeraft-data/x /etc/systemd /mnt/card /mnt/card/agent",
		"the system":    "/usr /usr/local /usr/share /usr/lib/modules /var/log /var/cache /tmp /dev/shm /run/x /boot/firmware /var/lib/dpkg",
		"to Docker":     "/var/lib/docker /var/lib/docker/volumes /var/lib/docker/containers/x",
		"":              "/srv /home/pi /etc/pihole /usr/local/shop /usr/share/appdata /var/log/app /tmp/x /dev/shm/x /var/lib/docker/volumes/a/_data /var/lib/edgeraft2 /mnt/cards /mnt/card/agent/x",
	} {
		for folder := range strings.FieldsSeq(folders) {
			err := cmp.Or(CheckOwnFolders(folder, "/mnt/card/agent"), CheckSystemFolders(folder))
			if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Errorf("%s: got %v, want %q", folder, err, want)
			}
		}
	}
}
