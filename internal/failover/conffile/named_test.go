package conffile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
)

func selfSigned(t *testing.T, subject string, authority bool) (cert, key string) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: subject}, IsCA: authority, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	secret, _ := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
}

func TestCertificateOfAContainerIsCompared(t *testing.T) {
	old, _ := selfSigned(t, "home.example", true)
	renewed, _ := selfSigned(t, "home.example", true)
	dir := folder(t, map[string]string{
		"nginx.conf": "location /api {}\naccess_log /tls/visits;\n# /tls/2.pem\n", "tls/1.pem": old, "tls/2.pem": renewed, "outside.pem": renewed, "tls/visits": "1",
	})
	put(t, dir+"/site.conf", "ssl_certificate /tls/live.pem;")
	var r Reader
	linkedTo := func(target string) profile.Profile {
		_ = os.Remove(dir + "/tls/live.pem")
		if err := os.Symlink(target, dir+"/tls/live.pem"); err != nil {
			t.Fatal(err)
		}
		put(t, dir+"/tls/visits", target)
		part := profile.Part{Kind: profile.Container, Mounts: []profile.Mount{{Source: dir + "/tls", Target: "/tls"}}}
		part.Settings = append(r.Text(dir+"/nginx.conf", true), r.Text(dir+"/site.conf", true)...)
		r.AddNamed(&part, Program{})
		return profile.Profile{Parts: []profile.Part{part}}.Keyed([]byte("key"))
	}
	holder := profile.Holder{Name: "kitchen"}
	sent, _ := json.Marshal(linkedTo("2.pem"))
	if err := json.Unmarshal(sent, &holder.Profile); err != nil || strings.Contains(string(sent), profile.Sum(renewed)) {
		t.Fatalf("%s: %v", sent, err)
	}
	if named := linkedTo("../outside.pem").Parts[0].Named; len(named) > 0 {
		t.Errorf("a link has left the mount: %v", named)
	}
	earlier := profile.Holder{Profile: linkedTo("2.pem")}
	earlier.Profile.Parts[0].Named = nil
	for target, want := range map[string]string{"./2.pem": "", "1.pem": "/tls/live.pem differs from that on kitchen", "3.pem": "it lacks /tls/live.pem, which kitchen has"} {
		standby := linkedTo(target)
		_, unequal := holder.Compare(standby, nil).Split()
		if got := strings.NewReplacer(dir, "", ", and is newer", "").Replace(unequal.Summary()); got != want {
			t.Errorf("%s: %q", target, got)
		}
		if found := append(earlier.Compare(standby, nil), holder.Compare(earlier.Profile, nil)...); len(found) > 0 {
			t.Errorf("%s beside release 0.5: %v", target, found)
		}
	}
}

func TestCertificateBehindAnIncludeIsCompared(t *testing.T) {
	cert, _ := selfSigned(t, "home.example", true)
	dir := folder(t, map[string]string{"n.pem": cert})
	put(t, dir+"/tls.conf", "ssl_certificate "+dir+"/n.pem;")
	var part profile.Part
	new(Reader).AddNamed(&part, Program{Words: []string{dir + "/tls.conf"}})
	if len(part.Named) != 1 || part.Named[0].Path != dir+"/n.pem" {
		t.Errorf("%+v", part.Named)
	}
}

func TestOnlyInputsAreCompared(t *testing.T) {
	for _, c := range []struct {
		path                string
		owner, user, author uint32
		pem, want           bool
	}{
		{path: "/etc/letsencrypt/options-ssl-nginx.conf", want: true},
		{path: "/var/lib/acme/key", owner: 7, user: 7, pem: true, want: true},
		{path: "/srv/users.acl", user: 7, want: true},
		{path: "/srv/state", owner: 7, user: 7},
		{path: "/srv/visits"},
		{path: "/etc/pihole/dhcp.leases", owner: 7},
		{path: "/var/lib/misc/dnsmasq.leases", user: 7},
		{path: "/usr/share/dnsmasq-base/trust-anchors.conf", user: 7},
		{path: "/etc/secret", author: 7},
	} {
		file := candidate{mention: mention{author: c.author}, resolved: c.path, remembered: remembered{owner: c.owner, mode: 0o640}}
		file.pem.present = c.pem
		if file.isInput(Program{User: c.user}) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestKeysOfTheDeviceAreLeftOut(t *testing.T) {
	for _, c := range []struct {
		dir, subject string
		authority    bool
		left         int
	}{
		{trustStore, "raspberrypi", false, 0}, {"/srv", "attic.lan", true, 0}, {trustStore, "home", true, 2}, {"/srv", "attic2", false, 2},
	} {
		cert, key := selfSigned(t, c.subject, c.authority)
		files := []candidate{{resolved: "/etc/ssl/private/key"}, {resolved: c.dir + "/cert"}}
		files[0].pem = readPEM([]byte(key))
		files[1].pem = readPEM([]byte(cert))
		if left := withoutDeviceKeys(files, "attic"); len(left) != c.left {
			t.Errorf("%+v: %d", c, len(left))
		}
	}
}

func TestChainOfIncludesIsBounded(t *testing.T) {
	dir := folder(t, nil)
	for i := range 2 * maxNamedFiles {
		put(t, fmt.Sprint(dir, "/", i), fmt.Sprintf("include %s/0;\ninclude %[1]s/%d;\n", dir, i+1))
	}
	var part profile.Part
	new(Reader).AddNamed(&part, Program{Words: []string{"--config=" + dir + "/0"}, User: uint32(os.Getuid()) + 1})
	if len(part.Named) != maxNamedFiles {
		t.Errorf("%d files", len(part.Named))
	}
}
