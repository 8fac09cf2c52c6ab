package server

import "testing"

func TestOnlyABarredLevelWaitsWithItsSnapshot(t *testing.T) {
	for _, c := range []struct {
		used, barred  int
		delayed, want bool
	}{
		{used: 5, barred: 6, delayed: true, want: true},
		{used: 6, barred: 0, delayed: true, want: true},
		{used: 6, barred: 6, delayed: true, want: false},
		{used: 6, barred: 6, delayed: false, want: true},
	} {
		s := &Server{snapshotDelayed: c.delayed}
		s.cfg = Config{SnapshotLevel: 4, BarredLevel: c.barred, UsedLevel: func() int { return c.used }}
		if got := s.levelNeedsSnapshot(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
