//go:build !arm.6

package seal

import "github.com/flynn/noise"

var chaChaPoly = noise.CipherChaChaPoly
