// Package memory stores the reconcile.Memory of a supervisor, which is its only writer.
//
// The file is in /run, because it changes with each restart of a part. The card has a copy, which follows only the
// changes that count after a boot.
package memory

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	fileName = "parts.json"
	// addedName is the request of `service add`. It has a new text each time.
	addedName = "added"
	maxBytes  = 4 << 20
)

// File is that of one service. It is not safe for concurrent use.
type File struct {
	Root failover.Root
	Name string

	written []byte
	copied  *reconcile.Memory // to the card
}

func (f *File) inRun(name string) string {
	return f.Root.Path(filepath.Join(failover.RuntimeDir, f.Name, name))
}

func (f *File) onCard(name string) string {
	return f.Root.Path(filepath.Join(failover.AcceptedDir, f.Name, name))
}

// read prefers the file of this boot.
func read[T any](f *File, name string) (T, error) {
	var value, lasting T
	if smallfile.ReadJSON(f.inRun(name), maxBytes, &value) == nil {
		return value, nil
	}
	err := smallfile.ReadJSON(f.onCard(name), maxBytes, &lasting)
	return lasting, err
}

// Load returns fs.ErrNotExist if the last supervisor was of an earlier release, or if there was none. See Inherit.
func (f *File) Load() (reconcile.Memory, error) {
	if len(f.formerFiles()) > 0 {
		return reconcile.Memory{}, fs.ErrNotExist
	}
	return read[reconcile.Memory](f, fileName)
}

// Store writes only what differs, so a call after an error completes it.
func (f *File) Store(m reconcile.Memory) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return errors.Join(f.write(text), f.copyToCard(m, text))
}

func (f *File) write(text []byte) error {
	if bytes.Equal(text, f.written) {
		return nil
	}
	if err := os.MkdirAll(f.inRun(""), 0o755); err != nil {
		return err
	}
	if err := smallfile.Replace(f.inRun(fileName), text); err != nil {
		return err
	}
	f.written = text
	return nil
}

func (f *File) copyToCard(m reconcile.Memory, text []byte) error {
	if f.copied != nil && f.copied.SameAfterBoot(m) {
		return nil
	}
	if err := smallfile.Replace(f.onCard(fileName), text); err != nil {
		return err
	}
	for _, path := range f.formerFiles() {
		if err := smallfile.Remove(path); err != nil {
			return err
		}
	}
	f.copied = &m
	return nil
}

// RequestStart has the next supervisor start all parts, with the images that their tags name.
func (f *File) RequestStart() error {
	return smallfile.Replace(f.onCard(addedName), []byte(rand.Text()))
}

// LastRequest returns reconcile.Facts.AddRequest.
func (f *File) LastRequest() (string, error) {
	text, err := smallfile.Read(f.onCard(addedName), maxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(text), err
}

// Held returns the parts of a service that wait for a person on this device.
func Held(root failover.Root, name string) []string {
	f := &File{Root: root, Name: name}
	m, err := f.Load()
	if err != nil {
		return nil
	}
	return m.Held()
}

// AllHeld is Held for all services of this device.
func AllHeld() (parts []string) {
	for _, name := range failover.AcceptedNames() {
		parts = append(parts, Held("", name)...)
	}
	return parts
}
