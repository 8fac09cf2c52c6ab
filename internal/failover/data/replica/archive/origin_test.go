package archive

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

func TestOriginKnowsOnlyItsWholeExports(t *testing.T) {
	own := Origin{Cluster: "1", Service: "ha", DataID: "a"}
	exportOf := func(o Origin) []byte {
		var out bytes.Buffer
		w := NewWriter(&out, []string{"/srv/ha"}, time.Now(), o)
		if err := errors.Join(w.Add(tree.Op{Verb: tree.Put, Path: "0", Meta: tree.Meta{Kind: tree.Dir, Owner: "0:0"}}), w.Close()); err != nil {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	if _, err := w.Write(exportOf(own)); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		file  []byte
		isOwn bool
	}{
		"its own":         {exportOf(own), true},
		"compressed":      {zipped.Bytes(), true},
		"another cluster": {exportOf(Origin{Cluster: "12", Service: "ha", DataID: "a"}), false},
		"another service": {exportOf(Origin{Cluster: "1", Service: "db", DataID: "a"}), false},
		"other data":      {exportOf(Origin{Cluster: "1", Service: "ha", DataID: "b"}), false},
		"cut off":         {exportOf(own)[:1536], false},
		"no checksum":     {zipped.Bytes()[:zipped.Len()-4], false},
		"empty":           {nil, false},
		"zeros":           {make([]byte, recordBytes), false},
	} {
		if got := own.HasWritten(io.NewSectionReader(bytes.NewReader(c.file), 0, int64(len(c.file)))); got != c.isOwn {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestExportWithoutOriginIsReadButNotKnown(t *testing.T) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, h := range []*tar.Header{
		{Typeflag: tar.TypeDir, Name: "srv/app", Mode: 0o755, PAXRecords: map[string]string{"comment": "edgeraft export"}},
		{Typeflag: tar.TypeReg, Name: "srv/app/db", Mode: 0o644},
		{Typeflag: tar.TypeDir, Name: "srv/app", Mode: 0o755, PAXRecords: map[string]string{"comment": "end of edgeraft export"}},
	} {
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := unpack(out.Bytes(), folders); err != nil {
		t.Error(err)
	}
	if (Origin{DataID: "a"}).HasWritten(io.NewSectionReader(bytes.NewReader(out.Bytes()), 0, int64(out.Len()))) {
		t.Error("it would be replaced")
	}
}
