package compose

import (
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
)

func TestUndeclaredNetworksAndContainersAreNeeded(t *testing.T) {
	_, store := blog(t, "", "", "")
	store["/containers/stopped"] = details{}
	for keys, want := range map[string]string{
		`"network_mode": "host"`:                   "",
		`"network_mode": "service:vpn"`:            "",
		`"network_mode": "container:tunnel"`:       "",
		`"network_mode": "n_default"`:              "",
		`"volumes_from": ["container:stopped:ro"]`: "",
		`"network_mode": "proxy"`:                  "proxy true",
		`"network_mode": "container:vpn"`:          "the container vpn",
		`"pid": "container:stopped"`:               "the running container stopped",
		`"volumes_from": ["container:old"]`:        "the container old",
	} {
		p, err := New(service.Spec{}, []byte(`{"name": "n", "networks": {"default": {"name": "n_default"}},
			"services": {"vpn": {"container_name": "tunnel"}, "app": {`+keys+`}}}`))
		if err != nil {
			t.Fatal(err)
		}
		lacks, err := p.lackingContainers(t.Context(), "app")
		if err != nil {
			t.Fatal(err)
		}
		externals, err := p.Externals(t.Context())
		var got string
		for _, lack := range lacks {
			got += lack.Role + " " + lack.Name
		}
		for _, e := range externals {
			got += fmt.Sprint(e.Name, " ", e.Missing)
		}
		if err != nil || got != want {
			t.Errorf("%s: %q, %v", keys, got, err)
		}
	}
}
