package service

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestNamesakesAreListedWithTheirStates(t *testing.T) {
	members := []api.Member{{ID: "a", Name: "kitchen", State: api.MemberGone}, {ID: "b", Name: "kitchen", State: api.MemberAlive}}
	if _, err := PickMember(members, "kitchen"); !errors.Is(err, ErrAmbiguous) || !strings.Contains(err.Error(), "a (gone) or b (alive)") {
		t.Error(err)
	}
}
