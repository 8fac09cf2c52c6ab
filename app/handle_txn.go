package app

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
)

func (s *Server) txn(ctx context.Context, req *request, body txnBody) (any, error) {
	txn, err := transactionOf(body)
	if err != nil {
		return nil, err
	}
	if err := req.mayTransact(txn); err != nil {
		return nil, err
	}
	command, err := kv.Txn(txn)
	if err != nil {
		return nil, err
	}
	if limit := s.MaxValueBytes + kv.MaxOverhead; len(command) > limit {
		return nil, fail(http.StatusRequestEntityTooLarge, api.CodeTooLarge,
			"the transaction has %d bytes and may have %d", len(command), limit)
	}
	for _, op := range slices.Concat(txn.Then, txn.Else) {
		if op.Kind == kv.OpPut {
			s.askedPuts.note(op.Key, s.Store.Applied())
		}
	}
	applied, result, err := s.cluster.commit(ctx, req, command)
	if err != nil {
		return nil, err
	}
	req.w.Header().Set(api.HeaderIndex, strconv.FormatUint(uint64(applied.Index), 10))
	return api.TxnResult{Index: uint64(applied.Index), Term: uint64(applied.Term), Succeeded: result.Outcome != kv.CompareFailed}, nil
}

// txnBody is an api.Txn whose TTLs may also be numbers.
type txnBody struct {
	Compare []api.Compare   `json:"compare"`
	Then    []operationBody `json:"then"`
	Else    []operationBody `json:"else"`
}

type operationBody struct {
	api.Operation
	TTL *durationText `json:"ttl"`
}

func transactionOf(body txnBody) (kv.Transaction, error) {
	var txn kv.Transaction
	for _, c := range body.Compare {
		txn.Compare = append(txn.Compare, kv.Compare{Key: c.Key, Index: c.Index})
	}
	var err error
	if txn.Then, err = operationsOf("then", body.Then); err != nil {
		return kv.Transaction{}, err
	}
	if txn.Else, err = operationsOf("else", body.Else); err != nil {
		return kv.Transaction{}, err
	}
	return txn, nil
}

func operationsOf(list string, body []operationBody) ([]kv.Operation, error) {
	var ops []kv.Operation
	for i, o := range body {
		op := kv.Operation{Key: o.Key}
		switch o.Op {
		case "put":
			value, err := o.Data()
			if err != nil {
				return nil, badRequest("%s[%d]: %v", list, i, err)
			}
			op.Kind, op.Value = kv.OpPut, value
			if o.TTL != nil {
				if op.TTL, err = ttlOf(string(*o.TTL)); err != nil {
					return nil, badRequest("%s[%d]: %v", list, i, err)
				}
			}
		case "delete":
			if o.Bytes != (api.Bytes{}) || o.TTL != nil {
				return nil, badRequest("%s[%d]: a delete takes no value and no ttl", list, i)
			}
			op.Kind = kv.OpDelete
		default:
			return nil, badRequest("%s[%d]: op is %q; give put or delete", list, i, o.Op)
		}
		ops = append(ops, op)
	}
	return ops, nil
}
