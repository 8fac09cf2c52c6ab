package runner

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/resolve"
)

// isProbe reports whether a health check is a URL. No shell command begins like one.
func isProbe(check string) bool {
	scheme, _, found := strings.Cut(strings.ToLower(check), "://")
	return found && (scheme == "http" || scheme == "https" || scheme == "tcp")
}

// ValidateCheck returns an error for a health check that is a malformed URL.
func ValidateCheck(check string) error {
	if strings.Contains(check, "\r") {
		return fmt.Errorf("the check %q has a carriage return, as from a file with Windows line ends", check)
	}
	if !isProbe(check) {
		return nil
	}
	_, err := parseProbe(check)
	return err
}

func parseProbe(check string) (*url.URL, error) {
	u, err := url.Parse(check)
	if err != nil || u.Host == "" || (u.Scheme == "tcp" && u.Port() == "") {
		return nil, errors.New("invalid URL in --check: write it like http://localhost:8080/health or tcp://localhost:1883")
	}
	return u, nil
}

// dialHost opens a TCP connection. An address without a host means this device, as in package net.
func dialHost(ctx context.Context, _, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addrs, err := resolve.Host(ctx, cmp.Or(host, "127.0.0.1"))
	if err != nil {
		return nil, err
	}
	return resolve.Dial(ctx, addrs, port)
}

// probe succeeds if a TCP port accepts a connection, or if a GET has a status below 400. It uses no proxy
// and follows no redirect, because either would check another server.
func probe(ctx context.Context, check string) error {
	u, err := parseProbe(check)
	if err != nil {
		return err
	}
	if u.Scheme == "tcp" {
		conn, err := dialHost(ctx, "tcp", u.Host)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, check, nil)
	if err != nil {
		return withoutURL(err)
	}
	direct := http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true, DialContext: dialServer},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	answer, err := direct.Do(request)
	if err != nil {
		return withoutURL(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s answers %d %s", u.Host, answer.StatusCode, http.StatusText(answer.StatusCode))
	}
	return nil
}

// withoutURL returns the cause of a failed request, if that is known to name no more than the host. Other errors of
// package http quote the URL, or an answer that may repeat it.
func withoutURL(err error) error {
	if cause, is := errors.AsType[dialError](err); is {
		return cause.error
	}
	if cause, is := errors.AsType[*net.OpError](err); is {
		return cause
	}
	if cause, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return cause
	}
	for _, cause := range []error{context.DeadlineExceeded, context.Canceled, http.ErrSchemeMismatch} {
		if errors.Is(err, cause) {
			return cause
		}
	}
	return errors.New("the server gives no valid HTTP answer")
}

// dialError is a failure to find or reach a host.
type dialError struct{ error }

func dialServer(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := dialHost(ctx, network, address)
	if err != nil {
		return nil, dialError{err}
	}
	return conn, nil
}
