package compose

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

func engineAnswer(t *testing.T, text string) (e engineObject) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &e); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestFlagsOfANetwork(t *testing.T) {
	const addresses = `"IPAM":{"Driver":"default","Config":[{"Subnet":"10.1.0.0/24"}]}}`
	for _, c := range []struct{ answer, fixed, want string }{
		{`{"Driver":"bridge","Internal":true,`, "", "--driver bridge --internal"},
		{`{"Driver":"bridge",`, "10.1.0.5", "--driver bridge --subnet 10.1.0.0/24"},
		{`{"Driver":"macvlan","Options":{"parent":"eth0"},`, "", "--driver macvlan --opt parent=eth0 --subnet 10.1.0.0/24"},
		{`{"Driver":"macvlan","ConfigFrom":{"Network":"base"},`, "", ""},
		{`{"Driver":"overlay",`, "", ""},
	} {
		o := engineAnswer(t, c.answer+addresses).asNetwork(profile.Object{}, attachment{IPv4: c.fixed})
		if got := strings.Join(o.Flags, " "); got != c.want {
			t.Errorf("%s: %s", c.answer, got)
		}
	}
}

func TestNoSecretOfAVolumeLeavesItsDevice(t *testing.T) {
	for answer, want := range map[string]string{
		`{"Driver":"local","Options":{"type":"cifs","o":"password=secret"}}`:               "",
		`{"Driver":"rclone","Options":{"type":"secret"}}`:                                  "",
		`{"Driver":"local","Options":{"type":"nfs","o":"addr=a"},"Labels":{"a":"secret"}}`: "--driver local --opt o=addr=a --opt type=nfs",
	} {
		o := engineAnswer(t, answer).asVolume(profile.Object{})
		if sent, _ := json.Marshal(o); strings.Contains(string(sent), "secret") || strings.Join(o.Flags, " ") != want {
			t.Errorf("%s", sent)
		}
	}
}

func TestANetworkOfTheFilesNeedsItsParent(t *testing.T) {
	for parent, lacks := range map[string]int{"lo": 0, "lo.10": 0, "absent0": 1} {
		p := projectOfText(t, `{"services":{"a":{"networks":{"lan":null}}},"networks":{"lan":{"driver":"macvlan","driver_opts":{"parent":"`+parent+`"}}}}`)
		parts := []profile.Part{{Name: "a"}}
		if err := p.addObjects(t.Context(), parts); err != nil || len(parts[0].Lacks) != lacks {
			t.Errorf("%s: %+v, %v", parent, parts, err)
		}
	}
}
