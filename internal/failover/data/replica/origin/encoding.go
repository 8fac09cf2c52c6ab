package origin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
)

const (
	// Format is the version of state.json, and of all other files of the store.
	Format = 3
	// checksumField ends the state. Its value is the CRC-32 of all that precedes it.
	checksumField = `,"checksum":`
)

// Encode returns the text of state.json.
func Encode(s State) ([]byte, error) {
	s.Format = Format
	text, err := json.Marshal(s)
	return withChecksum(bytes.TrimSuffix(text, []byte("}"))), err
}

func withChecksum(fields []byte) []byte {
	return fmt.Appendf(bytes.Clone(fields), "%s%d}", checksumField, crc32.ChecksumIEEE(fields))
}

// Decode reads the text of any release. The caller must refuse a newer Format.
func Decode(text []byte) (s State, err error) {
	end := bytes.LastIndex(text, []byte(checksumField))
	if json.Unmarshal(text, &s) != nil || (end >= 0 && !bytes.Equal(text, withChecksum(text[:end]))) {
		return State{}, journal.ErrDamaged
	}
	if end >= 0 || s.Format > Format {
		return s, nil
	}
	// Only format 1 has no checksum. A later state whose checksum is lost must not pass for one of that format.
	var old format1Flags
	if s.Format != 1 || s.Phase != "" || json.Unmarshal(text, &old) != nil {
		return State{}, journal.ErrDamaged
	}
	s.enter(old.phase())
	return s, nil
}

// AsInJSON returns a text as it comes back from JSON, which replaces each byte that is not UTF-8. A path must pass
// through it before it is compared with a stored path.
func AsInJSON(text string) string { return string([]rune(text)) }

// format1Flags has the fields with which format 1 stored the phase.
type format1Flags struct {
	Whole   bool `json:"whole"`
	Author  bool `json:"author"`
	Unique  bool `json:"unique"`
	Filling bool `json:"filling"`
	Tainted bool `json:"tainted"`
}

func (f format1Flags) phase() Phase {
	switch {
	case f.Filling:
		return Filling
	case !f.Whole && f.Tainted:
		return Tainted
	case !f.Whole:
		return Foreign
	case f.Author && f.Unique:
		return Authoring
	case f.Author:
		return HandedOver
	case f.Unique:
		return Diverged
	}
	return Following
}
