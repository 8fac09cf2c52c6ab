package compose

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

func projectOfText(t *testing.T, text string) *Project {
	t.Helper()
	p, err := New(service.Spec{Name: "shop"}, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestOrdinaryKeysPass(t *testing.T) {
	for _, text := range [][]byte{storedUnder(t, "2.26.0"), storedUnder(t, "2.40.1"), resolveWithNewest(t, fixture(t, "wide.yaml"))} {
		if err := projectOfText(t, string(text)).Unfenced(nil).Refusal(); err != nil {
			t.Error(err)
		}
	}
}

func TestUmaskAndAliasSwitchPass(t *testing.T) {
	p := projectOfText(t, `{"services":{"app":{"umask":18,"networks":{"lan":{"use_service_name_alias":false}}}}}`)
	if err := p.Unfenced(nil).Refusal(); err != nil {
		t.Error(err)
	}
}

func TestOneRefusalNamesAllOtherKeys(t *testing.T) {
	p := projectOfText(t, `{"jobs":{"a":null},"x-a":1,"networks":{"provider":{"ipam":{"config":[{"lease":0}]}}},"services":{
		"x-app":{"pre_start":[{}],"x-b":1,"unset":null,"empty":{},"post_start":[{"image":"a"},{"image":"b"}]},
		"ai":{"models":{"m":null},"provider":{"type":"a"}}}}`)
	want := "add: --accept jobs --accept networks.provider.ipam.config.lease --accept services.x-app.post_start.image --accept services.x-app.pre_start"
	if got := p.Unfenced(nil).Refusal().Error(); !strings.HasSuffix(got, want) || strings.Count(got, "the key ") != 6 {
		t.Error(got)
	}
	left := p.Unfenced(append(strings.Fields(want), "services.ai.provider"))
	if len(left) != 2 || strings.Contains(left.Refusal().Error(), "--accept") {
		t.Error(left)
	}
}

func TestEachPlaceCanBeReached(t *testing.T) {
	for place := range fencedKeys {
		path := strings.Split(place, ".")
		parent := strings.Join(path[:len(path)-1], ".")
		if place != "" && !slices.Contains(strings.Fields(fencedKeys[parent]), path[len(path)-1]) {
			t.Error(place)
		}
	}
}

func TestImagesOfHooksAndMounts(t *testing.T) {
	p := projectOfText(t, `{"services":{"app":{"image":"base","pre_start":[{},{"image":"base"},{"image":"tool"}],
		"volumes":[{"type":"image","source":"assets"},{"type":"volume","source":"db"}]}}}`)
	if got := p.sideReferences(); !slices.Equal(got, []string{"assets", "tool"}) {
		t.Error(got)
	}
}

func TestOnlyTheSystemsDockerdPasses(t *testing.T) {
	for endpoint, passes := range map[string]bool{"unix://" + engineSocket: true, "unix://" + t.TempDir() + "/docker.sock": false, "ssh://nas.invalid": false} {
		scriptedProject(t, 0, "echo "+endpoint)
		if err := checkEndpoint(t.Context(), command.With{}, "it"); (err == nil) != passes {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
}
