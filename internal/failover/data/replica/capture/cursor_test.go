package capture

import "testing"

func TestLateCursorGetsTheLastVersion(t *testing.T) {
	h := newHolder(t, t.TempDir())
	h.write("file", 0, 'a')
	_, err := h.Last(t.Context())
	check(t, err)
	c := h.Subscribe()
	defer c.Close()
	if len(c.Ready()) == 0 {
		t.Error("the Cursor waits for a version that never comes")
	}
}
