package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
)

func TestFullStateNamesWhatTakesTheRoom(t *testing.T) {
	const limit = 16 << 20
	single := api.Queue{Name: "alarm", Waiting: 1, Bytes: 200, Full: true}
	half := api.Queue{Name: "readings", Waiting: 26_000, Bytes: limit / 2, Full: true}
	for _, c := range []struct {
		percent uint64
		queue   api.Queue
		objects uint64
		prefix  string
		want    []string // the code and the next command of each finding
		says    string
	}{
		{percent: 79},
		{percent: 81, prefix: "readings/", want: []string{"state_full: edgeraft list readings/"}, says: "keys 12 MiB (mostly below readings/)."},
		{percent: 81, prefix: kv.HiddenPrefix, want: []string{"state_full: edgeraft files"}, says: "copies of folders"},
		{percent: 81, objects: 12 << 20, want: []string{"state_full: edgeraft objects list"}, says: "objects 12 MiB, keys"},
		{percent: 100, queue: single, want: []string{"state_full: edgeraft list"}, says: "mostly with keys"},
		{percent: 50, queue: half, want: []string{"queue_full: edgeraft queue list readings"}, says: "readings is full"},
		{percent: 90, queue: half, want: []string{"state_full: edgeraft queue list", "queue_full: edgeraft queue list readings"}, says: "mostly with queues"},
	} {
		all, _ := Judge(facts(func(f *Facts) {
			f.Status.State = api.State{Bytes: limit * c.percent / 100, LimitBytes: limit}
			f.Status.Queues = []api.Queue{c.queue}
			f.ObjectBytes = c.objects
			f.MainPrefix = c.prefix
		}))
		var got []string
		for _, x := range all {
			got = append(got, x.Code+": "+x.Next)
		}
		if !slices.Equal(got, c.want) || !strings.Contains(fmt.Sprint(all), c.says) {
			t.Errorf("%+v: %+v", c, all)
		}
	}
}
