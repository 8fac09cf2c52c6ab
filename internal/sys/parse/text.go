package parse

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Text decodes a file as editors on Windows save it: UTF-8 or UTF-16 with a byte order mark. Without
// a mark the bytes stay as they are.
func Text(data []byte) string {
	var order binary.ByteOrder
	switch text := string(data); {
	case len(data)%2 == 0 && strings.HasPrefix(text, "\xff\xfe"):
		order = binary.LittleEndian
	case len(data)%2 == 0 && strings.HasPrefix(text, "\xfe\xff"):
		order = binary.BigEndian
	default:
		return strings.TrimPrefix(text, "\ufeff")
	}
	var units []uint16
	for i := 2; i < len(data); i += 2 {
		units = append(units, order.Uint16(data[i:]))
	}
	return string(utf16.Decode(units))
}

// Name returns the indexes of the names that a text may mean. An exact match hides those without the
// suffix, such as ".service", and these hide the matches in another case.
func Name(text, suffix string, names []string) (found []int) {
	bare := strings.TrimSuffix(strings.TrimSpace(text), suffix)
	for _, matches := range []func(string) bool{
		func(name string) bool { return name == text },
		func(name string) bool { return name == bare },
		func(name string) bool { return strings.EqualFold(name, bare) },
	} {
		for i, name := range names {
			if name != "" && matches(name) {
				found = append(found, i)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}
