package alarm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	memoryFormat   = 2
	maxMemoryBytes = 4 << 20
)

// memory is the file with the books. Without it, a restart repeats the open alarms, and loses the messages that wait.
type memory struct {
	path   string
	stored []byte // its content, as far as it is known
}

type books struct {
	Shared book `json:"shared,omitzero"`
	Own    book `json:"own,omitzero"`
}

type memoryFile struct {
	Format int `json:"format"`
	books
	// Announced has the open alarms of both books in format 1.
	Announced []announced `json:"announced,omitempty"`
}

func encodeMemory(b books) []byte {
	text, _ := json.Marshal(memoryFile{Format: memoryFormat, books: b}) // it has only texts and numbers
	return text
}

func (m *memory) load() (books, error) {
	m.stored = encodeMemory(books{})
	text, err := smallfile.Read(m.path, maxMemoryBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return books{}, nil
	}
	if err != nil {
		return books{}, err
	}
	m.stored = text
	var file memoryFile
	if err := json.Unmarshal(text, &file); err != nil || file.Format < 1 || file.Format > memoryFormat {
		return books{}, fmt.Errorf("%s is damaged, or belongs to a later release", m.path)
	}
	for _, x := range file.Announced {
		if x.Alone {
			file.Own.Open = append(file.Own.Open, x)
		} else {
			file.Shared.Open = append(file.Shared.Open, x)
		}
	}
	return file.books, nil
}

// store writes only after a change, or after a failure.
func (m *memory) store(b books) error {
	text := encodeMemory(b)
	if bytes.Equal(text, m.stored) {
		return nil
	}
	if err := smallfile.Replace(m.path, text); err != nil {
		return err
	}
	m.stored = text
	return nil
}
