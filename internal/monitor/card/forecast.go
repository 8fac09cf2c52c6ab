package card

import (
	"math"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Assumptions about a card. Manufacturers do not publish these values for the cards that they sell.
const (
	// EraseCycles is how often each cell can be written. Manufacturers of cells with three bits
	// promise this value.
	EraseCycles = 1000
	// WriteAmplification is the number of bytes that the card writes for each byte of a small
	// synced write. Values from 4 to 16 are considered usual. This is the best of them.
	WriteAmplification = 4
	// MinSpan is the shortest measurement for a forecast. A shorter one does not represent a year.
	MinSpan = 24 * time.Hour
)

// Predict estimates the life of a card with the given size, after written bytes in span. It returns
// nil if a value is unknown or the span is too short.
func Predict(size, written uint64, span time.Duration) *api.Forecast {
	if size == 0 || written == 0 || span < MinSpan {
		return nil
	}
	perDay := float64(written) / span.Hours() * 24
	years := float64(size) * EraseCycles / WriteAmplification / perDay / 365.25
	return &api.Forecast{
		Years: math.Round(years*10) / 10, BytesPerDay: uint64(perDay), CardBytes: size,
		EraseCycles: EraseCycles, WriteAmplification: WriteAmplification,
	}
}
