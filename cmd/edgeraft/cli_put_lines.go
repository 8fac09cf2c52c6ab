package main

import (
	"context"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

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

// keyLine is an api.KeyValue in which an expiry of 0 differs from none.
type keyLine struct {
	api.Bytes
	Key         string `json:"key"`
	Index       uint64 `json:"index"`
	ExpiresInMS *int64 `json:"expires_in_ms"`
}

// putOfLine refuses unknown fields, because a misspelt expiry would make a key last for ever.
func putOfLine(line []byte, ttl string) (api.Operation, error) {
	if !utf8.Valid(line) {
		return api.Operation{}, errors.New("it is not UTF-8; save the file as UTF-8")
	}
	var item keyLine
	err := json.Unmarshal(line, &item, json.RejectUnknownMembers(true))
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok && wrong.JSONPointer != "" {
		return api.Operation{}, fmt.Errorf("the field %.40q is unknown or has the wrong type; an item has the texts key and value (or value_base64), "+
			"and may have the whole numbers expires_in_ms and index; to split a whole list, use jq -c '.items[]'", wrong.JSONPointer.LastToken())
	}
	if err != nil {
		return api.Operation{}, fmt.Errorf(`it is not one item in JSON, such as {"key":"door","value":"open"}; to get those from list --json, use jq -c '.items[]': %w`, err)
	}
	if left := item.ExpiresInMS; left != nil {
		if *left < 1 {
			return api.Operation{}, errors.New("expires_in_ms must be 1 or more; leave it out for a key that stays")
		}
		ttl = fmt.Sprint(*left, "ms")
	}
	if err := kv.CheckKey(item.Key); err != nil {
		return api.Operation{}, err
	}
	value, err := item.Data()
	// As text, a value can grow sixfold by escapes, and exceed the limit of a request.
	encoded := base64.StdEncoding.EncodeToString(value)
	return api.Operation{Op: "put", Key: item.Key, Bytes: api.Bytes{ValueBase64: &encoded}, TTL: ttl}, err
}
