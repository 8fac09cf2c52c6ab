package systemd

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
)

// registryAddress is on the loopback interface of each machine, because a simulated pull also works in an outage.
const registryAddress = "127.0.0.1:5001"

// registry makes an image for each name SERVICE/IMAGE:VERSION. No two services share one, so each can prune its own.
type registry struct {
	layer blob
	blobs sync.Map // by their digest
}

type blob struct {
	mediaType, digest string
	content           []byte
}

func (b blob) descriptor() string {
	return fmt.Sprintf(`{"mediaType": %q, "digest": %q, "size": %d}`, b.mediaType, b.digest, len(b.content))
}

func (g *registry) store(kind string, content []byte) blob {
	b := blob{"application/vnd.oci.image." + kind, fmt.Sprintf("sha256:%x", sha256.Sum256(content)), content}
	g.blobs.Store(b.digest, b)
	return b
}

func (g *registry) manifest(service, image, version string) blob {
	config := g.store("config.v1+json", fmt.Appendf(nil, `{"architecture": %q, "os": "linux", "created": "2020-01-0%[2]sT00:00:00Z",
		"config": {"Entrypoint": ["/bin/busybox", "sh", "/part", %[2]q],
			"Labels": {"org.opencontainers.image.version": %[2]q, "history": %q, "image": %q}},
		"rootfs": {"type": "layers", "diff_ids": [%q]}}`, runtime.GOARCH, version, service, image, g.layer.digest))
	return g.store("manifest.v1+json", fmt.Appendf(nil, `{"schemaVersion": 2, "config": %s, "layers": [%s]}`, config.descriptor(), g.layer.descriptor()))
}

func (g *registry) handler(m *Machine) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v2/{$}", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /v2/{service}/{image}/{kind}/{reference}", func(w http.ResponseWriter, r *http.Request) {
		service := r.PathValue("service")
		reference := r.PathValue("reference")
		if reference == "latest" {
			reference = strings.TrimSpace(m.peek("/srv/" + service + "/latest"))
		}
		stored, _ := g.blobs.Load(reference)
		b, found := stored.(blob)
		if !found {
			b = g.manifest(service, r.PathValue("image"), reference)
		}
		w.Header().Set("Content-Type", b.mediaType)
		w.Header().Set("Docker-Content-Digest", b.digest)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(b.content))
	})
	return mux
}

// serveImages gives each machine the program of the parts, as a file and through a registry.
func (s *Site) serveImages() (stop func()) {
	layer, err := programLayer(s.Root)
	if err != nil {
		s.T.Fatal(err)
	}
	g := &registry{}
	g.layer = g.store("layer.v1.tar", layer)
	var servers []*http.Server
	for _, m := range s.Machines {
		m.Write("/part", partProgram)
		listener := s.Net.Listen(m.Number, registryAddress)
		server := &http.Server{Handler: g.handler(m), ReadHeaderTimeout: commandTime}
		servers = append(servers, server)
		go func() { _ = server.Serve(listener) }()
	}
	return func() { together(servers, func(server *http.Server) { _ = server.Close() }) }
}

func programLayer(root string) ([]byte, error) {
	busybox, err := os.ReadFile(filepath.Join(root, "usr/bin/busybox"))
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	for name, content := range map[string][]byte{"bin/busybox": busybox, "part": []byte(partProgram)} {
		headerErr := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))})
		_, writeErr := archive.Write(content)
		err = errors.Join(err, headerErr, writeErr)
	}
	err = errors.Join(err, archive.Close())
	return layer.Bytes(), err
}
