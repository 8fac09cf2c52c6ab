package compose

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"path"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Compose copies a secret or a config without a file into its container, and newer versions do so only at a start. A
// container that edgeraft has replaced must have them too, because a person may start it without Compose.

// copiedIn returns the contents of those files by their paths.
func (p *Project) copiedIn(own part) map[string]string {
	contents := map[string]string{}
	add := func(grants []grant, all map[string]provided, dir string) {
		for _, g := range grants {
			if source := all[g.Source]; source.File == "" {
				contents[g.path(dir)] = cmp.Or(source.Labels[labelValue], source.Content)
			}
		}
	}
	add(own.Secrets, p.config.Secrets, secretsDir)
	add(own.Configs, p.config.Configs, "/")
	return contents
}

// labelCopied has a hash of those contents.
const labelCopied = "edgeraft.copied"

// copiedInSums returns overrides that make Compose replace a container when those contents change. It does not compare them itself.
func (p *Project) copiedInSums() map[string]any {
	overrides := map[string]any{}
	for name, own := range p.config.Services {
		if contents := p.copiedIn(own); len(contents) > 0 {
			text, _ := json.Marshal(contents) // texts always encode
			overrides[name] = map[string]any{"labels": map[string]string{labelCopied: fmt.Sprintf("%x", sha256.Sum256(text))}}
		}
	}
	return overrides
}

const secretsDir = "/run/secrets"

// path returns the place of a secret or a config in its container.
func (g grant) path(dir string) string {
	if path.IsAbs(g.Target) {
		return g.Target
	}
	return path.Join(dir, cmp.Or(g.Target, g.Source))
}

// saveCopiedIn returns a tar archive for each part that has such files. It leaves out those that it cannot read, as in a
// container that has never started.
func (p *Project) saveCopiedIn(ctx context.Context, all []observation) map[string][]byte {
	saved := map[string][]byte{}
	for _, s := range all {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for file := range p.copiedIn(p.config.Services[s.Labels[labelPart]]) {
			_ = s.copyOut(ctx, file, w)
		}
		if archive.Len() > 0 && w.Close() == nil {
			saved[s.Labels[labelPart]] = archive.Bytes()
		}
	}
	return saved
}

func (c container) copyOut(ctx context.Context, file string, w *tar.Writer) error {
	header, content, err := c.readFile(ctx, file)
	if err != nil {
		return err
	}
	if err := w.WriteHeader(&tar.Header{Name: file, Size: header.Size, Mode: header.Mode, Uid: header.Uid, Gid: header.Gid, ModTime: header.ModTime}); err != nil {
		return err
	}
	_, err = w.Write(content)
	return err
}

// checkCopiedIn refuses such a file if a new container would get another content.
func (p *Project) checkCopiedIn(ctx context.Context, c container, file, content string) error {
	if service.Meant(p.spec, file) {
		return nil
	}
	accept := format.Command("--accept %s", file)
	_, found, err := c.readFile(ctx, file)
	if err != nil {
		return fmt.Errorf("read %s in the container %s: %w. If it can be replaced, add: %s", file, c.name(), err, accept)
	}
	if string(found) != content {
		return fmt.Errorf("%s in the container %s differs from its config or secret, and would be replaced. "+
			"To keep it, put its text into the Compose file or .env. If it can go, add: %s", file, c.name(), accept)
	}
	return nil
}

func (c container) readFile(ctx context.Context, file string) (*tar.Header, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	body, err := open(ctx, "/containers/"+c.ID+"/archive?path="+url.QueryEscape(file))
	if err != nil {
		return nil, nil, err
	}
	defer body.Close()
	r := tar.NewReader(io.LimitReader(body, maxAnswerBytes))
	header, err := r.Next()
	if err != nil {
		return nil, nil, err
	}
	content, err := io.ReadAll(r)
	return header, content, err
}

func (p *Project) restoreCopiedIn(ctx context.Context, saved map[string][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	all, err := p.containers(ctx)
	for _, c := range all {
		if archive := saved[c.Labels[labelPart]]; archive != nil {
			if _, _, err := (command.With{Stdin: archive}).Run(ctx, "docker", "--host", "unix://"+engineSocket, "cp", "-", c.ID+":/"); err != nil {
				return fmt.Errorf("copy the secrets and configs into %s: %w", c.name(), err)
			}
		}
	}
	return err
}
