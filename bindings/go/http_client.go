package cluster

// This file carries the calls of a Client over the masters' HTTP API.

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"io"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
)

// ConnectHTTP returns a client that needs neither cgo nor the C++ library, without waiting for the
// network. Methods that use local files or interactive sessions fail with ErrUnsupported.
//
//	client, err := cluster.ConnectHTTP(cluster.HTTPOptions{Context: "production"})
func ConnectHTTP(options HTTPOptions) (*Client, error) {
	if err := options.complete(); err != nil {
		return nil, err
	}
	opened := &httpConnection{masters: newHTTPMasters(options), closed: make(chan struct{})}
	return &Client{connection: opened, isOwner: true}, nil
}

type httpConnection struct {
	masters        *httpMasters
	closed         chan struct{}
	closing        sync.Once
	defaultProject atomic.Pointer[string] // That of the context's user, once it is known.
}

func (c *httpConnection) Close() error {
	c.closing.Do(func() { close(c.closed) })
	c.masters.transport.CloseIdleConnections()
	return nil
}

// whileOpen returns a context that also ends when the client is closed.
func (c *httpConnection) whileOpen(ctx context.Context) (context.Context, func()) {
	ctx, end := context.WithCancel(ctx)
	select {
	case <-c.closed:
		end()
	default:
		go func() {
			defer end()
			select {
			case <-c.closed:
			case <-ctx.Done():
			}
		}()
	}
	return ctx, end
}

// orClosed corrects an error if only the context of whileOpen has ended, and not the caller's.
func orClosed(callers, open context.Context, err error) error {
	if err == nil || open.Err() == nil || callers.Err() != nil {
		return err
	}
	return &Error{Code: ErrClosed, Message: errClosed.Message, MayHaveBeenApplied: MayHaveBeenApplied(err)}
}

func (c *httpConnection) post(ctx context.Context, request httpRequest) (text []byte, err error) {
	open, end := c.whileOpen(ctx)
	defer end()
	err = c.masters.send(open, request, func(body io.ReadCloser) (err error) {
		defer body.Close()
		text, err = io.ReadAll(body)
		return err
	})
	return text, orClosed(ctx, open, err)
}

func postFor[T any](ctx context.Context, c *httpConnection, request httpRequest) (none T, err error) {
	text, err := c.post(ctx, request)
	if err != nil {
		return none, err
	}
	return decodeJSON[T](text)
}

func (c *httpConnection) projectOf(ctx context.Context, caller *Client) (string, error) {
	if caller.hasProject || c.masters.options.Context == "" {
		return caller.project, nil
	}
	if known := c.defaultProject.Load(); known != nil {
		return *known, nil
	}
	user, err := postFor[struct {
		Project string `json:"project"`
	}](ctx, c, httpRequest{target: "calls/who_am_i", isRepeatable: true})
	if err == nil {
		c.defaultProject.Store(&user.Project)
	}
	return user.Project, err
}

func (c *httpConnection) requestFor(ctx context.Context, caller *Client, method string, given arguments) (httpRequest, error) {
	traits := methods[method]
	if traits.kind == keyedMethod && given["idempotency_key"] == nil {
		var key [16]byte
		if _, err := rand.Read(key[:]); err != nil {
			return httpRequest{}, &Error{Code: ErrFailed, Message: "cannot make an idempotency key: " + err.Error()}
		}
		given["idempotency_key"] = "cluster-retry:" + hex.EncodeToString(key[:]) // Masters keep such keys only briefly.
	}
	body, err := encodeJSON(given)
	if err != nil {
		return httpRequest{}, err
	}
	request := httpRequest{target: "calls/" + method, body: []byte(body), token: caller.token,
		isChange: traits.isChange(), isRepeatable: !traits.isChange() || given["idempotency_key"] != nil}
	project, err := c.projectOf(ctx, caller)
	if project != "" {
		request.target += "?project=" + url.QueryEscape(project)
	}
	return request, err
}

func (c *httpConnection) invoke(ctx context.Context, caller *Client, method string, given arguments) ([]byte, error) {
	request, err := c.requestFor(ctx, caller, method, given)
	if err != nil {
		return nil, err
	}
	return c.post(ctx, request)
}

func (c *httpConnection) parseJob(ctx context.Context, caller *Client, text string, options JobFileOptions) (JobSpec, error) {
	query := url.Values{"file_name": {options.FileName}, "any_service_name": {strconv.FormatBool(options.AnyServiceName)}}
	for name, value := range options.Parameters {
		query.Set("param."+name, value)
	}
	return postFor[JobSpec](ctx, c, httpRequest{target: "job-specs?" + query.Encode(), body: []byte(text),
		token: caller.token, isRepeatable: true})
}

func (c *httpConnection) storeUpload(ctx context.Context, caller *Client, data []byte, options UploadOptions) (string, error) {
	project, err := c.projectOf(ctx, caller)
	if err != nil {
		return "", err
	}
	query := url.Values{"job": {options.Job}, "role": {options.Role}, "project": {project},
		"executable": {strconv.FormatBool(options.Executable)}}
	stored, err := postFor[Upload](ctx, c, httpRequest{target: "uploads?" + query.Encode(), body: data,
		token: caller.token, isRepeatable: true})
	return stored.Digest, err
}
