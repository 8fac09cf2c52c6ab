package filesync

import (
	"context"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service/filestatus"
)

func (f *fake) Members(context.Context) (api.Members, error) {
	return api.Members{Members: []api.Member{{ID: "x", Name: "attic", Self: true}}}, nil
}

// seenFrom is the cluster at the agent of one of its members a and b.
type seenFrom struct {
	*fake
	self string
}

func (s seenFrom) Members(context.Context) (all api.Members, _ error) {
	for _, name := range []string{"a", "b"} {
		all.Members = append(all.Members, api.Member{ID: "id-" + name, Name: name, Self: name == s.self})
	}
	return all, nil
}

func TestReportsOfEqualHostNamesStayApart(t *testing.T) {
	c := newFake()
	a := newDevice(t, seenFrom{c, "a"})
	b := newDevice(t, seenFrom{c, "b"})
	a.write("large", strings.Repeat("x", 9<<20))
	a.sync()
	b.sync()
	c.reports(t, filestatus.Behind)
	if got := string(c.keys[a.store.reportPrefix()+"id-a"].Value); !strings.Contains(got, `"device":"a","member":"id-a"`) {
		t.Errorf("the report is %q", got)
	}
	a.remove("large")
	a.sync()
	c.reports(t)
}

func TestReportUnderHostNameIsReadAndRemoved(t *testing.T) {
	c := newFake()
	a := newDevice(t, seenFrom{c, "a"})
	c.keys[a.store.reportPrefix()+"attic"] = client.GetResult{Value: []byte(`{"dir":"/etc/app","device":"attic","problems":[{"kind":1,"file":"large"}]}`)}
	c.reports(t, filestatus.Behind)
	a.sync()
	c.reports(t)
}

func TestVersionsOfALockNameTheMember(t *testing.T) {
	c := newFake()
	h := newHolder(t, c)
	h.store.cluster = seenFrom{c, "b"}
	h.write("file", "text")
	h.acquire()
	if kept, err := List(t.Context(), c); err != nil || len(kept) != 1 || kept[0].Device != "b" {
		t.Errorf("the cluster keeps %+v: %v", kept, err)
	}
}
