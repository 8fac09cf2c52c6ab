package app

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/object"
)

// A checkpoint deletes the commands that it covers, and with them the outcomes that Python programs have recorded. A
// stored checkpoint may be from a module up to release 0.5, which ignored those outcomes. So later modules leave a
// hidden key for each checkpoint that agrees with them. A checkpoint without such a key has not been checked.

// maxChecked limits these keys for one object. The key of the present checkpoint does not count.
const maxChecked = 32

// checkedPrefix begins the keys of an object's checked checkpoints. It lies below writersPrefix, so that these keys
// are deleted with the object.
func checkedPrefix(name string) string { return writersPrefix(name) + "checked/" }

// checkedKey returns the key for a checked checkpoint. The number is padded, so that the keys sort by it.
func checkedKey(name string, number uint64, sum []byte) string {
	return fmt.Sprintf("%s%020d/%x", checkedPrefix(name), number, sum)
}

// noteChecked records that a checkpoint was checked. The checkpoint need not be stored yet. The body, if any, is the
// reason to report if the present checkpoint has missed the check.
func (a *objectAPI) noteChecked(ctx context.Context, req *request) (any, error) {
	sum, err := hex.DecodeString(req.text("sha256"))
	if err != nil || len(sum) != sha256.Size {
		req.refuseValue(badRequest("sha256: give the checksum of the state as 64 hexadecimal digits"))
	}
	o, at, err := a.findPosition(ctx, req)
	if err != nil {
		return nil, err
	}
	var keys []string
	for _, item := range a.Store.List(kv.ListQuery{Prefix: checkedPrefix(o.Name)}).Items {
		keys = append(keys, item.Key)
	}
	// The report comes first, because the new key may hide that the check was missed.
	if len(req.body) > 0 && missedCheck(&o, keys) {
		if _, err := a.reportUnsure(ctx, req); err != nil {
			return nil, err
		}
	}
	if key := checkedKey(o.Name, at.Number, sum); !slices.Contains(keys, key) {
		if err := a.putHidden(ctx, key, true, outdatedChecks(&o, keys)...); err != nil {
			return nil, err
		}
	}
	return a.show(ctx, o.Name)
}

func presentCheck(o *object.Object) string {
	return checkedKey(o.Name, o.Checkpoint.Number, o.Checkpoint.Sum[:])
}

// missedCheck reports whether the present checkpoint lacks its key. An object without any such keys needs no check,
// because no program has recorded an outcome for it.
func missedCheck(o *object.Object, keys []string) bool {
	return len(keys) > 0 && o.Checkpoint.Number > 0 && !slices.Contains(keys, presentCheck(o))
}

// outdatedChecks returns the oldest keys, which must be deleted to make room for a new key. The deletions and the put
// must fit into one transaction.
func outdatedChecks(o *object.Object, keys []string) []string {
	others := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key == presentCheck(o) })
	return others[:min(max(len(others)-maxChecked+1, 0), kv.MaxSteps-1)]
}
