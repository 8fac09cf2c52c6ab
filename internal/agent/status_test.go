package agent

import "testing"

func TestStatusHasTheAddressOfThisDevice(t *testing.T) {
	s := serve(t, folderOf(t, ""))
	_, err := s.Init(t.Context())
	must(t, err)
	st, err := s.Status(t.Context())
	must(t, err)
	if got := st.Members[0].IP; got != "127.0.0.1" {
		t.Errorf("it listens on %s, and its address is %q", s.cfg.UDP.Listen, got)
	}
}
