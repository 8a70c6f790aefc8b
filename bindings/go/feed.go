//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"sync"
)

// feed distributes one stream of the library to any number of receivers. Each of them gets the
// newest value.
type feed[T any] struct {
	mutex     sync.Mutex
	isAsked   bool
	hasLast   bool
	last      T
	receivers map[chan T]struct{}
}

func (f *feed[T]) watch(ctx context.Context, p *part, decode func(*event) T,
	begin func(tag C.uint64_t) C.told) (<-chan T, error) {
	to := make(chan T, 1)
	f.mutex.Lock()
	if f.receivers == nil {
		f.receivers = map[chan T]struct{}{}
	}
	f.receivers[to] = struct{}{}
	if f.hasLast {
		to <- f.last
	}
	isFirst := !f.isAsked
	f.isAsked = true
	f.mutex.Unlock()
	if isFirst {
		tag := p.addStream(func(e *event) { f.tell(decode(e)) })
		if err := refusal(p.with(func() C.told { return begin(tag) })); err != nil {
			f.mutex.Lock()
			f.isAsked = false
			delete(f.receivers, to)
			f.mutex.Unlock()
			return nil, p.explain(err)
		}
	}
	go func() {
		select {
		case <-ctx.Done():
		case <-p.ending:
		}
		f.mutex.Lock()
		delete(f.receivers, to)
		f.mutex.Unlock()
		close(to) // It is no longer registered, so nobody sends to it.
	}()
	return to, nil
}

func (f *feed[T]) tell(now T) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.hasLast, f.last = true, now
	for to := range f.receivers {
		select {
		case <-to: // Drops an older value that was not received.
		default:
		}
		to <- now
	}
}
