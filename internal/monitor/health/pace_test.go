package health

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestSilenceCountsInHeartbeats(t *testing.T) {
	for _, c := range []struct {
		heartbeatMS int64
		silent      time.Duration
		want        string
	}{
		{100, 2 * time.Second, api.MemberAlive},
		{1000, 3 * time.Second, api.MemberSilent},
		{1000, 2 * time.Minute, api.MemberMissing},
		{30_000, 89 * time.Second, api.MemberAlive},
		{30_000, 90 * time.Second, api.MemberSilent},
		{30_000, 206 * time.Second, api.MemberSilent},
		{30_000, 207 * time.Second, api.MemberMissing},
	} {
		status := api.Status{Cluster: api.Cluster{HeartbeatMS: c.heartbeatMS}}
		contact := Contact{Heard: c.silent, Listening: time.Hour, Pace: PaceOf(status)}
		if got := contact.Absence("a", noon, 0).State; got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
