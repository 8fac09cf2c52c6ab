package profile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// ObjectKind is Docker's word for an Object.
type ObjectKind string

// The kinds of objects.
const (
	Network ObjectKind = "network"
	Volume  ObjectKind = "volume"
)

// Object is a network or an external volume that a container uses. It has no secrets.
type Object struct {
	Kind   ObjectKind `json:"kind"`
	Key    string     `json:"key"` // in the Compose file; the name may come from a variable
	Driver string     `json:"driver"`
	// Backing is the parent interface of a network, or the type of a volume's file system.
	Backing string `json:"backing,omitempty"`
	// Subnets is empty where any subnet will do.
	Subnets []string `json:"subnets,omitempty"`
	// Flags makes `docker KIND create` produce an equal object. It is empty if that is not certain, or needs a secret.
	Flags []string `json:"flags,omitempty"`

	Name     string `json:"-"` // in Docker
	External bool   `json:"-"`
	// Cure tells a person how to make it equal.
	Cure string `json:"-"`
}

// Object returns the counterpart of another device's object. A profile that release 0.5 has stored has none.
func (p Profile) Object(like Object) (Object, bool) {
	for _, part := range p.Parts {
		for _, o := range part.Objects {
			if o.Kind == like.Kind && o.Key == like.Key {
				return o, true
			}
		}
	}
	return Object{}, false
}

// CompareObject returns how an object of a standby differs from that of the holder.
func (h Holder) CompareObject(ours Object) (found Differences) {
	theirs, ok := h.Profile.Object(ours)
	if !ok {
		return nil
	}
	compare := func(weight Weight, property, got, want string) {
		if got == want {
			return
		}
		text := fmt.Sprintf("the %s of its %s %s is %s, and on %s %s", property, ours.Kind, ours.Name, cmp.Or(got, "unset"), h.Name, cmp.Or(want, "unset"))
		if ours.Cure != "" && len(found) == 0 {
			text += " (" + ours.Cure + ")"
		}
		found.add(weight, fmt.Sprintf("%s:%s/%s", ours.Kind, ours.Key, property), "%s", text)
	}
	compare(CannotStart, "driver", ours.Driver, theirs.Driver)
	if len(found) > 0 {
		return found // the rest follows from the driver
	}
	compare(ours.weightOfSubnets(), "subnet", ours.shownSubnets(), theirs.shownSubnets())
	compare(ours.weightOfBacking(), ours.wordForBacking(), ours.Backing, theirs.Backing)
	return found
}

func (o Object) shownSubnets() string {
	return strings.Join(slices.Sorted(slices.Values(o.Subnets)), " ")
}

// weightOfSubnets allows a bridge that Compose makes from the same files as the addresses on it.
func (o Object) weightOfSubnets() Weight {
	if !o.External && o.Driver == "bridge" {
		return Unequal
	}
	return CannotStart
}

// weightOfBacking allows another one: eth0 and end0 may lead to the same LAN. With none, the object leads nowhere.
func (o Object) weightOfBacking() Weight {
	if o.Backing == "" {
		return CannotStart
	}
	return Unequal
}

func (o Object) wordForBacking() string {
	if o.Kind == Network {
		return "parent"
	}
	return "type"
}
