package places

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

func TestLinks(t *testing.T) {
	table := mounts.Parse("1 1 8:1 / / rw - ext4 a rw\n2 1 8:17 / /ssd rw - ext4 b rw\n3 1 8:17 /all/bound /var/lib/bound rw - ext4 b rw\n")
	linked := Part{Aliases: map[string]string{"/var/lib/db": "/ssd/all/db", "/var/lib/db/main": "/ssd/all/db/main", "/ssd/all/db/now": "/ssd/all/db/main"}}
	bound := Part{Places: []Place{{Kind: Folder, Path: "/var/lib/bound"}}}
	for _, c := range []struct {
		part         Part
		folder, want string
	}{
		{linked, "/ssd/all/db", "map[/var/lib/db:/ssd/all/db]"},
		{linked, "/ssd/all", "map[/var/lib/db:/ssd/all/db]"},
		{linked, "/ssd/all/db/logs", "map[/var/lib/db/logs:/ssd/all/db/logs]"},
		{linked, "/ssd/other", "map[]"},
		{bound, "/ssd/all/bound", "map[/var/lib/bound:/ssd/all/bound]"},
		{bound, "/ssd/all", "map[/var/lib/bound:/ssd/all/bound]"},
		{bound, "/ssd/all/bound/logs", "map[/var/lib/bound/logs:/ssd/all/bound/logs]"},
		{bound, "/var/lib/bound", "map[]"},
		{bound, "/all", "map[]"},
	} {
		if got := fmt.Sprint(Links([]Part{c.part}, []string{c.folder}, table)); got != c.want {
			t.Errorf("%s: %s, want %s", c.folder, got, c.want)
		}
	}
}
