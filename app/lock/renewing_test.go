package lock

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestRenewedSince(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newCluster()
		a := c.agent(attic)
		l, err := a.Acquire(t.Context(), Request{Name: "boiler"})
		if err != nil {
			t.Fatal(err)
		}
		for _, offline := range []bool{false, true, false} {
			<-time.After(time.Second)
			began := time.Now()
			before, _ := a.RenewedSince(began)
			c.setOffline(offline)
			_, err := a.Renew(t.Context(), Held{l.Name, l.Token})
			if asked, answered := a.RenewedSince(began); before != 0 || asked != 1 || (answered == 1) != (err == nil) {
				t.Errorf("%d before, %d asked and %d answered after a renewal with the result %v", before, asked, answered, err)
			}
		}
	})
}
