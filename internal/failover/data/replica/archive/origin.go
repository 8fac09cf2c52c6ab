package archive

import (
	"archive/tar"
	"errors"
	"io"
	"strings"
)

// Origin says whose data an export has.
type Origin struct {
	Cluster string // the ID
	Service string
	// DataID names a saved state, or is the ID of the api.DataSet. That changes whenever a person gives the service
	// other data, which may be older or empty. It is "" if it is unknown.
	DataID string
}

// comment is the comment of an export's first entry. A record of its own would make GNU tar warn.
func (o Origin) comment() string {
	return firstComment + " of " + o.Service + " in the cluster " + o.Cluster + ", data " + o.DataID
}

// hasFirstComment also recognizes a stored export whose comment names no origin.
func hasFirstComment(h *tar.Header) bool {
	return strings.HasPrefix(h.PAXRecords[commentRecord], firstComment)
}

// HasWritten reports whether a file is a whole export of this origin. Of any other file it reads only the first entry.
func (o Origin) HasWritten(file *io.SectionReader) bool {
	if o.DataID == "" {
		return false
	}
	marked := false
	err := scan(file, func(_ int, h *tar.Header, _ io.Reader) error {
		if !marked && h.PAXRecords[commentRecord] != o.comment() {
			return errors.New("it has another origin")
		}
		marked = true
		return nil
	})
	return marked && err == nil
}
