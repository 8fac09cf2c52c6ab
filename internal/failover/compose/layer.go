package compose

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// changesTimeout lets dockerd walk through a large image, such as that of Home Assistant, on an SD card.
const changesTimeout = 10 * time.Minute

// addedFiles returns what the containers of a part, unless edgeraft has made them, have added to their
// image. That goes when a container is made anew, so a missing answer is an error.
func (p *Project) addedFiles(ctx context.Context, part string, all []container) (added []failover.AddedPath, err error) {
	const kindAdded = 1
	copied := p.copiedIn(p.config.Services[part])
	for _, c := range all {
		if c.Labels[labelPart] != part || !p.stray(c) || service.Meant(p.spec, c.name()) {
			continue
		}
		changes, err := getWithin[[]struct {
			Path string
			Kind int
		}](ctx, changesTimeout, "/containers/"+c.ID+"/changes")
		if err != nil {
			return nil, fmt.Errorf("list the files that %s has outside of its volumes, and would lose: %w. See `docker diff %[1]s`; if they can go, add: --accept %[1]s", c.name(), err)
		}
		for _, change := range changes {
			content, isCopied := copied[change.Path]
			switch {
			case isCopied:
				if err := p.checkCopiedIn(ctx, c, change.Path, content); err != nil {
					return nil, err
				}
			case change.Kind == kindAdded:
				added = append(added, failover.AddedPath{Path: change.Path, HasContent: func() bool { return c.hasContent(ctx, change.Path) }})
			}
		}
	}
	return added, nil
}

// hasContent reports whether a path in a container, running or not, is a file that is not empty. Without
// an answer it may be one.
func (c container) hasContent(ctx context.Context, path string) bool {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	answer, err := ask(ctx, http.MethodHead, "/containers/"+c.ID+"/archive?path="+url.QueryEscape(path))
	if err != nil {
		return !errors.Is(err, errNotFound)
	}
	defer answer.Body.Close()
	return describesContent(answer.Header.Get("X-Docker-Container-Path-Stat"))
}

// describesContent is hasContent for the header in which dockerd describes a path.
func describesContent(header string) bool {
	var stat struct {
		Size int64
		Mode fs.FileMode
	}
	text, err := base64.StdEncoding.DecodeString(header)
	if err != nil || json.Unmarshal(text, &stat) != nil {
		return true
	}
	return stat.Mode.IsRegular() && stat.Size > 0
}
