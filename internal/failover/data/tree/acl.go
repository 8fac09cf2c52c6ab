package tree

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"
	"strings"
)

// The format of an ACL in an extended attribute: linux/posix_acl_xattr.h.
const (
	aclVersion     = 2
	aclHeaderBytes = 4
	aclEntryBytes  = 8
	aclNoID        = 1<<32 - 1

	tagOwner      = 0x01
	tagUser       = 0x02
	tagOwnerGroup = 0x04
	tagGroup      = 0x08
	tagMask       = 0x10
	tagOther      = 0x20
)

var (
	tagWords = map[uint16]string{tagOwner: "user", tagUser: "user", tagOwnerGroup: "group", tagGroup: "group", tagMask: "mask", tagOther: "other"}
	// permissionWords is in the order of the bits.
	permissionWords = []string{"---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx"}
)

type aclEntry struct {
	tag, permissions uint16
	name             string // of a tagUser or tagGroup
	id               uint32
}

func isNamed(tag uint16) bool { return tag == tagUser || tag == tagGroup }

// aclText sorts by name, so the text is equal on devices whose users have other numbers.
func (o *owners) aclText(stored string) string {
	var entries []aclEntry
	for b := []byte(stored)[min(aclHeaderBytes, len(stored)):]; len(b) >= aclEntryBytes; b = b[aclEntryBytes:] {
		e := aclEntry{tag: binary.LittleEndian.Uint16(b), permissions: binary.LittleEndian.Uint16(b[2:]) & 7}
		switch id := binary.LittleEndian.Uint32(b[4:]); e.tag {
		case tagUser:
			e.name, _, _ = strings.Cut(o.name(ids{user: id}), ":")
		case tagGroup:
			_, e.name, _ = strings.Cut(o.name(ids{group: id}), ":")
		}
		entries = append(entries, e)
	}
	sort.SliceStable(entries, func(i, j int) bool {
		return cmp.Or(cmp.Compare(entries[i].tag, entries[j].tag), cmp.Compare(entries[i].name, entries[j].name)) < 0
	})
	var text strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&text, "%s:%s:%s\n", tagWords[e.tag], e.name, permissionWords[e.permissions])
	}
	return text.String()
}

// parseACL returns nil for a text that is no valid ACL.
func parseACL(text string) (entries []aclEntry) {
	var seen uint16
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), ":")
		if len(fields) != 3 {
			return nil
		}
		e := aclEntry{name: fields[1], id: aclNoID}
		for tag, word := range tagWords {
			if word == fields[0] && isNamed(tag) == (e.name != "") {
				e.tag = tag
			}
		}
		permissions := slices.Index(permissionWords, fields[2])
		if e.tag == 0 || permissions < 0 || (seen&e.tag != 0 && !isNamed(e.tag)) {
			return nil
		}
		e.permissions = uint16(permissions)
		seen |= e.tag
		entries = append(entries, e)
	}
	const required = tagOwner | tagOwnerGroup | tagOther
	if seen&required != required || (seen&(tagUser|tagGroup) != 0 && seen&tagMask == 0) {
		return nil
	}
	return entries
}

// storedACL undoes aclText, with the numbers of this device.
func (o *owners) storedACL(text string) (string, error) {
	entries := parseACL(text)
	for i, e := range entries {
		var found ids
		var err error
		switch e.tag {
		case tagUser:
			found, err = o.numbers(e.name + ":0")
			entries[i].id = found.user
		case tagGroup:
			found, err = o.numbers("0:" + e.name)
			entries[i].id = found.group
		}
		if err != nil {
			return "", fmt.Errorf("its ACL cannot follow: %w", err)
		}
	}
	sort.SliceStable(entries, func(i, j int) bool {
		return cmp.Or(cmp.Compare(entries[i].tag, entries[j].tag), cmp.Compare(entries[i].id, entries[j].id)) < 0
	})
	b := binary.LittleEndian.AppendUint32(nil, aclVersion)
	for _, e := range entries {
		b = binary.LittleEndian.AppendUint16(b, e.tag)
		b = binary.LittleEndian.AppendUint16(b, e.permissions)
		b = binary.LittleEndian.AppendUint32(b, e.id)
	}
	return string(b), nil
}

// ModeWithoutACL returns the mode for a copy that lacks the ACL. It gives nobody more access than the
// entry does. The group bits of Mode would: they are the mask of the ACL.
func (m Meta) ModeWithoutACL() uint32 {
	mask := m.Mode >> 3 & 7
	group := mask
	other := m.Mode & 7
	for name, value := range m.Attributes.All() {
		if name != AccessACL {
			continue
		}
		for _, e := range parseACL(value) {
			granted := uint32(e.permissions) & mask
			if e.tag == tagOwnerGroup || e.tag == tagUser {
				group &= granted
			}
			if isNamed(e.tag) {
				other &= granted
			}
		}
	}
	return m.Mode&^0o77 | group<<3 | other
}
