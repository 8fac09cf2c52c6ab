package profile

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
)

// keyedBytes is the length of a keyed hash, which only has to tell two contents apart.
const keyedBytes = 12

// Sum returns the Sum of a Setting with this content.
func Sum(content string) string {
	sum := sha256.Sum256([]byte(content))
	return hex.EncodeToString(sum[:])
}

// Keyed returns the profile in the form that may leave the device. Without the key, nobody can test a guess
// of a password against it, or see that two settings are equal.
func (p Profile) Keyed(key []byte) Profile {
	parts := slices.Clone(p.Parts)
	for i := range parts {
		settings := slices.Clone(parts[i].Settings)
		for j, s := range settings {
			settings[j].Sum = keyed(key, parts[i].Name, s.Name, s.Sum)
		}
		parts[i].Settings = settings
		parts[i].Named = slices.Clone(parts[i].Named)
		for j, f := range parts[i].Named {
			parts[i].Named[j].Sum = keyed(key, parts[i].Name, f.Name, f.Sum)
		}
	}
	p.Parts = parts
	return p
}

func keyed(key []byte, part, name, sum string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(part + "\x00" + name + "\x00" + sum))
	return hex.EncodeToString(mac.Sum(nil)[:keyedBytes])
}

// Revision changes with each program, mount and setting.
func (p Profile) Revision() string {
	text, _ := json.Marshal(p) // texts and numbers always encode
	return Sum(string(text))
}
