//go:build cgo && !cluster_pure

package cluster

// #include "shim_calls.h"
import "C"

import (
	"context"
	"errors"
	"sync"
	"time"
)

// CallHandler answers the calls of other copies. Each call has its own goroutine.
//
// The context has the caller's deadline. It ends when nobody will get the response: the caller has
// cancelled, timed out or disappeared, this copy has lost the piece, or the Work is closed. Pass it
// to further calls, and they end together with this one.
//
// An error reaches the caller with its text and with the Code that it wraps, or else ErrFailed. A
// panic counts as an error.
type CallHandler func(ctx context.Context, call *IncomingCall) ([]byte, error)

// IncomingCall is a call as its handler sees it. It is an io.ReadWriter for the streams of OpenCall
// until the handler returns.
type IncomingCall struct {
	Body   []byte
	Caller string // The name that the calling copy has given itself.
	// In a call to an owner: the key, its piece, and the piece's token. Otherwise empty and 0.
	Key   string
	Piece int
	Token uint64

	streams callStreams
	cancel  context.CancelFunc
}

// Read reads what the caller writes. It returns io.EOF after the caller's CloseWrite or Response,
// and at once if the caller has used Call. A stream that is cut short ends with another error.
func (c *IncomingCall) Read(to []byte) (int, error) { return c.streams.read(to) }

// Write sends data to the caller, and blocks while it is 2 MiB ahead of it. It fails if the caller
// has used Call. Use a bufio.Writer for small writes.
func (c *IncomingCall) Write(data []byte) (int, error) { return c.streams.write(data) }

// Serve lets all copies call the handler by this name, until the Work is closed. It fails with
// ErrAlreadyExists if the name is taken, and with ErrUnsupported unless the Work is from
// Node.OpenWork. Closing waits for the handlers, so they may close the Work, its node or its runtime
// only on another goroutine.
func (w *Work) Serve(name string, handler CallHandler) error {
	if err := checkTexts(name); err != nil {
		return err
	}
	if handler == nil {
		return &Error{Code: ErrInvalidArgument, Message: "the handler of " + name + " is nil; give a function"}
	}
	tag := w.addStream(func(e *event) { w.incoming.hear(e, w, handler) })
	return refusal(w.with(func() C.told {
		return C.shim_work_serve(w.raw(), startOf([]byte(name+"\x00")), tag)
	}))
}

var errWorkClosed = &Error{Code: ErrClosed, Message: "the called copy is closing its Work"}

// incomingCalls are the calls whose handlers run in this copy.
type incomingCalls struct {
	mutex    sync.Mutex
	isEnding bool
	all      map[C.uint64_t]*IncomingCall
	running  sync.WaitGroup
}

// hear starts or cancels a call, on the goroutine that delivers events.
func (i *incomingCalls) hear(e *event, work *Work, handler CallHandler) {
	var call *IncomingCall
	if e.kind == C.CLUSTER_EVENT_CALL {
		call = incomingCallAt((*C.cluster_incoming_call)(e.items), work)
	}
	i.mutex.Lock()
	defer i.mutex.Unlock()
	switch {
	case call == nil:
		if cancelled := i.all[e.a]; cancelled != nil {
			cancelled.cancel()
		}
	case i.isEnding:
		call.cancel()
		call.respond(nil, errWorkClosed)
	default:
		i.all[call.streams.id] = call
		i.running.Go(func() { i.run(call, handler) })
	}
}

func incomingCallAt(row *C.cluster_incoming_call, work *Work) *IncomingCall {
	call := &IncomingCall{Body: bytesAt(row.body.data, row.body.size), Caller: C.GoString(row.caller),
		Key: textAt(row.key.data, row.key.size), Piece: int(row.piece), Token: uint64(row.token)}
	var ctx context.Context
	if row.timeout_ms > 0 {
		ctx, call.cancel = context.WithTimeout(context.Background(), time.Duration(row.timeout_ms)*time.Millisecond)
	} else {
		ctx, call.cancel = context.WithCancel(context.Background())
	}
	call.streams = callStreams{work: work, id: row.id, ctx: ctx, wait: ctx}
	return call
}

func (i *incomingCalls) run(call *IncomingCall, handler CallHandler) {
	var response []byte
	err := errors.New("the handler's goroutine has ended without returning")
	defer func() {
		i.mutex.Lock()
		delete(i.all, call.streams.id)
		isEnding := i.isEnding
		i.mutex.Unlock()
		if isEnding && errors.Is(err, context.Canceled) {
			err = errWorkClosed
		}
		call.respond(response, err)
		call.cancel()
	}()
	err = catchPanic(func() (failure error) {
		response, failure = handler(call.streams.ctx, call)
		if failure != nil {
			failure = errorForCaller(failure) // It calls methods of the program's error.
		}
		return failure
	})
}

// errorForCaller reduces a handler's error to a code and a text.
func errorForCaller(err error) *Error {
	reduced := &Error{Code: ErrFailed, Message: err.Error()}
	if failure, is := errors.AsType[*Error](err); is {
		reduced.Code, reduced.cause = failure.Code, failure.cause
		if failure == err {
			reduced.Message = failure.Message
		}
	} else if code, is := errors.AsType[Code](err); is {
		reduced.Code = code
		if code == err {
			reduced.Message = ""
		}
	} else if errors.Is(err, context.Canceled) {
		reduced.Code, reduced.cause = ErrCancelled, context.Canceled
	} else if errors.Is(err, context.DeadlineExceeded) {
		reduced.Code = ErrTimedOut
	}
	if reduced.Code <= 0 || int(reduced.Code) >= len(errorCodes) {
		reduced.Code = ErrFailed
	}
	return reduced
}

// respond ends the call. It has no effect once the Work is closed.
func (c *IncomingCall) respond(response []byte, err error) {
	work, id := c.streams.work, c.streams.id
	if err == nil {
		err = refusal(work.with(func() C.told {
			return C.shim_work_respond(work.raw(), id, startOf(response), C.size_t(len(response)))
		}))
	}
	if err != nil {
		failure := errorForCaller(err)
		why := []byte(escapeNul(failure.Message) + "\x00")
		refusal(work.with(func() C.told {
			return C.shim_work_fail(work.raw(), id, C.int32_t(failure.Code), startOf(why))
		}))
	}
}

// cancel ends the contexts of all calls, and lets no further handler start.
func (i *incomingCalls) cancel() {
	i.mutex.Lock()
	defer i.mutex.Unlock()
	i.isEnding = true
	for _, call := range i.all {
		call.cancel()
	}
}
