package outbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// This file notices damage, and tells people of it.

const (
	noteName = "damage.txt"
	// maxNoteBytes is the size from which the note gets no further lines.
	maxNoteBytes = 4096

	// A tag is an empty file that says something about a segment. No job depends on a tag, so none has a flush.
	//
	// tagNewest shows the loss of the newest segment. It is made after that segment is durable, and removed before it.
	tagNewest = "newest"
	// tagNoted keeps damage from being noted again, after a person has removed the note.
	tagNoted = "noted"
)

var tagName = regexp.MustCompile(`^(.+)\.([0-9a-f]{13})\.(` + tagNewest + `|` + tagNoted + `)$`)

func (f *folder) notePath() string { return filepath.Join(f.path, noteName) }

func (f *folder) tagPath(s segment, tag string) string { return filepath.Join(f.path, s.id()+"."+tag) }

func (f *folder) tag(s segment, tag string) error { return os.WriteFile(f.tagPath(s, tag), nil, 0o600) }

func (f *folder) untag(s segment, tag string) error { return os.RemoveAll(f.tagPath(s, tag)) }

// subjectOf names a chain for people.
func subjectOf(chain string) string {
	if chain == keysChain {
		return "the idempotency keys, which are no jobs"
	}
	return "the queue " + chain
}

// describeDamage returns "" if a segment is whole. Its records should reach up to end, which is 0 if that is unknown.
func describeDamage(s segment, found content, end uint64) string {
	reached := s.first - 1
	if n := len(found.records); n > 0 {
		reached = found.records[n-1].position
	}
	lost := max(reached, end) - (s.first - 1) - uint64(len(found.records))
	switch {
	case found.spoiledBytes > 0 && (lost == 0 || s.chain == keysChain):
		return fmt.Sprintf("%s: %d bytes of the file %s are damaged", subjectOf(s.chain), found.spoiledBytes, s.fileName())
	case found.spoiledBytes > 0:
		return fmt.Sprintf("%s: %d bytes of the file %s are damaged, and the number of lost jobs is at least %d", subjectOf(s.chain), found.spoiledBytes, s.fileName(), lost)
	case reached < end:
		return fmt.Sprintf("%s: a file is missing after %s", subjectOf(s.chain), s.fileName())
	}
	return ""
}

// noteOnce notes the first damage of a segment.
func (f *folder) noteOnce(s segment, text string) error {
	if _, err := os.Lstat(f.tagPath(s, tagNoted)); err == nil {
		return nil
	}
	if err := f.noteDamage(text); err != nil {
		return err
	}
	return f.tag(s, tagNoted)
}

// noteMissingFiles notes the loss of a chain's oldest or newest segment, and removes the tags that are outdated.
func (f *folder) noteMissingFiles(chains map[string][]segment, entries []fs.DirEntry) (err error) {
	for name, segments := range chains {
		// The oldest segment that is needed always says where its chain begins.
		if !slices.ContainsFunc(segments, func(s segment) bool { return s.gone > 0 }) {
			err = errors.Join(err, f.noteOnce(segments[0], subjectOf(name)+": the oldest file is missing"))
		}
	}
	for _, entry := range entries {
		parts := tagName.FindStringSubmatch(entry.Name())
		if parts == nil {
			continue
		}
		chain := parts[1]
		first, _ := strconv.ParseUint(parts[2], 16, 64) // The pattern admits only numbers that fit.
		switch judgeTag(parts[3], first, chains[chain]) {
		case tagHolds:
			continue
		case tagShowsLoss:
			if err := f.noteDamage(subjectOf(chain) + ": the newest file is missing"); err != nil {
				return err
			}
		}
		err = errors.Join(err, os.Remove(filepath.Join(f.path, entry.Name())))
	}
	return err
}

// tagVerdict is what a tag means beside the segments that are on the card.
type tagVerdict int

const (
	tagHolds tagVerdict = iota
	tagOutdated
	tagShowsLoss
)

// judgeTag judges a tag of the segment that begins at first. The segments of its chain are given oldest first.
func judgeTag(tag string, first uint64, segments []segment) tagVerdict {
	if tag == tagNoted {
		if slices.ContainsFunc(segments, func(s segment) bool { return s.first == first }) {
			return tagHolds
		}
		return tagOutdated
	}
	if len(segments) == 0 {
		return tagShowsLoss
	}
	switch newest := segments[len(segments)-1].first; {
	case newest < first:
		return tagShowsLoss
	case newest > first:
		return tagOutdated // A power cut can leave the tag on an earlier segment.
	}
	return tagHolds
}

// noteDamage adds a line to the note, whose existence is the finding. On a full card an empty note has to do.
func (f *folder) noteDamage(text string) error {
	file, err := os.OpenFile(f.notePath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err == nil && info.Size() < maxNoteBytes {
		if _, err = fmt.Fprintln(file, time.Now().UTC().Format(time.RFC3339), text); isCardFull(err) {
			err = nil
		}
	}
	return errors.Join(err, file.Sync(), file.Close(), f.flush())
}
