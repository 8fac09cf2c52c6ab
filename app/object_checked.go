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

// A checkpoint deletes the commands that it covers, and with them the outcomes that Python programs have recorded. A program
// that replays commands may have come to other ones. So the programs that know the outcomes leave a hidden key for each
// checkpoint that agrees with them, and a checkpoint without one has escaped their check.

// maxChecked is the number of such keys of one object, beside that of its present checkpoint.
const maxChecked = 32

// checkedPrefix lies below writersPrefix, which agents of release 0.5 delete with the object.
func checkedPrefix(name string) string { return writersPrefix(name) + "checked/" }

// checkedKey sorts by the number.
func checkedKey(name string, number uint64, sum []byte) string {
	return fmt.Sprintf("%s%020d/%x", checkedPrefix(name), number, sum)
}

// noteChecked records a checkpoint, which need not be stored yet. A body is the reason to report if the present checkpoint
// has escaped the check. The report comes first, because the new record may hide that.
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
	if len(req.body) > 0 && hasEscaped(&o, keys) {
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

// hasEscaped is false for an object without keys, because no program has recorded an outcome there.
func hasEscaped(o *object.Object, keys []string) bool {
	return len(keys) > 0 && o.Checkpoint.Number > 0 && !slices.Contains(keys, presentCheck(o))
}

// outdatedChecks returns the keys that make room for a new one.
func outdatedChecks(o *object.Object, keys []string) []string {
	others := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key == presentCheck(o) })
	return others[:min(max(len(others)-maxChecked+1, 0), kv.MaxSteps-1)]
}
