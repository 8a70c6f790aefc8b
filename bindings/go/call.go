//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"unsafe"
)

type event = C.cluster_event

// callTable maps the tags of events to the calls and streams that wait for them.
type callTable struct {
	mutex   sync.Mutex
	next    uint64
	calls   map[uint64]*call        // Each gets one event.
	streams map[uint64]func(*event) // Each gets any number of events.
	batch   []taken                 // Used only by the delivering goroutine.
}

type taken struct {
	call   *call
	stream func(*event)
}

// call is a call in progress. If its caller stops waiting, its event is still decoded, because the
// event may carry a handle.
type call struct {
	state  int32         // callWaiting at first, then one of the others.
	end    chan struct{} // Has a capacity of one.
	decode func(*event)  // Nil: the event carries only a number.
	give   func()        // Releases what `decode` made if nobody takes it.
	over   func()        // Called at the end if nobody waits on `end`.
	number uint64
	result []byte // Gathered proposals and calls between copies only.
	err    error
}

const (
	callWaiting = iota
	callEnded
	callAbandoned
)

var callPool = sync.Pool{New: func() any { return &call{end: make(chan struct{}, 1)} }}

func (t *callTable) init() {
	t.calls = map[uint64]*call{}
	t.streams = map[uint64]func(*event){}
}

func (t *callTable) add(c *call) uint64 {
	t.mutex.Lock()
	t.next++
	tag := t.next
	t.calls[tag] = c
	t.mutex.Unlock()
	return tag
}

func (t *callTable) addStream(handler func(*event)) uint64 {
	t.mutex.Lock()
	t.next++
	tag := t.next
	t.streams[tag] = handler
	t.mutex.Unlock()
	return tag
}

// unusedTag returns a tag that no call or stream will get.
func (t *callTable) unusedTag() uint64 {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.next++
	return t.next
}

func (t *callTable) remove(tag uint64) {
	t.mutex.Lock()
	delete(t.calls, tag)
	delete(t.streams, tag)
	t.mutex.Unlock()
}

// deliver is called by one goroutine only. It runs the handlers without the lock, in the order of
// the events.
func (t *callTable) deliver(events []event) {
	t.batch = t.batch[:0]
	t.mutex.Lock()
	for i := range events {
		tag := uint64(events[i].tag)
		one := taken{call: t.calls[tag]}
		if one.call != nil {
			delete(t.calls, tag)
		} else {
			one.stream = t.streams[tag]
		}
		t.batch = append(t.batch, one)
	}
	t.mutex.Unlock()
	for i := range events {
		if one := &t.batch[i]; one.call != nil {
			one.call.take(&events[i])
		} else if one.stream != nil {
			one.stream(&events[i])
		}
		t.batch[i] = taken{}
	}
}

// endAll ends the remaining calls after the library has shut down, when no more events come.
func (t *callTable) endAll() {
	t.mutex.Lock()
	calls := t.calls
	t.init()
	t.mutex.Unlock()
	for _, c := range calls {
		c.err = errClosed
		c.finish()
	}
}

func (c *call) take(e *event) {
	if e.error != 0 {
		c.err = failureOf(e)
	} else if c.decode != nil {
		c.decode(e)
	} else {
		c.number = uint64(e.a)
	}
	c.finish()
}

func (c *call) finish() {
	if atomic.CompareAndSwapInt32(&c.state, callWaiting, callEnded) {
		c.end <- struct{}{}
	} else if c.over != nil {
		c.over()
	} else if c.err == nil && c.give != nil {
		c.give()
	}
}

func failureOf(e *event) *Error {
	failure := &Error{Code: Code(e.error), Message: textAt(unsafe.Pointer(e.items), e.item_count),
		MayHaveBeenApplied: e.outcome == C.CLUSTER_MAYBE}
	if reason := C.cluster_event_reason(e); reason != nil {
		_ = json.Unmarshal([]byte(C.GoString(reason)), &failure.Reason) // The library has written it.
	}
	if e.kind == C.CLUSTER_EVENT_WATCH_END {
		failure.ResumeFrom = uint64(e.b)
	}
	return failure
}

// item returns item `i` of an event. The library's items may be larger than this version's.
func item(e *event, i int) unsafe.Pointer {
	return unsafe.Add(unsafe.Pointer(e.items), uintptr(i)*uintptr(e.item_size))
}

func bytesOf(e *event) []byte { return bytesAt(unsafe.Pointer(e.items), e.item_count) }

func numbersOf(e *event) []uint64 {
	found := make([]uint64, int(e.item_count))
	for i := range found {
		found[i] = uint64(*(*C.uint64_t)(item(e, i)))
	}
	return found
}

// kind distinguishes calls by their possible effect: an abandoned read cannot have been applied.
type kind bool

const (
	read  kind = false
	write kind = true
)

// wait waits for the event of a call that has begun. It returns false if the context ended first;
// the call is then abandoned, and the delivering goroutine handles its event.
func (c *call) wait(ctx context.Context) bool {
	if ctx.Done() == nil { // Such a context never ends, and a select costs more.
		<-c.end
		return true
	}
	select {
	case <-c.end:
		return true
	case <-ctx.Done():
		if atomic.CompareAndSwapInt32(&c.state, callWaiting, callAbandoned) {
			return false
		}
		<-c.end // The event came at the same time.
		return true
	}
}

// do starts a call with `begin` and waits for its event. If the context ends first, it calls
// `abandon` with the tag; `abandon` may be nil.
func (r *Runtime) do(ctx context.Context, how kind, c *call, begin func(tag C.uint64_t) C.told,
	abandon func(tag C.uint64_t)) error {
	if ctx.Err() != nil {
		return contextEnded(ctx, false)
	}
	tag := r.calls.add(c)
	if err := refusal(begin(C.uint64_t(tag))); err != nil {
		r.calls.remove(tag)
		return err
	}
	if !c.wait(ctx) {
		if abandon != nil {
			abandon(C.uint64_t(tag))
		}
		return contextEnded(ctx, bool(how))
	}
	return orDeadline(ctx, c.err)
}

// number makes a call whose result is a number.
func (r *Runtime) number(ctx context.Context, how kind,
	begin func(tag C.uint64_t) C.told) (uint64, error) {
	c := callPool.Get().(*call)
	*c = call{end: c.end}
	err := r.do(ctx, how, c, begin, nil)
	if atomic.LoadInt32(&c.state) != callEnded { // The delivering goroutine still uses it.
		return 0, err
	}
	number := c.number
	callPool.Put(c)
	return number, err
}

// value makes a call whose result is what `decode` returns. `decode` runs before the next event is
// taken.
func value[T any](r *Runtime, ctx context.Context, how kind, decode func(*event) T,
	begin func(tag C.uint64_t) C.told) (T, error) {
	var made T
	c := &call{end: make(chan struct{}, 1)}
	c.decode = func(e *event) { made = decode(e) }
	if err := r.do(ctx, how, c, begin, nil); err != nil {
		var none T
		return none, err
	}
	return made, nil
}
