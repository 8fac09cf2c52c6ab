package mounts

import "testing"

var host = Parse(`22 1 8:1 / / rw - ext4 /dev/sda1 rw
23 22 8:2 / /mnt/my\040disk rw - ext4 /dev/sdb1 rw
24 22 0:41 / /mnt/nas rw - autofs systemd-1 rw
25 22 0:42 / /pool rw - fuse.mergerfs a:b rw
26 22 8:3 / /mnt/ntfs rw - fuseblk /dev/sdc1 rw
`)

func TestKinds(t *testing.T) {
	table := host.WithPlanned("nas:/a /mnt/nas nfs ro\n//nas/b /mnt/off/ cifs ro\n#nas:/c /mnt/old nfs ro\n/dev/sdd /mnt/usb ext4 ro\n")
	for path, want := range map[string][2]bool{
		"/mnt/nas/a": {true, false}, "/mnt/off": {true, false}, "/pool/a": {false, true},
		"/mnt/old": {}, "/mnt/ntfs/a": {}, "/mnt/offer": {},
	} {
		if m := table.Of(path); m.Network() != want[0] || m.Opaque() != want[1] {
			t.Errorf("%s is on %+v", path, m)
		}
	}
	if table.Below("/pool") != "" || table.Below("/mnt") != "/mnt/my disk" {
		t.Error("Below must find exactly the mounts inside of a folder")
	}
}

func TestTranslate(t *testing.T) {
	container := Parse(`30 1 0:50 / / rw - overlay overlay rw
31 30 8:1 /srv/shop /data rw - ext4 /dev/sda1 rw
32 30 8:2 / /media rw - ext4 /dev/sdb1 rw
33 30 8:1 /srv/one.db /one rw - ext4 /dev/sda1 rw
`)
	for path, want := range map[string]string{"/data/db": "/srv/shop/db", "/media/a": "/mnt/my disk/a", "/one": "/srv/one.db", "/app/db": ""} {
		if got := host.Translate(container, path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
}
