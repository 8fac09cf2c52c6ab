package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/fetch"
)

// handOut answers fetch.Topic. It reads root's consent anew, which changes without a restart.
func (p *project) handOut(ctx context.Context, _ string, _ []byte) ([]byte, error) {
	accepted, err := failover.LoadAccepted(p.name)
	if err != nil {
		return nil, err
	}
	if !accepted.AllowFetch || p.defined() == nil { // without a definition, the call is not only root's
		return nil, fmt.Errorf("it does not hand out its files; to allow that, type there: sudo edgeraft service add %s --allow-fetch", p.name)
	}
	p.adopt(ctx) // `docker compose up -d` may have ended a moment ago
	current := p.Load()
	spec := current.Spec()
	if sum, err := compose.Sum(spec); err != nil || sum != spec.ComposeSum || new(variablesWatch).changed(ctx, spec) {
		return nil, fmt.Errorf("its files were changed, and the change is not in use; first type there: sudo edgeraft service add %s", p.name)
	}
	decided := p.reconciler.refresh(ctx)
	if decided.Unfit != nil {
		return nil, decided.Unfit
	}
	images, err := current.NamedImages(ctx, decided.KeptImages)
	if err != nil {
		return nil, err
	}
	bundle, err := fetch.Pack(spec, images)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(bundle)
	if len(text) > api.MaxRelayBytes {
		return nil, errors.New("its files are too large; copy them yourself")
	}
	return text, err
}
