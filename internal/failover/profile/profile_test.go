package profile

import (
	"encoding/json"
	"strings"
	"testing"
)

// home is a service with a unit and a container, whose folder /srv/photos follows it.
func home(changes ...func(unit, web *Part)) Profile {
	unit := Part{Kind: Unit, Name: "redis.service", User: "redis", Program: Program{Name: "redis", Version: "8.0.2"}, Settings: []Setting{
		{Name: "/etc/redis/redis.conf", Sum: Sum("a"), Needed: true}, {Name: "/etc/redis/more.conf", Sum: Sum("b")},
		{Name: "/opt/tool", Sum: Sum("c"), Arch: "arm"},
	}}
	web := Part{Kind: Container, Name: "web", Program: Program{Name: "nginx", Digest: "aa", Built: 86400},
		Mounts: []Mount{
			{Target: "/data", Source: "/srv/photos", Content: Folder},
			{Target: "/etc/app.conf", Source: "/srv/app.conf", ReadOnly: true, Content: File},
			{Target: "/movies", Source: "/mnt/nas", Content: Share},
			{Target: "/logs", Source: "/srv/logs", Content: Folder},
		},
		Settings: []Setting{{Kind: Variable, Name: "PASSWORD", Sum: Sum("hunter2")}, {Name: "/srv/app.conf", Sum: Sum("d"), Needed: true}},
	}
	for _, change := range changes {
		change(&unit, &web)
	}
	return Profile{Parts: []Part{unit, web}}
}

var follows = []string{"/srv/photos"}

func TestStandbyAgainstHolder(t *testing.T) {
	const equal = Weight(-1)
	for what, c := range map[string]struct {
		change  func(unit, web *Part)
		weight  Weight
		says    string
		subject string
	}{
		"the same":             {func(_, _ *Part) {}, equal, "", ""},
		"a newer package":      {func(u, _ *Part) { u.Program.Version = "10.0" }, equal, "", ""},
		"a newer image":        {func(_, w *Part) { w.Program = Program{Name: "nginx", Digest: "bb", Built: 99999} }, equal, "", ""},
		"another architecture": {func(u, w *Part) { u.Settings[2] = Setting{Name: "/opt/tool", Arch: "arm64"}; w.Program.Built = 1 }, equal, "", ""},
		"an image built here":  {func(_, w *Part) { w.Program = Program{Name: "nginx"} }, equal, "", ""},
		"no copy yet":          {func(_, w *Part) { w.Mounts[0].Content = Nothing }, equal, "", ""},
		"no logs yet":          {func(_, w *Part) { w.Mounts[3].Content = Nothing }, equal, "", ""},
		"a file that follows":  {func(u, _ *Part) { u.Settings = append(u.Settings, Setting{Name: "/srv/photos/x.conf"}) }, equal, "", ""},

		"an older package":  {func(u, _ *Part) { u.Program.Version = "7.0.15" }, Unequal, "an older redis (7.0.15) than kitchen (8.0.2)", "redis"},
		"an older image":    {func(_, w *Part) { w.Program = Program{Name: "nginx", Digest: "bb", Built: 60} }, Unequal, "(built 1970-01-01 00:01) than", "nginx"},
		"another program":   {func(u, _ *Part) { u.Settings[2].Sum = "x" }, Unequal, "/opt/tool differs", "/opt/tool"},
		"another file":      {func(u, _ *Part) { u.Settings[0].Sum = "x" }, Unequal, "/etc/redis/redis.conf differs from that on kitchen", "/etc/redis"},
		"a newer file":      {func(u, _ *Part) { u.Settings[1].Sum = "x"; u.Settings[1].Modified = 1 }, Unequal, "on kitchen, and is newer", "/etc/redis"},
		"a file less":       {func(u, _ *Part) { u.Settings[1] = u.Settings[0] }, Unequal, "it lacks /etc/redis/more.conf", "/etc/redis/more.conf"},
		"a file more":       {func(u, _ *Part) { u.Settings = append(u.Settings, Setting{Name: "/etc/x"}) }, Unequal, "it has /etc/x", "/etc/x"},
		"another variable":  {func(_, w *Part) { w.Settings[0].Sum = "x" }, Unequal, "the variable PASSWORD of web differs", "PASSWORD"},
		"another user":      {func(u, _ *Part) { u.User = "" }, Unequal, "runs as the default user, and on kitchen as redis", "user"},
		"logs elsewhere":    {func(_, w *Part) { w.Mounts[3].Source = "/mnt/logs" }, Unequal, "mounts /mnt/logs at /logs", "/mnt/logs"},
		"no configuration":  {func(u, _ *Part) { u.Settings = u.Settings[1:] }, CannotStart, "it lacks /etc/redis/redis.conf", "/etc/redis"},
		"a share unmounted": {func(_, w *Part) { w.Mounts[2].Content = EmptyFolder }, CannotStart, "/mnt/nas, which is a network share on kitchen", "/mnt/nas"},
		"a folder for a file": {func(_, w *Part) { w.Mounts[1].Content = EmptyFolder; w.Settings = w.Settings[:1] },
			CannotStart, "/srv/app.conf, which is a file on kitchen, and an empty folder here", "/srv/app.conf"},

		"another .env":   {func(_, w *Part) { w.Mounts[0].Source = "/mnt/usb" }, OtherData, "would mount /mnt/usb at /data, and the copy is in /srv/photos", "/srv/photos"},
		"another volume": {func(_, w *Part) { w.Mounts[0] = Mount{Target: "/data", Source: "/v/b", Volume: "b"} }, OtherData, "the volume b", "/"},
		"no mount":       {func(_, w *Part) { w.Mounts = w.Mounts[1:] }, OtherData, "would not see the copy", "/srv/photos"},
	} {
		key := []byte("key")
		got := Holder{"kitchen", home().Keyed(key)}.Compare(home(c.change).Keyed(key), follows)
		if c.weight == equal {
			if len(got) > 0 {
				t.Errorf("%s: %v", what, got)
			}
			continue
		}
		if len(got) != 1 || got[0].Weight != c.weight || !strings.Contains(got[0].Text, c.says) {
			t.Errorf("%s: %v", what, got)
		}
		if accepted := len(got.Without([]string{c.subject})) == 0; accepted == (c.weight == OtherData) {
			t.Errorf("%s: --accept %s has the effect %t", what, c.subject, accepted)
		}
	}
}

func TestStandbyWithOtherParts(t *testing.T) {
	small := Profile{Parts: home().Parts[:1]}
	if got := (Holder{"kitchen", home()}).Compare(small, nil); len(got) != 1 || got[0].Weight != CannotStart || !strings.Contains(got[0].Text, "the container web") {
		t.Errorf("a container less: %v", got)
	}
	if got := (Holder{"kitchen", small}).Compare(home(), nil); len(got) != 1 || got[0].Weight != Unequal {
		t.Errorf("a container more: %v", got)
	}
}

func TestWhatFollowsIsNotMissing(t *testing.T) {
	p := home(func(u, _ *Part) {
		u.Lacks = []Lack{{"/srv/photos/app", "the working directory"}, {"/srv/photos2", "the file"}, {"redis", "the user"}}
	})
	if got := p.Missing(follows).Summary(); got != "the file /srv/photos2 of redis.service is missing; the user redis of redis.service is missing" {
		t.Error(got)
	}
}

func TestFileAgainstContainer(t *testing.T) {
	for says, change := range map[string]func(_, web *Part){
		"": func(_, w *Part) { w.Mounts[0].Content = Nothing },
		"has /srv/photos at /data, and would get /root/photos": func(_, w *Part) { w.Mounts[0].Source = "/root/photos" },
		"has /srv/logs at /logs, and would lose it":            func(_, w *Part) { w.Mounts = w.Mounts[:3] },
		"would get /x over its own files in /www":              func(_, w *Part) { w.Mounts = append(w.Mounts, Mount{Source: "/x", Target: "/www"}) },
		"the variable PASSWORD of web would change":            func(_, w *Part) { w.Settings = w.Settings[1:] },
		"the option ports of web would change":                 func(_, w *Part) { w.Settings = append(w.Settings, Setting{Kind: Option, Name: "ports", Sum: "x"}) },
		"runs another image than nginx is now":                 func(_, w *Part) { w.Program.Digest = "bb"; w.User = "x" },
		"would run as 1000":                                    func(_, w *Part) { w.User = "1000" },
	} {
		got := Adopt(home(change).Parts[1], home().Parts[1])
		if len(got) != min(len(says), 1) || !strings.Contains(got.Summary(), says) {
			t.Errorf("want %q, got %v", says, got)
		}
	}
}

func TestOnlyWrittenFoldersAreOtherData(t *testing.T) {
	lost, others := Remounts(Part{}, home().Parts[1]).Split()
	if len(lost) != 3 || len(others) != 1 || others[0].Subject != "/srv/app.conf" {
		t.Errorf("%v, %v", lost, others)
	}
}

func TestRunningAgainstTheFence(t *testing.T) {
	p := Part{Name: "a.service", Processes: []Process{
		{1, "main", "/x/a.service"}, {2, "child", "/x/a.service/payload"}, {3, "ended", ""}, {4, "worker", "/user.slice/s1"}, {5, "twin", "/x/a.service2"},
	}}
	if got := p.Outside("/x/a.service"); len(got) != 2 || got[0].Subject != "worker" || got[1].Subject != "twin" {
		t.Error(got)
	}
}

func TestOrderOfVersions(t *testing.T) {
	ordered := []string{"0.9", "1.0~rc1", "1.0", "1.0a", "1.0+dfsg", "1.0.1", "v1.2", "1.09", "1.10", "99999999999999999999"}
	for i, a := range ordered {
		for j, b := range ordered {
			if got := olderPackage(Program{Version: a}, Program{Version: b}); got != (i < j) {
				t.Errorf("%s is older than %s: %t", a, b, got)
			}
		}
	}
	for _, unordered := range []string{"latest", "0a1b2c3", ""} {
		if olderPackage(Program{Version: unordered}, Program{Version: "9"}) {
			t.Errorf("%q is older than 9", unordered)
		}
	}
}

func TestSummaryIsShort(t *testing.T) {
	all := Differences{{Text: "a"}, {Text: "b"}, {Text: "c"}, {Text: "d"}, {Text: "e"}}
	if got := all.Summary(); got != "a; b; c; and 2 more" {
		t.Error(got)
	}
}

func TestNoPlainHashLeavesTheDevice(t *testing.T) {
	p := home()
	sent, err := json.Marshal(p.Keyed([]byte("one")))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(sent), Sum("hunter2")[:2*keyedBytes]) || p.Keyed([]byte("one")).Revision() == p.Keyed([]byte("two")).Revision() {
		t.Errorf("the sums do not depend on the key: %s", sent)
	}
	if p.Revision() != home().Revision() {
		t.Error("Keyed has changed its profile")
	}
}

// Supervisors of different releases compare these bytes.
func TestSentForm(t *testing.T) {
	p := Profile{Parts: []Part{{
		Kind: Container, Name: "web", Program: Program{"nginx", "1", "t", "aa", 2}, User: "3",
		Mounts:   []Mount{{"/t", "/s", "v", true, Folder}},
		Settings: []Setting{{"A", Variable, Sum("x"), true, "arm", 4}},
		Lacks:    []Lack{{}}, Processes: []Process{{}},
	}}}
	const want = `{"parts":[{"kind":"container","name":"web","program":{"name":"nginx","version":"1","tag":"t","digest":"aa","built":2},"user":"3","mounts":[{"target":"/t","source":"/s","volume":"v","read_only":true,"content":"folder"}],"settings":[{"name":"A","kind":"variable","sum":"2244a71051f2f654c326ac3f","needed":true,"arch":"arm","modified":4}]}]}`
	if got, err := json.Marshal(p.Keyed([]byte("key"))); err != nil || string(got) != want {
		t.Errorf("%s, %v", got, err)
	}
}
