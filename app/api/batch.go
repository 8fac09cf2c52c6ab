package api

// MaxBatch is the largest number of commands or jobs in a batch.
const MaxBatch = 1000

// Batch is the body of a call that proposes many commands, or puts many jobs. All take effect, in order, or none.
type Batch struct {
	Values []Bytes `json:"values"`
}

// BatchOf encodes the values of a batch.
func BatchOf(values [][]byte) Batch {
	b := Batch{Values: make([]Bytes, len(values))}
	for i, value := range values {
		b.Values[i] = BytesOf(value)
	}
	return b
}
