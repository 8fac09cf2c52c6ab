package filesync

import (
	"os/user"
	"strconv"
)

// owners caches the names of users and groups by their IDs. An ID without a name has the number as
// text.
type owners struct{ user, group func(id uint32) string }

func newOwners() owners {
	return owners{
		user: cached(func(id string) string {
			if u, err := user.LookupId(id); err == nil {
				return u.Username
			}
			return id
		}),
		group: cached(func(id string) string {
			if g, err := user.LookupGroupId(id); err == nil {
				return g.Name
			}
			return id
		}),
	}
}

func cached(nameOf func(id string) string) func(id uint32) string {
	names := map[uint32]string{}
	return func(id uint32) string {
		if _, known := names[id]; !known {
			names[id] = nameOf(strconv.FormatUint(uint64(id), 10))
		}
		return names[id]
	}
}

// idsOf returns the IDs of an owner and a group. For an unknown name it returns -1, with which
// chown does not change the ID.
func idsOf(owner, group string) (uid, gid int) {
	if u, err := user.Lookup(owner); err == nil {
		owner = u.Uid
	}
	if g, err := user.LookupGroup(group); err == nil {
		group = g.Gid
	}
	return idOf(owner), idOf(group)
}

func idOf(text string) int {
	id, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return -1
	}
	return int(id)
}
