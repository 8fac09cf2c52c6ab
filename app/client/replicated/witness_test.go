package replicated

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestDutyAfterTheCommandOfAnother(t *testing.T) {
	own := build{code: 1}
	self := api.Writer{Device: "a", Build: own.String(), Running: true}
	twin := api.Writer{Device: "b", Build: own.String(), Running: true}
	edited := api.Writer{Device: "b", Build: build{code: 2}.String(), Running: true}
	for what, c := range map[string]struct {
		writers []api.Writer
		want    duty
	}{
		"no writer":                {nil, handOverState},
		"the only writer":          {[]api.Writer{self}, handOverState},
		"a seal covers it":         {[]api.Writer{{Device: "b", Number: 5}}, noDuty},
		"a writer has ended":       {[]api.Writer{{Device: "b", Number: 4}}, handOverState},
		"a reader":                 {[]api.Writer{twin}, handOverState},
		"a reader with other code": {[]api.Writer{edited}, keepRecordOpen},
		"writers with one source":  {[]api.Writer{self, twin}, handOverState},
		"writers with two":         {[]api.Writer{self, edited}, keepRecordOpen},
	} {
		found := api.Writers{Object: api.Object{Number: 5}, Writers: c.writers, Self: "a"}
		if got := dutyAfter(found, 5, own); got != c.want {
			t.Errorf("%s: the duty is %d, want %d", what, got, c.want)
		}
	}
}
