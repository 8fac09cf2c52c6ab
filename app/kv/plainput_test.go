package kv

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// Devices of all releases must read a command alike, even a malformed one.
func TestPlainPutAgreesWithTheGeneralCodec(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 6))
	for _, size := range []int{1, 23, 24, 255, 256, 65535, 65536, MaxValueBytes} {
		put := Transaction{Then: []Operation{{Kind: OpPut, Key: strings.Repeat("k", min(size, MaxKeyBytes)), Value: make([]byte, size)}}}
		command := encodePlainPut(&put)
		if want, err := wire.Marshal(put); err != nil || !bytes.Equal(command, append([]byte{formatOperation}, want...)) {
			t.Fatalf("a value of %d bytes is encoded differently: %v", size, err)
		}
		if op, ok := decodePlainPut(command); !ok || !reflect.DeepEqual(op, put.Then[0]) {
			t.Fatalf("a value of %d bytes is not decoded", size)
		}
		for range 50_000 / size {
			damaged := append(bytes.Clone(command), 0)[:len(command)-1+r.IntN(3)]
			damaged[r.IntN(len(damaged))] = byte(r.Uint32())
			op, ok := decodePlainPut(damaged)
			var general Transaction
			if ok && (wire.Unmarshal(damaged[1:], &general) != nil || !reflect.DeepEqual(general, Transaction{Then: []Operation{op}})) {
				t.Fatalf("%x is decoded as %+v and as %+v", damaged, op, general)
			}
		}
	}
}
