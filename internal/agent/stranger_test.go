package agent

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/seal"
)

func TestMemberThatHasForgottenItsBootsIsNoStranger(t *testing.T) {
	for refusal, isStranger := range map[error]bool{nil: false, seal.ErrOldBoot: false, seal.ErrInvitation: true, seal.ErrAuth: true} {
		if got := strangerOf("10.0.0.3:7521", refusal); (got.From != "") != isStranger {
			t.Errorf("%v: %+v", refusal, got)
		}
	}
}
