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

// memory is the file with the ledgers. Without it, a restart repeats the open alarms, and loses the messages that wait.
type memory struct {
	path   string
	stored []byte // its content, as far as it is known
}

type ledgers struct {
	Shared ledger `json:"shared,omitzero"`
	Own    ledger `json:"own,omitzero"`
}

type memoryFile struct {
	Format int `json:"format"`
	ledgers
	// Announced has the open alarms of both ledgers in format 1.
	Announced []announced `json:"announced,omitempty"`
}

func encodeMemory(all ledgers) []byte {
	text, _ := json.Marshal(memoryFile{Format: memoryFormat, ledgers: all}) // it has only texts and numbers
	return text
}

func (m *memory) load() (ledgers, error) {
	m.stored = encodeMemory(ledgers{})
	text, err := smallfile.Read(m.path, maxMemoryBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return ledgers{}, nil
	}
	if err != nil {
		return ledgers{}, err
	}
	m.stored = text
	var file memoryFile
	err = json.Unmarshal(text, &file)
	isKnown := file.Format == 1 || file.Format == memoryFormat
	if err != nil || !isKnown {
		return ledgers{}, fmt.Errorf("%s is damaged, or belongs to a later release", m.path)
	}
	for _, x := range file.Announced {
		if x.Alone {
			file.Own.Open = append(file.Own.Open, x)
		} else {
			file.Shared.Open = append(file.Shared.Open, x)
		}
	}
	return file.ledgers, nil
}

// store writes only after a change, or after a failure.
func (m *memory) store(all ledgers) error {
	text := encodeMemory(all)
	if bytes.Equal(text, m.stored) {
		return nil
	}
	if err := smallfile.Replace(m.path, text); err != nil {
		return err
	}
	m.stored = text
	return nil
}
