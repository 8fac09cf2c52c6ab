package failover

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

func packageIn(version string) []api.UsedImage {
	return []api.UsedImage{{Part: "db.service", Name: "db", Version: version}}
}

func TestOlderPackageDoesNotStartOnTheData(t *testing.T) {
	for _, c := range []struct {
		used, installed string
		meant           []string
		starts          bool
	}{
		{"2.0", "1.9", nil, false},
		{"2.10", "2.9", nil, false},
		{"2.0", "2.0~rc1", nil, false},
		{"2.0", "1.9", []string{"db"}, true},
		{"2.0", "2.0", nil, true},
		{"2.0", "2.1", nil, true},
		{"248+deb12u1", "248", nil, true},
		{"", "1.9", nil, true},
	} {
		spec := service.Spec{Packages: packageIn(c.used), Meant: c.meant}
		if err := CheckPackages(spec, packageIn(c.installed)); (err == nil) != c.starts {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOlderPackageIsRecordedOnlyAfterTheRollback(t *testing.T) {
	spec := service.Spec{Units: []string{"db.service"}}
	for i, step := range []struct {
		installed  []api.UsedImage
		rolledBack bool
		want       string
		changes    bool
	}{
		{packageIn("1"), false, "1", true},
		{packageIn("1"), true, "1", false},
		{packageIn("2"), false, "2", true},
		{nil, true, "2", false},
		{packageIn("1"), false, "2", false},
		{packageIn("1"), true, "1", true},
	} {
		changed := RecordPackages(&spec, step.installed, func() bool { return step.rolledBack })
		if got := spec.Packages[0].Version; got != step.want || changed != step.changes {
			t.Errorf("step %d: the record has %s, and has changed: %t", i, got, changed)
		}
	}
}
