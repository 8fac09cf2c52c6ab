package compose

import (
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

var (
	driversWithParent = []string{"macvlan", "ipvlan"}
	// openFileSystems have no mount option with a secret, unlike cifs or ceph. "none" is a bind mount.
	openFileSystems = []string{"", "none", "nfs", "nfs4", "tmpfs", "ext4", "btrfs", "xfs"}
	// ownerLabels let another Compose project know an object as its own.
	ownerLabels = []string{labelProject, "com.docker.compose.network", labelVolume}
)

// engineObject is the engine's answer about a network or a volume.
type engineObject struct {
	Driver          string
	Options, Labels map[string]string

	IPAM                             ipam
	Internal, Attachable, EnableIPv6 bool
	EnableIPv4                       *bool // since Docker 28
	ConfigFrom                       struct{ Network string }
}

type ipam struct {
	Driver  string
	Options map[string]string
	Config  []pool
}

type pool struct {
	Subnet, IPRange, Gateway string
	AuxiliaryAddresses       map[string]string
}

func subnets(pools []pool) (all []string) {
	for _, p := range pools {
		all = append(all, p.Subnet)
	}
	return all
}

// neededPools leaves out the subnets of a bridge in whose family no part has a fixed address. Each dockerd picks
// its own for `docker network create NAME`, and that of the holder may be taken on a standby.
func (e engineObject) neededPools(fixed attachment) []pool {
	if e.Driver != bridgeDriver {
		return e.IPAM.Config
	}
	return slices.DeleteFunc(slices.Clone(e.IPAM.Config), func(p pool) bool {
		if p.ipv6() {
			return fixed.IPv6 == ""
		}
		return fixed.IPv4 == ""
	})
}

func (p pool) ipv6() bool { return strings.Contains(p.Subnet, ":") }

func (e engineObject) asNetwork(o profile.Object, fixed attachment) profile.Object {
	o.Driver = e.Driver
	o.Backing = e.Options["parent"]
	o.Subnets = subnets(e.neededPools(fixed))
	if !e.selfContained() {
		return o
	}
	flags := e.commonFlags()
	for _, p := range e.IPAM.Config {
		if p.ipv6() || slices.Contains(o.Subnets, p.Subnet) { // before version 27, Docker picks none for IPv6
			flags.add("--subnet", p.Subnet)
			flags.add("--ip-range", p.IPRange)
			gateway, _, _ := strings.Cut(p.Gateway, "/")
			flags.add("--gateway", gateway)
			flags.addPairs("--aux-address", p.AuxiliaryAddresses)
		}
	}
	flags.addPairs("--ipam-opt", e.IPAM.Options)
	flags.addIf("--internal", e.Internal)
	flags.addIf("--attachable", e.Attachable)
	flags.addIf("--ipv6", e.EnableIPv6)
	flags.addIf("--ipv4=false", e.EnableIPv4 != nil && !*e.EnableIPv4)
	o.Flags = flags
	return o
}

// selfContained reports whether a network needs no plugin, no swarm and no other network.
func (e engineObject) selfContained() bool {
	builtIn := e.Driver == bridgeDriver || slices.Contains(driversWithParent, e.Driver)
	ownAddresses := e.IPAM.Driver == "default" && e.ConfigFrom.Network == ""
	return builtIn && ownAddresses
}

func (e engineObject) asVolume(o profile.Object) profile.Object {
	o.Driver = e.Driver
	if e.Driver != "local" { // any option of a plugin may be a secret
		return o
	}
	o.Backing = e.Options["type"]
	if slices.Contains(openFileSystems, o.Backing) {
		o.Flags = e.commonFlags()
	}
	return o
}

func (e engineObject) commonFlags() (flags flagList) {
	flags.add("--driver", e.Driver)
	flags.addPairs("--opt", e.Options)
	labels := maps.Clone(e.Labels)
	maps.DeleteFunc(labels, func(name, _ string) bool { return !slices.Contains(ownerLabels, name) })
	flags.addPairs("--label", labels)
	return flags
}

type flagList []string

func (f *flagList) add(flag, value string) {
	if value != "" {
		*f = append(*f, flag, value)
	}
}

func (f *flagList) addIf(flag string, wanted bool) {
	if wanted {
		*f = append(*f, flag)
	}
}

func (f *flagList) addPairs(flag string, pairs map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		f.add(flag, name+"="+pairs[name])
	}
}
