package health

import (
	"slices"
	"strings"
	"testing"
)

func TestEachFindingHasAShortTitleAndOneCommand(t *testing.T) {
	const width = 80
	programs := []string{"edgeraft", "sudo", "systemctl", "journalctl", "timedatectl", "dmesg", "df", "ping", "ip", "free"}
	for _, c := range cases { // TestJudge checks that they cover the tables
		all, _ := Judge(c.facts)
		for _, x := range all {
			if len(x.Text) > width || strings.Contains(x.Text, ". ") {
				t.Errorf("%s: the title is not one sentence of up to %d characters: %s", x.Code, width, x.Text)
			}
			command, remark, _ := strings.Cut(x.Next, "   (")
			program, _, _ := strings.Cut(command, " ")
			hasProse := strings.ContainsAny(command, ",;()") || strings.Contains(command, "  ")
			if hasProse || !slices.Contains(programs, program) {
				t.Errorf("%s: this is not one command: %s", x.Code, command)
			}
			if remark != "" && !strings.HasSuffix(remark, ")") {
				t.Errorf("%s: something follows the remark: %s", x.Code, x.Next)
			}
		}
	}
	for _, kinds := range []map[string]warningKind{kindsOfCodes, kindsOfCauses} {
		for _, kind := range kinds {
			if title := strings.NewReplacer("SERVICE", "home-assistant", "DEVICE", "raspberrypi").Replace(kind.title); len(title) > width {
				t.Errorf("the title is too long: %s", title)
			}
		}
	}
}
