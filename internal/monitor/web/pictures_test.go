package web

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"
	"os"
	"path/filepath"
	"testing"
)

// writeManualPictures puts the tops of some pictures in dir side by side, as the files for docs/pictures.
func writeManualPictures(t *testing.T, dir string) {
	t.Helper()
	const gap = 10
	for _, sheet := range []struct {
		name          string
		width, height int
		parts         []string
	}{
		{"web-desktop", 1440, 900, []string{"missing-1440-day"}},
		{"web-phone", 360, 800, []string{"fine-360-day", "night-360-day", "quorum-360-day", "eighteen-off-360-night"}},
	} {
		all := image.NewRGBA(image.Rect(0, 0, len(sheet.parts)*(sheet.width+gap)-gap, sheet.height))
		for i, name := range sheet.parts {
			file, err := os.ReadFile(filepath.Join(dir, name+".png"))
			if err != nil {
				t.Fatal(err)
			}
			part, err := png.Decode(bytes.NewReader(file))
			if err != nil {
				t.Fatal(err)
			}
			left := i * (sheet.width + gap)
			draw.Draw(all, image.Rect(left, 0, left+sheet.width, sheet.height), part, image.Point{}, draw.Src)
		}
		var out bytes.Buffer
		if err := png.Encode(&out, all); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, sheet.name+".png"), out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
