//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"errors"
	"time"
)

// Follower delivers items one after the other. Its channel is closed when the context or the
// followed object ends; Err returns the reason.
type Follower[T any] struct {
	C   <-chan T
	err error
}

// Err returns why the channel was closed. Call it only after that.
func (f *Follower[T]) Err() error { return f.err }

// Follow delivers the keys as they are now, and then each change. If the receiver is too slow, it
// skips intermediate changes and continues with the current state. While there is no leader, it
// waits.
func (k Keys) Follow(ctx context.Context, keys Range) *Follower[Change] {
	to := make(chan Change)
	f := &Follower[Change]{C: to}
	following := follower{keys: k, of: keys, known: map[string]uint64{}, to: to}
	go func() {
		defer close(to)
		for f.err == nil {
			f.err = following.once(ctx)
			if isPassing(f.err) {
				f.err = pause(ctx, 100*time.Millisecond) // The context's error if it has ended.
			} else if errors.Is(f.err, ErrTruncated) {
				f.err = nil // The next changes are no longer kept, so the range is read again.
			}
		}
	}()
	return f
}

type follower struct {
	keys  Keys
	of    Range
	known map[string]uint64 // The revision in which each reported key was modified.
	to    chan<- Change
}

func (f *follower) tell(ctx context.Context, change Change) error {
	select {
	case f.to <- change:
	case <-ctx.Done():
		return contextEnded(ctx, false)
	}
	if change.IsDeleted {
		delete(f.known, change.Now.Key)
	} else {
		f.known[change.Now.Key] = change.Now.Modified
	}
	return nil
}

// once follows the keys until an error occurs.
func (f *follower) once(ctx context.Context) error {
	revision, err := f.catchUp(ctx)
	if err != nil {
		return err
	}
	watch, err := f.keys.Watch(ctx, f.of, WatchOptions{From: revision + 1})
	if err != nil {
		return err
	}
	defer watch.Close()
	for batch := range watch.C {
		for _, change := range batch.Changes {
			if err := f.tell(ctx, change); err != nil {
				return err
			}
		}
	}
	return watch.Err()
}

// catchUp reports what differs from `known` and returns the revision of the state that it read.
func (f *follower) catchUp(ctx context.Context) (uint64, error) {
	gone := map[string]bool{}
	for key := range f.known {
		gone[key] = true
	}
	revision := uint64(0)
	for rest, hasMore := f.of, true; hasMore; {
		page, err := f.keys.Range(ctx, rest, RangeOptions{At: revision})
		if err != nil {
			return 0, err
		}
		for _, key := range page.Keys {
			delete(gone, key.Key)
			if f.known[key.Key] == key.Modified {
				continue
			}
			if err := f.tell(ctx, Change{Now: key}); err != nil {
				return 0, err
			}
		}
		revision, hasMore = page.Revision, page.HasMore
		if hasMore {
			rest = rest.After(page.Keys[len(page.Keys)-1].Key)
		}
	}
	for key := range gone {
		deleted := Change{IsDeleted: true, Now: KeyValue{Key: key, Modified: revision}}
		if err := f.tell(ctx, deleted); err != nil {
			return 0, err
		}
	}
	return revision, nil
}
