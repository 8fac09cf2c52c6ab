package main

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/kv"
)

// putKeyLines sets the keys on standard input, with one transaction for many. ttl is for the keys that name none.
func (inv *invocation) putKeyLines(ctx context.Context, key *keyed, fence *fenceFlags, ttl string) error {
	check := func(line []byte) error {
		_, err := putOfLine(line, ttl)
		return err
	}
	send := func(ctx context.Context, agent *client.Client, lines [][]byte, _ time.Time) error {
		puts := make([]api.Operation, len(lines))
		for i, line := range lines {
			puts[i], _ = putOfLine(line, ttl) // check has passed the line
		}
		return agent.Retry(ctx, client.Key{}, func(ctx context.Context, keyed *client.Client) error {
			_, err := fence.on(keyed).Txn(ctx, api.Txn{Then: puts})
			return err
		})
	}
	return inv.sendLines(ctx, inv.args, key, lineUse{stored: "committed", most: kv.MaxSteps, send: send, check: check})
}

// putOfLine refuses unknown fields, because a misspelt expiry would make a key last for ever.
func putOfLine(line []byte, ttl string) (api.Operation, error) {
	var item api.KeyValue
	if err := json.Unmarshal(line, &item, json.RejectUnknownMembers(true)); err != nil {
		return api.Operation{}, fmt.Errorf(`%.40q is not one item such as {"key":"door","value":"open"}, as from edgeraft list --json | jq -c '.items[]': %w`, line, err)
	}
	if item.ExpiresInMS < 0 {
		return api.Operation{}, errors.New("expires_in_ms is negative")
	}
	if item.ExpiresInMS > 0 {
		ttl = fmt.Sprint(item.ExpiresInMS, "ms")
	}
	if err := kv.CheckKey(item.Key); err != nil {
		return api.Operation{}, err
	}
	_, err := item.Data()
	return api.Operation{Op: "put", Key: item.Key, Bytes: item.Bytes, TTL: ttl}, err
}
