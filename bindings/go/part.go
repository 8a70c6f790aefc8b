//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"sync"
	"sync/atomic"
	"unsafe"
)

// part is an open object of the library: a log, a registry, a node, shared work, or a scheduler.
type part struct {
	runtime *Runtime

	mutex    sync.RWMutex // Held by calls, and by the goroutine that closes the handle.
	handle   unsafe.Pointer
	failure  atomic.Value        // Holds a `failed`, which calls return from then on.
	inner    map[closer]struct{} // Objects that must be closed first.
	streams  []uint64            // Tags whose events come until the part is closed.
	ending   chan struct{}       // Closed when Close has begun.
	ended    chan struct{}       // Closed when Close is done.
	isEnding bool
}

// failed is the reason why a state machine has stopped its replica.
type failed struct{ err error }

func (p *part) init(runtime *Runtime) {
	p.runtime = runtime
	p.inner = map[closer]struct{}{}
	p.ending = make(chan struct{})
	p.ended = make(chan struct{})
}

// start opens the handle with `open`. Events that need the handle meanwhile wait for it.
func (p *part) start(open func() (unsafe.Pointer, error)) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	handle, err := open()
	if err != nil {
		p.endStreams()
		return err
	}
	p.handle = handle
	return nil
}

// with runs `call`, during which the handle stays open.
func (p *part) with(call func() C.told) C.told {
	p.mutex.RLock()
	defer p.mutex.RUnlock()
	if p.handle == nil {
		return C.told{code: C.CLUSTER_E_CLOSED}
	}
	return call()
}

// explain returns the reason why a state machine has stopped this replica, if there is one, else
// `err`.
func (p *part) explain(err error) error {
	if err == nil {
		return nil
	}
	if failure, has := p.failure.Load().(failed); has {
		return failure.err
	}
	return err
}

func (p *part) number(ctx context.Context, how kind,
	begin func(tag C.uint64_t) C.told) (uint64, error) {
	number, err := p.runtime.number(ctx, how, func(tag C.uint64_t) C.told {
		p.mutex.RLock()
		defer p.mutex.RUnlock()
		if p.handle == nil {
			return C.told{code: C.CLUSTER_E_CLOSED}
		}
		return begin(tag)
	})
	if err != nil {
		err = p.explain(err)
	}
	return number, err
}

func valueOf[T any](p *part, ctx context.Context, how kind, decode func(*event) T,
	begin func(tag C.uint64_t) C.told) (T, error) {
	made, err := value(p.runtime, ctx, how, decode, func(tag C.uint64_t) C.told {
		return p.with(func() C.told { return begin(tag) })
	})
	return made, p.explain(err)
}

// addStream registers a handler until the part is closed.
func (p *part) addStream(handler func(*event)) C.uint64_t {
	tag := p.runtime.calls.addStream(handler)
	p.mutex.Lock()
	p.streams = append(p.streams, tag)
	p.mutex.Unlock()
	return C.uint64_t(tag)
}

func (p *part) endStreams() {
	for _, tag := range p.streams {
		p.runtime.calls.remove(tag)
	}
	p.streams = nil
}

// addInner registers an object that must be closed first. If it returns false, the part is closed
// already, and the caller must close `one`.
func (p *part) addInner(one closer) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.isEnding {
		return false
	}
	p.inner[one] = struct{}{}
	return true
}

func (p *part) removeInner(one closer) {
	p.mutex.Lock()
	delete(p.inner, one)
	p.mutex.Unlock()
}

// close closes the inner objects and then the handle with `end`.
func (p *part) close(self closer, end func(handle unsafe.Pointer)) {
	p.mutex.Lock()
	isFirst := !p.isEnding
	if isFirst {
		p.isEnding = true
		close(p.ending)
	}
	inner := p.inner
	p.inner = map[closer]struct{}{}
	p.mutex.Unlock()
	if !isFirst {
		<-p.ended
		return
	}
	for one := range inner {
		one.Close()
	}
	p.mutex.Lock()
	handle := p.handle
	p.handle = nil
	p.mutex.Unlock()
	if handle != nil {
		end(handle)
	}
	p.mutex.Lock()
	p.endStreams()
	p.mutex.Unlock()
	p.runtime.remove(self)
	close(p.ended)
}

// text reads a text with `copyTo`, which copies at most `capacity` bytes and returns the full
// length.
func (p *part) text(copyTo func(to *C.char, capacity C.size_t) C.size_t) string {
	p.mutex.RLock()
	defer p.mutex.RUnlock()
	if p.handle == nil {
		return ""
	}
	size := copyTo(nil, 0) + 4096        // The text may grow between the two calls.
	text := (*C.char)(C.calloc(1, size)) // It stays empty if the library refuses the handle.
	defer C.free(unsafe.Pointer(text))
	copyTo(text, size)
	return C.GoString(text)
}
