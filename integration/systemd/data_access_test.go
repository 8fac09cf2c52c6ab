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
	s := NewSite(t, Newest)
	first := s.Machines[0]
	for _, m := range s.Machines {
		m.Says(fmt.Sprintf(sambaScript, 2000+m.Number, 3000-m.Number))
	}
	smb := func(user, command string) string {
		return fmt.Sprintf("smbclient //10.77.0.16/share -U %s%%secret -c '%s'", user, command)
	}
	const denied = "NT_STATUS_ACCESS_DENIED"
	checkAccess := func(m *Machine) {
		m.Soon(smb("www-data", "get tax -"), "secret")
		m.refuses(smb("pi", "get tax -"), denied)
		m.refuses(smb("pi", "put /etc/hostname tax"), denied)
		m.Says(smb("clerk", "get office/letter -"), "device-1")
		m.refuses(smb("www-data", "get office/letter -"), denied)
	}
	const rights = "cd /srv/share && getfacl tax office office/letter && stat -c '%a %U %G' tax office office/letter"

	first.Says(shareScript)
	first.Says("edgeraft service add smbd --ip 10.77.0.16 --data /srv/share --accept /var/lib/samba", "runs here")
	s.On(s.Machines[1:], "edgeraft service add smbd")
	first.Soon(smb("pi", "put /etc/hostname office/letter"), "")
	checkAccess(first)
	before := first.Says(rights)
	s.AwaitCopies("smbd")

	s.CutPower(first)
	next := s.Holder("smbd", s.Machines[1:]...)
	if after := next.Says(rights); after != before {
		t.Errorf("the rights were\n%s\nand are now\n%s", before, after)
	}
	checkAccess(next)
	next.Says(smb("www-data", "put /etc/hostname tax"))
	next.Says(smb("pi", "put /etc/hostname office/reply")+" && "+smb("clerk", "get office/reply -"), next.Name())
}
