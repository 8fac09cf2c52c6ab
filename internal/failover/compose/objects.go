package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const bridgeDriver = "bridge"

// network is a network as the files define it.
type network struct {
	object
	Driver  string
	Options map[string]string `json:"driver_opts"`
	IPAM    ipam
}

// attachment joins a part to a network.
type attachment struct {
	IPv4 string `json:"ipv4_address"`
	IPv6 string `json:"ipv6_address"`
}

// External is a network or volume that a person has to create.
type External struct {
	profile.Object
	Missing bool
}

// Externals returns the external networks and volumes of the project, as this device has them.
func (p *Project) Externals(ctx context.Context) (all []External, err error) {
	for _, named := range p.externalNames() {
		found, err := get[engineObject](ctx, "/"+string(named.Kind)+"s/"+url.PathEscape(named.Name))
		switch {
		case errors.Is(err, errNotFound):
			all = append(all, External{Object: named, Missing: true})
		case err != nil:
			return nil, err
		case named.Kind == profile.Network:
			all = append(all, External{Object: found.asNetwork(named, p.fixedAddresses(named.Key))})
		default:
			all = append(all, External{Object: found.asVolume(named)})
		}
	}
	return all, nil
}

func (p *Project) externalNames() (all []profile.Object) {
	add := func(kind profile.ObjectKind, key string, o object) {
		if o.External {
			all = append(all, profile.Object{Kind: kind, Key: key, Name: o.Name, External: true})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(p.config.Volumes)) {
		add(profile.Volume, key, p.config.Volumes[key].object)
	}
	for _, key := range slices.Sorted(maps.Keys(p.config.Networks)) {
		add(profile.Network, key, p.config.Networks[key].object)
	}
	return all
}

// fixedAddresses returns an address of each family that some part has on a network.
func (p *Project) fixedAddresses(key string) (fixed attachment) {
	for _, part := range p.config.Services {
		fixed.IPv4 = cmp.Or(fixed.IPv4, part.Networks[key].IPv4)
		fixed.IPv6 = cmp.Or(fixed.IPv6, part.Networks[key].IPv6)
	}
	return fixed
}

// addObjects gives the parts their networks and external volumes. It fails if an external one is missing.
func (p *Project) addObjects(ctx context.Context, parts []profile.Part) error {
	externals, err := p.Externals(ctx)
	objects := p.ownNetworks()
	for _, e := range externals {
		// The commands themselves may be too long for a report.
		e.Cure = format.Command("for the cure, type there: sudo edgeraft service add %s --dry-run", p.spec.Name)
		if e.Missing {
			err = cmp.Or(err, fmt.Errorf("the external %s %s is missing; %s", e.Kind, e.Name, e.Cure))
		} else {
			objects = append(objects, e.Object)
		}
	}
	for _, o := range objects {
		i := slices.IndexFunc(parts, func(part profile.Part) bool { return p.config.Services[part.Name].uses(o) })
		if i < 0 {
			continue
		}
		parts[i].Objects = append(parts[i].Objects, o)
		if LacksParent(o) {
			parts[i].Lacks = append(parts[i].Lacks, profile.Lack{Name: o.Backing, Role: "the network interface"})
		}
	}
	return err
}

// ownNetworks returns the networks that Compose makes from the files.
func (p *Project) ownNetworks() (all []profile.Object) {
	for _, key := range slices.Sorted(maps.Keys(p.config.Networks)) {
		if n := p.config.Networks[key]; !n.External {
			all = append(all, profile.Object{
				Kind: profile.Network, Key: key, Name: n.Name,
				Driver: cmp.Or(n.Driver, bridgeDriver), Backing: n.Options["parent"], Subnets: subnets(n.IPAM.Config),
			})
		}
	}
	return all
}

func (p part) uses(o profile.Object) bool {
	if o.Kind == profile.Network {
		_, joins := p.Networks[o.Key]
		return joins
	}
	for _, v := range p.Volumes {
		if v.Type == "volume" && v.Source == o.Key {
			return true
		}
	}
	return false
}

// LacksParent reports whether this device lacks the interface on which a network rests. Docker itself makes the
// VLAN eth0.10 from eth0.
func LacksParent(o profile.Object) bool {
	if !slices.Contains(driversWithParent, o.Driver) || o.Backing == "" {
		return false
	}
	trunk, _, _ := strings.Cut(o.Backing, ".")
	links, err := net.Interfaces()
	if err != nil {
		return false
	}
	return !slices.ContainsFunc(links, func(l net.Interface) bool { return l.Name == o.Backing || l.Name == trunk })
}
