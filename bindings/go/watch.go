//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"errors"
)

// WatchOptions are the options of a watch. The zero value delivers every change from the next
// revision on.
type WatchOptions struct {
	From          uint64 // The first revision to deliver. 0: the next one.
	NoPuts        bool
	NoDeletes     bool
	WantsPrevious bool
	WantsProgress bool // Also deliver batches without changes, whose Upto shows the progress.
}

// Change is a change of a key. After a deletion, Now has the key's name and the deletion's
// revision.
type Change struct {
	IsDeleted bool
	Now       KeyValue
	Before    KeyValue // The previous value. It Exists only if it was requested and there was one.
}

// Batch holds the changes of complete revisions, in order. A new watch from Upto+1 neither misses
// nor repeats a change.
type Batch struct {
	Changes    []Change
	Upto       uint64
	IsProgress bool
}

// Watch delivers changes. Its channel is closed at the end; Err returns the reason.
type Watch struct {
	C        <-chan Batch
	registry *Registry
	watch    *C.cluster_watch
	cancel   context.CancelFunc
	done     chan struct{}
	err      error
}

// Err returns why the channel was closed. Call it only after that. The reason is the context's
// error, ErrClosed after Close or when the registry was closed, or ErrTruncated if the next changes
// are no longer kept. In the last case, read the range and watch from the revision after it, or
// continue from Error.ResumeFrom.
func (w *Watch) Err() error { return w.err }

// Close ends the watch before its context does.
func (w *Watch) Close() error {
	w.cancel()
	<-w.done
	return nil
}

// Watch delivers changes of keys until the context ends.
func (k Keys) Watch(ctx context.Context, keys Range, options WatchOptions) (*Watch, error) {
	what := C.cluster_watch_options{no_puts: flag(options.NoPuts),
		no_deletes:     flag(options.NoDeletes),
		wants_previous: flag(options.WantsPrevious), wants_progress: flag(options.WantsProgress)}
	C.shim_set_from(&what, C.uint64_t(options.From))
	kind, begin, beginSize, end, endSize := keys.parts()
	to := make(chan Batch, 16)
	w := &Watch{C: to, registry: k.registry, done: make(chan struct{})}
	var handle *C.cluster_watch
	err := refusal(k.registry.with(func() C.told {
		return C.shim_registry_watch(k.registry.raw(), kind, begin, beginSize, end, endSize, what,
			k.asked(ctx), &handle)
	}))
	if err != nil {
		return nil, err
	}
	w.watch = handle
	asked := ctx
	ctx, w.cancel = context.WithCancel(asked)
	if !k.registry.addInner(w) {
		w.cancel()
		C.cluster_watch_close(w.watch)
		return nil, errClosed
	}
	go w.run(asked, ctx, to)
	return w, nil
}

// run delivers the batches. `ctx` ends with the caller's context `asked`, or by Close.
func (w *Watch) run(asked, ctx context.Context, to chan<- Batch) {
	for w.err == nil {
		var batch Batch
		batch, w.err = value(w.registry.runtime, ctx, read, batchOf,
			func(tag C.uint64_t) C.told { return C.shim_watch_next(w.watch, tag) })
		if w.err != nil {
			break
		}
		select {
		case to <- batch:
		case <-ctx.Done():
			w.err = contextEnded(ctx, false)
		}
	}
	select {
	case <-w.registry.ending:
		w.err = errClosed
	default:
		if errors.Is(w.err, context.Canceled) && asked.Err() == nil {
			w.err = errClosed
		}
	}
	w.cancel()
	w.registry.removeInner(w)
	C.cluster_watch_close(w.watch)
	close(to)
	close(w.done)
}

func batchOf(e *event) Batch {
	batch := Batch{Changes: make([]Change, int(e.item_count)), Upto: uint64(e.a),
		IsProgress: e.flags&C.CLUSTER_FLAG_PROGRESS != 0}
	for i := range batch.Changes {
		row := (*C.cluster_change)(item(e, i))
		change := Change{IsDeleted: row.is_deleted != 0, Now: keyAt(&row.now)}
		if row.has_before != 0 {
			change.Before = keyAt(&row.before)
		}
		batch.Changes[i] = change
	}
	return batch
}
