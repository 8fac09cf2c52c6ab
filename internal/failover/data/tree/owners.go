package tree

import (
	"fmt"
	"os/user"
	"strconv"
	"strings"
	"sync"
)

// Ownership is the way in which the owners of files are replicated.
type Ownership int

// The kinds of Ownership.
const (
	NoOwners Ownership = iota // all files belong to the user of this process
	ByName                    // a package gives its user another number on each device
	ByNumber                  // an image has the same numbers on each device
)

// maxOwners limits the tables of owners. Further ones are looked up each time.
const maxOwners = 1024

type ids struct{ user, group uint32 }

type owners struct {
	by    Ownership
	mu    sync.Mutex
	names map[ids]string
	ids   map[string]ids
}

func (o *owners) name(of ids) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if name, ok := o.names[of]; ok {
		return name
	}
	owner := fmt.Sprint(of.user)
	group := fmt.Sprint(of.group)
	if o.by != ByNumber { // an ACL has names also with NoOwners
		if u, err := user.LookupId(owner); err == nil {
			owner = u.Username
		}
		if g, err := user.LookupGroupId(group); err == nil {
			group = g.Name
		}
	}
	name := owner + ":" + group
	if len(o.names) < maxOwners {
		o.names[of] = name
	}
	return name
}

// OwnerIDs returns the arguments of chown for a Meta.Owner.
func (f *Folders) OwnerIDs(name string) (uid, gid int, err error) {
	o := &f.owners
	if o.by == NoOwners || name == "" {
		return -1, -1, nil
	}
	found, err := o.numbers(name)
	return int(found.user), int(found.group), err
}

func (o *owners) numbers(name string) (_ ids, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	found, ok := o.ids[name]
	if !ok {
		if found, err = lookUp(name); err == nil && len(o.ids) < maxOwners {
			o.ids[name] = found
		}
	}
	return found, err
}

func lookUp(name string) (ids, error) {
	owner, group, _ := strings.Cut(name, ":")
	if u, err := user.Lookup(owner); err == nil {
		owner = u.Uid
	}
	if g, err := user.LookupGroup(group); err == nil {
		group = g.Gid
	}
	uid, err := strconv.ParseUint(owner, 10, 32)
	if err != nil {
		return ids{}, fmt.Errorf("this device has no user %q; create it", owner)
	}
	gid, err := strconv.ParseUint(group, 10, 32)
	if err != nil {
		return ids{}, fmt.Errorf("this device has no group %q; create it", group)
	}
	return ids{uint32(uid), uint32(gid)}, nil
}
