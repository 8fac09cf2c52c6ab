package profile

import (
	"strings"
	"testing"
)

func TestOrderOfImageVersions(t *testing.T) {
	for _, chain := range []string{
		"2025.12.5 2026.1.0.dev202512200231 2026.1.0b3 2026.1.0b10 2026.1.0 2026.1.1 2026.10.0",
		"3.2.dev7 3.2a1 3.2a2.dev5 3.2a2 3.2b2 3.2b2.post3.dev1 3.2b2.post3 3.2rc1 3.2 3.3.dev1 1!0.1",
		"2.4.0-alpha 2.4.0-alpha.3 2.4.0-beta 2.4.0-beta.9 v2.4.0-beta.12 2.4.0-rc.1 2.4.0+build.7 2.4.1-anything",
		"17.6-alpine 18beta1-alpine 18rc1-alpine 18.0-alpine 18.1-trixie",
		"8.0-RC1-alpine 8.0-rc2-alpine 8.0-alpine",
		"4.6.2-r0-ls301 4.6.2-r1-ls302 4.6.3-r0-ls303",
		"1.0~rc1 1.0",
		"1.0.0-2 1.0.0-11",
		"2025-12-31 2026-01-09 2026-01-10",
		"20251231 20260101",
	} {
		ordered := strings.Fields(chain)
		for i, a := range ordered {
			for j, b := range ordered {
				byLabel := Program{Version: a, Built: int64(j + 1)}.OlderThan(Program{Version: b, Built: int64(i + 1)})
				byTag := Program{Tag: a}.OlderThan(Program{Tag: b})
				if byLabel != (i < j) || byTag != (i < j) {
					t.Errorf("%s is older than %s: %t as a label, %t as a tag", a, b, byLabel, byTag)
				}
			}
		}
	}
}

func TestUncertainVersionsRankAndDoNotBlock(t *testing.T) {
	for _, pair := range []string{
		"1.2.3 1.2.3-1", "1.2.3 1.2.3-r1", "1.2.3-dev 1.2.3-beta", "1.2.3-rc9 1.2.3-rc10", // the standards disagree
		"1.2.3 1.2.3-alpine", "1.2.3-ls99 1.2.3-ls100", "1.2.3 1.2.3-5-g0a1b2c3", "1.2.3+1 1.2.3+2",
		"1.2.3 1.2.3-a123456", "1.2.3-1234567 1.2.3-7654321", "1234567 7654321", "12b3456 99", "nightly 2.0",
	} {
		a, b, _ := strings.Cut(pair, " ")
		x := Program{Version: a, Built: 1}
		y := Program{Version: b, Built: 2}
		if x.OlderThan(y) || y.OlderThan(x) {
			t.Errorf("%s have an order", pair)
		}
		if !x.Lags(y) || !y.Lags(x) {
			t.Errorf("%s rank alike", pair)
		}
	}
}

func TestFloatingTagHasNoOrder(t *testing.T) {
	for _, exact := range []string{"17.2", "17.3rc1", "17.post1"} {
		if compareTags("17", exact) != 0 || compareTags(exact, "17") != 0 {
			t.Errorf("17 and %s have an order", exact)
		}
	}
}
