package parse

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"slices"
	"testing"
	"time"
	"unicode/utf16"
)

const day = 24 * time.Hour

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1w": 7 * day, "5min": 5 * time.Minute, "1 day": day, "1d12h": 36 * time.Hour, "24H": day, " 30\r": 30 * time.Second,
		"-1d": -day, "1\u00a0h": time.Hour, "2 Hours 30 mins": 150 * time.Minute,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-", "1M", "1 month", "1h30", "1,5h", "1:30", "1 000", "1d-1h", "1e3", "15000w15000w"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestSize(t *testing.T) {
	for text, want := range map[string]int64{
		"65536": 65536, "64K": 65536, "1.5 MiB": 3 << 19, "2MB": 2e6, "1.1kb": 1100,
		"": 0, "65.536": 0, "1,5M": 0, "-1": 0, "1M1": 0, "1x": 0, "99999999999G": 0,
	} {
		if got, err := Size(text); got != want || (err == nil) != (want != 0) {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestHostPort(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.7": "10.0.0.7:7521", "attic": "attic:7521", "attic:1": "attic:1", "8000": ":8000", "[::1]": "[::1]:7521",
		"fe80::1%eth0": "[fe80::1%eth0]:7521", "fd00::1:7521": "fd00::1:7521", "10.0.0.7/24": "10.0.0.7/24",
	} {
		if got := HostPort(text, "7521"); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestPath(t *testing.T) {
	t.Chdir(t.TempDir())
	for text, want := range map[string]string{"~/er": "/home/pi/er", "~": "/home/pi", "a/~": "a/~", "": ""} {
		if got, err := Path(text, "/home/pi"); got != want || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	if got, err := Path("~/er", ""); err == nil {
		t.Errorf("without a home: %q", got)
	}
	if err := os.MkdirAll("~/er", 0o700); err != nil {
		t.Fatal(err)
	}
	if got, _ := Path("~/er", "/home/pi"); got != "~/er" {
		t.Errorf("existing data are left behind for %q", got)
	}
}

func TestName(t *testing.T) {
	names := []string{"mosquitto", "Wiki", "wiki", "x.service", "x"}
	for text, want := range map[string][]int{"Mosquitto.service": {0}, "wiki": {2}, "WIKI": {1, 2}, "x.service": {3}, "mosq": nil} {
		if got := Name(text, ".service", names); !slices.Equal(got, want) {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
}

// randomText returns up to eight characters of an alphabet.
func randomText(r *rand.Rand, alphabet string) string {
	letters := []rune(alphabet)
	text := make([]rune, 1+r.IntN(8))
	for i := range text {
		text[i] = letters[r.IntN(len(letters))]
	}
	return string(text)
}

func TestDurationProperties(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		text := randomText(r, "0159.-+ hmsd")
		got, err := Duration(text)
		if want, invalid := time.ParseDuration(text); invalid == nil && (err != nil || got != want) {
			t.Fatalf("%q: %v, %v; package time reads %v", text, got, err, want)
		}
		want := time.Duration(r.IntN(1e7)) * time.Minute
		text = fmt.Sprintf("%dw %d Days%dH %d min", want/(7*day), want/day%7, want/time.Hour%24, want/time.Minute%60)
		if got, err := Duration(text); err != nil || got != want {
			t.Fatalf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestAnyPasswordSurvives(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for range 5000 {
		password := randomText(r, `xy^ ä[]@:/?#%\"🔑`)
		for _, typed := range []string{"u:" + password, url.UserPassword("u", password).String()} {
			rest, login := Login("mqtt://" + typed + "@[::1]:1883")
			if got, _ := login.Password(); got != password || login.Username() != "u" || rest != "mqtt://[::1]:1883" {
				t.Fatalf("%q: %q at %q", typed, got, rest)
			}
		}
		var little, big []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + password)) {
			little = binary.LittleEndian.AppendUint16(little, unit)
			big = binary.BigEndian.AppendUint16(big, unit)
		}
		for _, file := range [][]byte{[]byte(password), []byte("\ufeff" + password), little, big} {
			if got := Text(file); got != password {
				t.Fatalf("% x: %q, want %q", file, got, password)
			}
		}
	}
}
