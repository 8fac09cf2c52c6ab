package qr

import (
	"image"
	"image/color"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// A reader of QR codes reads the drawn text, at every size.
func TestReadable(t *testing.T) {
	testenv.Command(t, "zbarimg", "zbar-tools")
	const link = "http://192.168.1.21:7521/#qj57dpldw65bi4trln7gandp"
	for _, text := range []string{"a", link[:17], link[:18], link, link + link[:28], (link + link + link)[:106]} {
		drawn, err := Draw(text)
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "code.png")
		paint(t, drawn, file)
		out, err := exec.Command("zbarimg", "--quiet", "--raw", file).Output()
		if got := strings.TrimSuffix(string(out), "\n"); err != nil || got != text {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}

// paint makes a picture of the terminal with the code.
func paint(t *testing.T, drawn, file string) {
	t.Helper()
	const scale = 4
	rows := strings.Split(strings.TrimSpace(strings.NewReplacer("\x1b[30;107m", "", "\x1b[0m", "").Replace(drawn)+"."), "\n")
	rows = rows[:len(rows)-1]
	picture := image.NewGray(image.Rect(0, 0, 60*scale, 60*scale))
	for i := range picture.Pix {
		picture.Pix[i] = 255
	}
	for y, row := range rows {
		for x, r := range []rune(row) {
			for i := range scale * scale {
				px, py := (x+4)*scale+i%scale, (2*y+4)*scale+i/scale
				if r == '█' || r == '▀' {
					picture.SetGray(px, py, color.Gray{})
				}
				if r == '█' || r == '▄' {
					picture.SetGray(px, py+scale, color.Gray{})
				}
			}
		}
	}
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := png.Encode(f, picture); err != nil {
		t.Fatal(err)
	}
}
