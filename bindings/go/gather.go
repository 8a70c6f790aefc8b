//go:build cgo && !cluster_pure

package cluster

// #include "shim_log.h"
import "C"

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
)

// gatherer combines the appends, or the proposals, of goroutines that wake up together. They then
// need only one call, one group on the disks and one event.
type gatherer struct {
	proposes bool
	underWay atomic.Int32
	mutex    sync.Mutex
	waiting  [2]*gathered // One with and one without deadlines. Nil: the next call sends.
}

const (
	gatherFrom    = 8    // Calls in progress from which on they are combined.
	gatherSizeMax = 4096 // Combining larger entries gains nothing.
)

type gathered struct {
	data  []byte // The data of all entries, one after the other.
	sizes []C.size_t
	calls []*call
	how   C.asked // The longest of their timeouts. Each context ends its own wait.
}

var gatheredPool = sync.Pool{New: func() any { return &gathered{} }}

// add adds an entry to the current group, and returns an append's position or a proposal's result.
func (g *gatherer) add(ctx context.Context, log *Log, data []byte) (uint64, []byte, error) {
	if ctx.Err() != nil {
		return 0, nil, contextEnded(ctx, false)
	}
	c := callPool.Get().(*call)
	*c = call{end: c.end}
	how := askedWith(ctx)
	sort := 0
	if how.timeout_ms != 0 {
		sort = 1
	}
	g.mutex.Lock()
	all := g.waiting[sort]
	isFirst := all == nil
	if isFirst {
		all = gatheredPool.Get().(*gathered)
		g.waiting[sort] = all
	}
	all.data = append(all.data, data...)
	all.sizes = append(all.sizes, C.size_t(len(data)))
	all.calls = append(all.calls, c)
	if all.how.timeout_ms < how.timeout_ms {
		all.how = how
	}
	g.mutex.Unlock()
	if isFirst {
		runtime.Gosched() // Lets goroutines that woke up together add their entries.
		g.mutex.Lock()
		g.waiting[sort] = nil
		g.mutex.Unlock()
		all.send(log, g.proposes)
	}
	if !c.wait(ctx) {
		return 0, nil, contextEnded(ctx, true)
	}
	defer callPool.Put(c)
	return c.number, c.result, log.explain(orDeadline(ctx, c.err))
}

func (g *gathered) send(log *Log, proposes bool) {
	all := &call{state: callAbandoned, decode: g.decode} // Only `over` handles its end.
	all.over = func() {
		for i, c := range g.calls {
			if all.err != nil {
				c.err = all.err
			}
			c.finish()
			g.calls[i] = nil
		}
		g.data, g.sizes, g.calls, g.how = g.data[:0], g.sizes[:0], g.calls[:0], C.asked{}
		gatheredPool.Put(g)
	}
	tag := log.runtime.calls.add(all)
	err := refusal(log.with(func() C.told {
		return C.shim_log_send_gathered(log.log, flag(proposes), startOf(g.data), &g.sizes[0],
			C.size_t(len(g.sizes)), g.how, C.uint64_t(tag))
	}))
	if err != nil {
		log.runtime.calls.remove(tag)
		all.err = err
		all.over()
	}
}

func (g *gathered) decode(e *event) {
	for i, c := range g.calls {
		if e.kind == C.CLUSTER_EVENT_POSITIONS {
			c.number = uint64(*(*C.uint64_t)(item(e, i)))
		} else if row := (*C.cluster_result)(item(e, i)); row.error == 0 {
			c.result = bytesAt(row.data.data, row.data.size)
		} else {
			c.err = &Error{Code: Code(row.error), Message: textAt(row.data.data, row.data.size),
				MayHaveBeenApplied: row.outcome == C.CLUSTER_MAYBE}
		}
	}
}
