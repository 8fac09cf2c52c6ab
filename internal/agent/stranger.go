package agent

import (
	"errors"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// strangerOf describes the sender of the last refused packet, unless that is a known device with an old count
// of boots. Such a device is told so, and then corrects its count or reports that it is a clone. One whose data
// lies in memory sends such packets at each boot.
func strangerOf(from string, refusal error) health.Stranger {
	if refusal == nil || errors.Is(refusal, seal.ErrOldBoot) {
		return health.Stranger{}
	}
	return health.Stranger{From: from, Reason: refusal.Error(), SameKey: errors.Is(refusal, seal.ErrAuth)}
}
