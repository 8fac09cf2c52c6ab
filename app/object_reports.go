package app

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/object"
)

// stoppedPrefix begins the keys that tell why the program of an object has stopped. The ID of the device follows.
func stoppedPrefix(name string) string { return kv.HiddenPrefix + "stopped/" + name + "/" }

// unsurePrefix begins the keys that tell that a program goes on although a change may be lost. Only a person clears
// such a report, because a later start of the program cannot know of the change.
func unsurePrefix(name string) string { return kv.HiddenPrefix + "unsure/" + name + "/" }

// DescribeObject returns the result of ShowObject, together with the reports of the object's programs, which it reads
// from keys.
func DescribeObject(cluster string, o object.Object, keys *kv.Store) api.Object {
	shown := ShowObject(cluster, o)
	shown.Stopped = programReports(keys, stoppedPrefix(o.Name))
	shown.Unsure = programReports(keys, unsurePrefix(o.Name))
	return shown
}

func programReports(keys *kv.Store, prefix string) (all []api.ObjectReport) {
	for _, item := range keys.List(kv.ListQuery{Prefix: prefix}).Items {
		all = append(all, api.ObjectReport{Device: strings.TrimPrefix(item.Key, prefix), Reason: string(item.Value)})
	}
	return all
}

func (a *objectAPI) reportStopped(ctx context.Context, req *request) (any, error) {
	return a.storeReport(ctx, req, stoppedPrefix(req.name), func(known []byte) bool { return !bytes.Equal(known, req.body) })
}

// reportUnsure stores a report below unsurePrefix. A later report does not replace the first reason.
func (a *objectAPI) reportUnsure(ctx context.Context, req *request) (any, error) {
	return a.storeReport(ctx, req, unsurePrefix(req.name), func(known []byte) bool { return len(known) == 0 })
}

// storeReport stores the body as this device's report. It writes only if isNews agrees, so that a program that systemd
// keeps restarting does not wear the cards.
func (a *objectAPI) storeReport(ctx context.Context, req *request, prefix string, isNews func(known []byte) bool) (any, error) {
	if len(req.body) == 0 {
		return nil, badRequest("give the program's reason as the body")
	}
	if _, err := a.find(ctx, req.name, anyAge); err != nil {
		return nil, err
	}
	key := prefix + string(a.Objects.Self)
	if known, _, _ := a.Store.Get(key); !isNews(known) {
		return a.show(ctx, req.name)
	}
	command, err := kv.Put(key, req.body, nil)
	if err != nil {
		return nil, fmt.Errorf("encode the report: %w", err)
	}
	if _, _, err := a.cluster.commit(ctx, req, command); err != nil {
		return nil, err
	}
	return a.show(ctx, req.name)
}

func (a *objectAPI) clearStopped(ctx context.Context, req *request) (any, error) {
	prefixes := []string{stoppedPrefix(req.name) + string(a.Objects.Self)}
	if req.flag("all") {
		prefixes = []string{stoppedPrefix(req.name), unsurePrefix(req.name)}
	}
	if req.invalid != nil {
		return nil, req.invalid
	}
	if err := a.cluster.prepareRead(ctx, req); err != nil {
		return nil, err
	}
	for _, prefix := range prefixes {
		if err := a.deleteKeys(ctx, prefix); err != nil {
			return nil, err
		}
	}
	return a.show(ctx, req.name)
}

func (a *objectAPI) deleteKeys(ctx context.Context, prefix string) error {
	for _, item := range a.Store.List(kv.ListQuery{Prefix: prefix}).Items {
		command, err := kv.Delete(item.Key, nil)
		if err != nil {
			return fmt.Errorf("encode the deletion of %s: %w", item.Key, err)
		}
		if _, err := a.cluster.submitOwn(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
