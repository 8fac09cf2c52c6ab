package app

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
)

func TestIdempotencyKeyOutlastsItsFence(t *testing.T) {
	n := newStackedNode(t)
	n.must(n.UseLevel(t.Context(), lock.LevelSubscriptions))
	s := n.program("own")
	first := s.hold("own-0")
	sold := s.expect("PUT /v1/kv/own-sold"+first+" 1", 200, "", "Idempotency-Key: before")
	s.expect("PUT /v1/kv/own-here"+first+"&ephemeral=true 1", 200, "", "Idempotency-Key: ephemeral")
	s.expect("POST /v1/locks/own-0/release?"+first[strings.Index(first, "token="):], 200, "")
	for range 2 {
		s.expect("PUT /v1/kv/own-late"+first+" 2", 409, api.CodeLockLost, "Idempotency-Key: late")
		s.expect("PUT /v1/kv/own-back"+first+"&ephemeral=true 2", 409, api.CodeLockLost, "Idempotency-Key: late ephemeral")
	}

	second := s.hold("own-0")
	s.expect("PUT /v1/kv/own-sold"+second+" 1", 200, sold.body, "Idempotency-Key: before")
	s.expect("PUT /v1/kv/own-sold"+second+" other", 409, api.CodeKeyReused, "Idempotency-Key: before")
	s.expect("PUT /v1/kv/own-here"+second+"&ephemeral=true 1", 409, api.CodeKeyReused, "Idempotency-Key: ephemeral")
	s.expect("PUT /v1/kv/own-back"+second+"&ephemeral=true 2", 200, "", "Idempotency-Key: late ephemeral")
	late := s.expect("PUT /v1/kv/own-late"+second+" 2", 200, "", "Idempotency-Key: late")
	s.expect("PUT /v1/kv/own-late"+first+" 2", 200, late.body, "Idempotency-Key: late")
}
