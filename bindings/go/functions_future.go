//go:build cgo && !cluster_pure

package cluster

// #include "shim_functions.h"
import "C"

import (
	"cmp"
	"context"
	"reflect"
	"runtime"
	"slices"
	"sync"
)

// A fetch of a large value looks at its context after this time.
const fetchStepMilliseconds = 20

// Future is the result of a call. Any goroutine may read it, many times. A result of more than
// 64 KiB stays on the copy that has computed it until it is read.
type Future[T any] struct{ *future }

type future struct {
	functions *Functions // Nil: the library has never had it, and it has an error.
	tag       C.uint64_t
	cleanup   runtime.Cleanup

	done     context.Context // Ends when the next fields are set.
	end      context.CancelFunc
	value    []byte
	isStored bool // Only the library has the value.
	err      error

	mutex      sync.RWMutex // Readers hold it while they use the library's bytes.
	isReleased bool
}

func newFuture(functions *Functions) *future {
	f := &future{functions: functions}
	f.done, f.end = context.WithCancel(context.Background())
	return f
}

func failedFuture(err error) *future {
	f := newFuture(nil)
	f.err = err
	f.end()
	return f
}

func (f *future) hear(e *event) {
	f.functions.runtime.calls.remove(uint64(e.tag))
	if e.error != 0 {
		f.err = failureOf(e)
	} else if f.isStored = e.flags&C.CLUSTER_FLAG_MORE != 0; !f.isStored {
		f.value = bytesOf(e)
	}
	f.end()
}

func (f *future) releaseWhenUnused() { f.cleanup = runtime.AddCleanup(f, f.functions.release, f.tag) }

func (f *Functions) release(tag C.uint64_t) {
	f.with(func() C.told { return C.shim_functions_release(f.raw(), tag) })
}

// Put keeps a copy of the value here. As an Input it is sent once to each copy that needs it.
func (f *Functions) Put[T any](value T) *Future[T] {
	if _, err := describeTypes(reflect.TypeFor[T]()); err != nil {
		return &Future[T]{failedFuture(err)}
	}
	made := newFuture(f)
	made.tag, made.isStored = C.uint64_t(f.runtime.calls.unusedTag()), true
	data, err := encodeValue(&value)
	if err == nil {
		err = refusal(f.with(func() C.told {
			return C.shim_functions_put(f.raw(), startOf(data), C.size_t(len(data)), made.tag)
		}))
	}
	if err != nil {
		return &Future[T]{failedFuture(err)}
	}
	made.end()
	made.releaseWhenUnused()
	return &Future[T]{made}
}

func (f *Future[T]) parameter(*T) parameter {
	return parameter{futures: []*future{f.future}, length: noList}
}

// Done returns a channel that is closed when the future has a value or an error.
func (f *Future[T]) Done() <-chan struct{} { return f.done.Done() }

// Get waits for the result, and returns a copy of it. If the context ends first, the call goes on.
func (f *Future[T]) Get(ctx context.Context) (result T, err error) {
	get := func() {
		if err = f.checkDeadlock(ctx); err == nil {
			err = f.read(ctx, &result)
		}
	}
	if f.done.Err() != nil && !f.isStored {
		get()
	} else {
		WithoutSlots(ctx, get)
	}
	return result, err
}

// checkDeadlock fails if a function is about to wait for its own key or actor.
func (f *future) checkDeadlock(ctx context.Context) error {
	run, isRun := ctx.Value(functionRunKey{}).(*functionRun)
	if f.done.Err() != nil || !isRun {
		return nil
	}
	run.mutex.RLock()
	defer run.mutex.RUnlock()
	if run.raw == nil {
		return nil
	}
	return refusal(f.functions.with(func() C.told {
		return C.shim_functions_check_wait(f.functions.raw(), f.tag, run.raw)
	}))
}

func (f *future) read(ctx context.Context, pointer any) error {
	select {
	case <-f.done.Done():
	case <-ctx.Done():
	}
	for {
		if isPending, err := f.tryToRead(pointer); !isPending {
			return err
		}
		if ctx.Err() != nil {
			return contextEnded(ctx, true)
		}
	}
}

func (f *future) tryToRead(pointer any) (isPending bool, err error) {
	f.mutex.RLock()
	defer f.mutex.RUnlock()
	switch {
	case f.isReleased:
		return false, invalidArgument("the future was released")
	case f.done.Err() == nil:
		return true, nil
	case f.err != nil:
		return false, f.err
	case !f.isStored:
		return false, decodeValue(f.value, pointer)
	}
	var stored C.cluster_value
	refused := refusal(f.functions.with(func() (said C.told) {
		// On a function's own thread the library would wait for slots, and keep the handle locked.
		var fetching sync.WaitGroup
		fetching.Go(func() { said = C.shim_functions_get(f.functions.raw(), f.tag, fetchStepMilliseconds, &stored) })
		if fetching.Wait(); said.code == C.CLUSTER_OK && stored.is_pending == 0 {
			err = decodeValue(viewOf(stored.bytes), pointer)
		}
		return said
	}))
	return refused == nil && stored.is_pending != 0, cmp.Or(refused, err)
}

// Cancel ends the future with ErrCancelled unless it is done, and with it the calls that it has
// submitted and those that have it as an argument. The function's context ends.
func (f *Future[T]) Cancel() {
	if f.done.Err() == nil {
		f.functions.with(func() C.told { return C.shim_functions_cancel(f.functions.raw(), f.tag) })
	}
}

// Release frees the value on all copies once no call needs it. It cancels nothing. The garbage
// collector does the same later, but it does not know how large the value is.
func (f *Future[T]) Release() {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.functions != nil && !f.isReleased {
		f.isReleased = true
		f.cleanup.Stop()
		f.functions.release(f.tag)
	}
}

// OnProgress calls the observer on a goroutine of its own with the latest value of ReportProgress,
// at most ten times a second, until the future is done. Keyed calls and actors report none.
func (f *Future[T]) OnProgress(observer func(fraction float64)) {
	if f.done.Err() != nil {
		return
	}
	functions, latest := f.functions, make(chan float64, 1)
	tag := functions.runtime.calls.addStream(func(e *event) {
		select {
		case <-latest:
		default:
		}
		latest <- float64(e.b) / 1e6
	})
	refusal(functions.with(func() C.told { return C.shim_functions_watch(functions.raw(), f.tag, C.uint64_t(tag)) }))
	go func() {
		defer functions.runtime.calls.remove(tag)
		for {
			select {
			case fraction := <-latest:
				observer(fraction)
			case <-f.Done():
				return
			}
		}
	}()
}

// GetAll returns the values in the order of the futures, or the first error in that order.
func GetAll[T any](ctx context.Context, futures []*Future[T]) (values []T, err error) {
	values = make([]T, len(futures))
	WithoutSlots(ctx, func() {
		for i := 0; i < len(futures) && err == nil; i++ {
			values[i], err = futures[i].Get(ctx)
		}
	})
	if err != nil {
		return nil, err
	}
	return values, nil
}

// FirstDone waits until one of the futures has a value or an error, and returns its index.
func FirstDone[T any](ctx context.Context, futures []*Future[T]) (int, error) {
	if len(futures) == 0 {
		return -1, invalidArgument("there is no future to wait for")
	}
	isDone := func(f *Future[T]) bool { return f.done.Err() != nil }
	if !slices.ContainsFunc(futures, isDone) {
		waiting, wake := context.WithCancel(ctx)
		defer wake()
		for _, one := range futures {
			defer context.AfterFunc(one.done, wake)()
		}
		WithoutSlots(ctx, func() { <-waiting.Done() })
	}
	if index := slices.IndexFunc(futures, isDone); index >= 0 {
		return index, nil
	}
	return -1, contextEnded(ctx, false)
}
