//go:build cgo && !cluster_pure

package cluster

// #include "shim_calls.h"
import "C"

import (
	"context"
	"errors"
	"sync"
)

// Call runs a handler at the copy with this WorkCopy.Member, which may be this one, and returns its
// response. The body and the response have up to 256 MiB each. The Work must be from Node.OpenWork.
//
// The call waits for a copy that is absent or busy until the context ends, or without a deadline
// for 30 seconds. It fails with ErrNotFound if the copy lacks the handler, with ErrUnreachable if
// the copy was lost during the call, and with the handler's own error. The handler runs at most
// once. If MayHaveBeenApplied is false for the error, it never ran and never will.
func (w *Work) Call(ctx context.Context, member, handler string, body []byte) ([]byte, error) {
	return w.call(ctx, copyRequest{name: member, handler: handler, body: body})
}

// Call is like Work.Call, but for the owner of the key. It waits until the key's piece is ready, and
// follows the piece if it moves. A copy that has given the piece up or lost it never answers: a call
// that it has begun fails with ErrFenced.
func (k *WorkKind) Call(ctx context.Context, key, handler string, body []byte) ([]byte, error) {
	return k.work.call(ctx, copyRequest{name: k.given, isKind: true, key: key, handler: handler, body: body})
}

// OpenCall starts a call that also has a stream of bytes in each direction. It does not wait for
// the other copy. The context applies to the whole call, which has no other time limit.
func (w *Work) OpenCall(ctx context.Context, member, handler string, body []byte) (*OutgoingCall, error) {
	return w.openCall(ctx, copyRequest{name: member, handler: handler, body: body})
}

// OpenCall is like Work.OpenCall, but for the owner of the key, as in Call.
func (k *WorkKind) OpenCall(ctx context.Context, key, handler string, body []byte) (*OutgoingCall, error) {
	return k.work.openCall(ctx, copyRequest{name: k.given, isKind: true, key: key, handler: handler, body: body})
}

// copyRequest holds the arguments of a call.
type copyRequest struct {
	name    string // It names a member or a kind.
	isKind  bool
	key     string
	handler string
	body    []byte
}

// start makes the call with `tag`, or opens it if `opened` is not nil.
func (r *copyRequest) start(ctx context.Context, work *Work, tag uint64, opened *C.uint64_t) error {
	if ctx.Err() != nil {
		return contextEnded(ctx, false)
	}
	if err := checkTexts(r.name, r.handler); err != nil {
		return err
	}
	names := []byte(r.name + "\x00" + r.handler + "\x00")
	return refusal(work.with(func() C.told {
		return C.shim_work_request(work.raw(), startOf(names), flag(r.isKind),
			(*C.char)(startOfText(r.key)), C.size_t(len(r.key)), startOf(names[len(r.name)+1:]),
			startOf(r.body), C.size_t(len(r.body)), askedWith(ctx).timeout_ms, C.uint64_t(tag), opened)
	}))
}

func (w *Work) call(ctx context.Context, request copyRequest) ([]byte, error) {
	c := &call{end: make(chan struct{}, 1)}
	c.decode = func(e *event) { c.result = bytesOf(e) }
	tag := w.runtime.calls.add(c)
	if err := request.start(ctx, w, tag, nil); err != nil {
		w.runtime.calls.remove(tag)
		return nil, err
	}
	select {
	case <-c.end:
	case <-ctx.Done():
		if isCancelled(ctx) {
			refusal(w.with(func() C.told { return C.shim_work_cancel(w.raw(), C.uint64_t(tag)) }))
		}
		<-c.end // The event needs no answer of the other copy. It tells whether the handler may have run.
	}
	return c.result, callFailure(ctx, c.err)
}

// callFailure returns the error of a call that was started, with the error of its context if that
// has ended it.
func callFailure(ctx context.Context, err error) error {
	if err == errClosed { // The library has not told the outcome.
		return &Error{Code: ErrClosed, Message: errClosed.Message, MayHaveBeenApplied: true}
	}
	if ctx.Err() != nil && errors.Is(err, ErrCancelled) {
		return contextEnded(ctx, MayHaveBeenApplied(err))
	}
	return orDeadline(ctx, err)
}

// OutgoingCall is a call with a stream of bytes in each direction, between its body and its
// response. It is an io.ReadWriteCloser whose methods may be called concurrently. Close it at the
// end.
type OutgoingCall struct {
	streams  callStreams
	response func() ([]byte, error)
	stop     func() bool // Stops watching the context.
}

func (w *Work) openCall(ctx context.Context, request copyRequest) (*OutgoingCall, error) {
	var id C.uint64_t
	if err := request.start(ctx, w, 0, &id); err != nil {
		return nil, err
	}
	// The library ends each wait when the call ends, and tells it the outcome.
	c := &OutgoingCall{streams: callStreams{work: w, id: id, ctx: ctx, wait: context.Background()}}
	c.stop = context.AfterFunc(ctx, func() {
		if isCancelled(ctx) {
			c.release()
		}
	})
	c.response = sync.OnceValues(func() ([]byte, error) {
		return streamValue(&c.streams, bytesOf,
			func(tag C.uint64_t) C.told { return C.shim_work_response(w.raw(), id, tag) })
	})
	return c, nil
}

// Read reads what the handler writes. It returns io.EOF after the handler has succeeded. A stream
// that is cut short ends with the call's error instead.
func (c *OutgoingCall) Read(to []byte) (int, error) { return c.streams.read(to) }

// Write sends data to the handler, and blocks while it is 2 MiB ahead of it. Only Response shows
// that the data has arrived. Use a bufio.Writer for small writes.
func (c *OutgoingCall) Write(data []byte) (int, error) { return c.streams.write(data) }

// CloseWrite tells the handler that nothing follows the earlier writes: it reads io.EOF.
func (c *OutgoingCall) CloseWrite() error {
	work := c.streams.work
	return c.streams.refused(refusal(work.with(func() C.told {
		return C.shim_work_finish(work.raw(), c.streams.id)
	})))
}

// Response does CloseWrite, waits for the handler and returns its result, with the errors of
// Work.Call. A handler that writes waits for Read, so read first or on another goroutine.
func (c *OutgoingCall) Response() ([]byte, error) { return c.response() }

// Close releases the call, and cancels it unless it has ended.
func (c *OutgoingCall) Close() error {
	c.stop()
	c.release()
	return nil
}

func (c *OutgoingCall) release() {
	work := c.streams.work
	refusal(work.with(func() C.told { return C.shim_work_close_call(work.raw(), c.streams.id) }))
}
