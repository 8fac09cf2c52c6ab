package dpkg

import (
	"slices"
	"testing"
)

func TestRelativesHaveTheSameSource(t *testing.T) {
	const table = "samba-common samba-common samba 4.22\nsed sed sed 4.9\nsamba samba:arm64 samba 4.22\nremoved removed\n"
	p, relatives := pick(table, "samba")
	if p.Name != "samba" || p.Version != "4.22" || !slices.Equal(relatives, []string{"samba-common", "samba:arm64"}) {
		t.Errorf("%+v, %v", p, relatives)
	}
	if p, relatives := pick(table, "removed"); p.Name != "" || len(relatives) > 0 {
		t.Errorf("%+v, %v", p, relatives)
	}
}
