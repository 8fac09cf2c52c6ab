package archive

import (
	"archive/tar"
	"errors"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// The records in which GNU tar and bsdtar store attributes and ACLs.
const attributeRecord = "SCHILY.xattr."

var aclRecords = map[string]string{tree.AccessACL: "SCHILY.acl.access", tree.DefaultACL: "SCHILY.acl.default"}

// putAttributes also narrows the mode, so that a tar without --acls gives nobody more access.
func putAttributes(h *tar.Header, m tree.Meta) {
	h.Mode = int64(m.ModeWithoutACL())
	for name, value := range m.Attributes.All() {
		if h.PAXRecords == nil {
			h.PAXRecords = map[string]string{}
		}
		if record, isACL := aclRecords[name]; isACL {
			h.PAXRecords[record] = value
		} else {
			h.PAXRecords[attributeRecord+attributeEscapes.Replace(name)] = value
		}
	}
}

// The name of a record cannot have "=". GNU tar escapes it in this way.
var (
	attributeEscapes   = strings.NewReplacer("%", "%25", "=", "%3D")
	attributeUnescapes = strings.NewReplacer("%25", "%", "%3D", "=")
)

// takeAttributes undoes putAttributes. It leaves out the attributes that do not follow.
func takeAttributes(h *tar.Header, m *tree.Meta) (err error) {
	values := map[string]string{}
	for record, value := range h.PAXRecords {
		name, ok := strings.CutPrefix(record, attributeRecord)
		name = attributeUnescapes.Replace(name)
		text, isACL := aclRecords[name]
		if ok && isACL && h.PAXRecords[text] == "" {
			return errors.New("its ACL has only the numbers of another system; make the archive with tar --acls")
		}
		if ok && !isACL && tree.IsReplicated(name) {
			values[name] = value
		}
	}
	for name, record := range aclRecords {
		entries := strings.FieldsFunc(h.PAXRecords[record], func(r rune) bool { return r == ',' || r == '\n' })
		const plainEntries = 3 // which say no more than the mode
		if len(entries) == 0 || (name == tree.AccessACL && len(entries) == plainEntries) {
			continue
		}
		for _, entry := range entries {
			fields := append(strings.FieldsFunc(entry, func(r rune) bool { return r == '\t' || r == '#' }), "")
			parts := append(strings.Split(strings.TrimSpace(fields[0]), ":"), "", "") // bsdtar appends the number
			values[name] += strings.Join(parts[:3], ":") + "\n"
			if name == tree.AccessACL {
				m.Mode = withEntry(m.Mode, parts[0], parts[2])
			}
		}
	}
	m.Attributes, err = tree.NewAttributes(values)
	return err
}

// withEntry sets the bits of a mode that stand for the mask or for others, as acl(5) has it.
func withEntry(mode uint32, tag, permissions string) uint32 {
	shift, ok := map[string]int{"mask": 3, "other": 0}[tag]
	if !ok {
		return mode
	}
	mode &^= 7 << shift
	for i, letter := range "xwr" {
		if strings.ContainsRune(permissions, letter) {
			mode |= 1 << (shift + i)
		}
	}
	return mode
}
