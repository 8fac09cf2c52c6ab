package grants

import "testing"

func TestAdministratorIn(t *testing.T) {
	const passwd = "root:x:0:0::/:\nedgeraft:x:990:990::/:\npi:x:1000:1000::/:\npump:x:991:991::/:\nboss:x:992:990::/:\n"
	const groups = "edgeraft:x:990:root,pi\npi:x:1000:\npump:x:991:edgeraft,root\ngpio:x:20:pump,pi\nshop:x:21:boss\n"
	for name, c := range map[string]struct {
		gid, caller int
		want        string
	}{
		"the primary group of an administrator":  {gid: 1000, want: "pi"},
		"a further group of an administrator":    {gid: 20, want: "pi"},
		"a user whose primary group is edgeraft": {gid: 21, want: "boss"},
		"a user of its own, with the agent":      {gid: 991},
		"a group that only a container has":      {gid: 4711},
		"a user's own agent":                     {gid: 1000, caller: 1000},
	} {
		if got := administratorIn(passwd, groups, c.gid, c.caller); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
