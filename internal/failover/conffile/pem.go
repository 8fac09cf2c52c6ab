package conffile

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// trustStore is the system's folder of certificates.
const trustStore = "/etc/ssl/certs"

// pemFacts describes the first certificate or key of a file (RFC 7468).
type pemFacts struct {
	present    bool
	several    bool
	publicKey  string // "" if it is unknown
	selfSigned bool
	authority  bool
	subject    string
}

func readPEM(text []byte) pemFacts {
	block, rest := pem.Decode(text)
	if block == nil {
		return pemFacts{}
	}
	next, _ := pem.Decode(rest)
	facts := pemFacts{present: true, several: next != nil && next.Type == block.Type}
	if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
		facts.publicKey = string(cert.RawSubjectPublicKeyInfo)
		facts.selfSigned = bytes.Equal(cert.RawIssuer, cert.RawSubject)
		facts.authority = cert.IsCA
		facts.subject = cert.Subject.CommonName
	} else if key, ok := privateKey(block.Bytes).(crypto.Signer); ok {
		public, _ := x509.MarshalPKIXPublicKey(key.Public()) // it stays unknown
		facts.publicKey = string(public)
	}
	return facts
}

func privateKey(der []byte) any {
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key
	}
	return nil
}

// madeByDevice reports whether each device makes such a certificate for itself. In its trust store, these are the bundle of
// all authorities, and the placeholder that Debian's ssl-cert has signed for the name that the device had then.
func (c candidate) madeByDevice(host string) bool {
	if !c.pem.selfSigned {
		return false
	}
	if strings.HasPrefix(c.pem.subject+".", host+".") {
		return true
	}
	ownAuthority := c.pem.authority && !c.pem.several
	return fspath.Within(c.resolved, trustStore) && !ownAuthority
}

// withoutDeviceKeys leaves out the certificates that the device has made for itself, and their private keys.
func withoutDeviceKeys(all []candidate, host string) []candidate {
	own := map[string]bool{}
	for _, c := range all {
		if c.madeByDevice(host) {
			own[c.pem.publicKey] = true
		}
	}
	return slices.DeleteFunc(all, func(c candidate) bool { return own[c.pem.publicKey] })
}
