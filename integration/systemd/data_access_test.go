package systemd

import (
	"fmt"
	"testing"
)

// sambaScript gives the users another number on each device, as on devices that were set up one by one.
const sambaScript = `set -e
useradd -u %d pi; useradd -u %d clerk
for user in pi clerk www-data; do printf 'secret\nsecret\n' | smbpasswd -s -a $user; done
printf '[share]\npath = /srv/share\nread only = no\n' >>/etc/samba/smb.conf`

// shareScript makes a file whose mask is wider than the rights of its group, and a folder that passes rights on.
const shareScript = `set -e; mkdir /srv/share; cd /srv/share
echo secret >tax; chown root:pi tax; chmod 600 tax; setfacl -m u:www-data:rw tax
mkdir office; chown root:pi office; chmod 2770 office; setfacl -m u:clerk:rwx,d:u:clerk:rw,d:o::- office`

// Samba grants and denies the same after a power cut.
func TestAccessAfterFailover(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	first := s.machines[0]
	for _, m := range s.machines {
		m.says(fmt.Sprintf(sambaScript, 2000+m.i, 3000-m.i))
	}
	smb := func(user, command string) string {
		return fmt.Sprintf("smbclient //10.77.0.16/share -U %s%%secret -c '%s'", user, command)
	}
	const denied = "NT_STATUS_ACCESS_DENIED"
	checkAccess := func(m *machine) {
		m.soon(smb("www-data", "get tax -"), "secret")
		m.refuses(smb("pi", "get tax -"), denied)
		m.refuses(smb("pi", "put /etc/hostname tax"), denied)
		m.says(smb("clerk", "get office/letter -"), "device-1")
		m.refuses(smb("www-data", "get office/letter -"), denied)
	}
	const rights = "cd /srv/share && getfacl tax office office/letter && stat -c '%a %U %G' tax office office/letter"

	first.says(shareScript)
	first.says("edgeraft service add smbd --ip 10.77.0.16 --data /srv/share", "runs here")
	s.on(s.machines[1:], "edgeraft service add smbd")
	first.soon(smb("pi", "put /etc/hostname office/letter"), "")
	checkAccess(first)
	before := first.says(rights)
	s.awaitCopies("smbd")

	s.cutPower(first)
	next := s.holder("smbd", s.machines[1:]...)
	if after := next.says(rights); after != before {
		t.Errorf("the rights were\n%s\nand are now\n%s", before, after)
	}
	checkAccess(next)
	next.says(smb("www-data", "put /etc/hostname tax"))
	next.says(smb("pi", "put /etc/hostname office/reply")+" && "+smb("clerk", "get office/reply -"), next.name())
}
