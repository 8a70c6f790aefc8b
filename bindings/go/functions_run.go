//go:build cgo && !cluster_pure

package cluster

// #include "shim_functions.h"
import "C"

import (
	"context"
	"encoding/binary"
	"errors"
	"reflect"
	"sync"
	"sync/atomic"
	"unsafe"
)

type functionBody func(*functionRun) ([]byte, error)

type definition struct {
	functions *Functions
	body      functionBody
}

// functionRun is a call that runs on this copy, and its function's context.
type functionRun struct {
	context.Context
	functions *Functions
	arguments []C.cluster_slice // The first is the header: see callee.submit.
	pauses    atomic.Int32

	mutex sync.RWMutex
	raw   *C.cluster_run // Nil once the function has returned, because its context may outlive it.
}

type functionRunKey struct{}

func (r *functionRun) Value(key any) any {
	if key == (functionRunKey{}) {
		return r
	}
	return r.Context.Value(key)
}

// withRun calls `use` with the context's call, unless there is none or its function has returned.
func withRun(ctx context.Context, use func(*functionRun)) (wasCalled bool) {
	run, is := ctx.Value(functionRunKey{}).(*functionRun)
	if !is {
		return false
	}
	run.mutex.RLock()
	defer run.mutex.RUnlock()
	if run.raw != nil {
		use(run)
	}
	return run.raw != nil
}

// ReportProgress passes a fraction from 0 to 1 to Future.OnProgress. It does nothing unless the
// context is that of a running function.
func ReportProgress(ctx context.Context, fraction float64) {
	withRun(ctx, func(run *functionRun) { C.cluster_run_progress(run.raw, C.double(fraction)) })
}

// WithoutSlots frees the slots of the context's function while `wait` runs, and then waits for them
// again. Get, GetAll and FirstDone do that themselves; a function needs it to wait for Future.Done.
func WithoutSlots(ctx context.Context, wait func()) {
	withRun(ctx, func(run *functionRun) {
		run.pauses.Add(1)
		C.cluster_run_pause(run.raw)
	})
	defer withRun(ctx, func(run *functionRun) {
		run.pauses.Add(-1)
		C.cluster_run_resume(run.raw)
	})
	wait()
}

//export libclusterRunFunction
func libclusterRunFunction(reference unsafe.Pointer, raw *C.cluster_run, arguments *C.given_slice,
	count C.size_t) C.int32_t {
	defined := referent(reference).(*definition)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	calls := &defined.functions.runtime.calls
	tag := calls.addStream(func(*event) { cancel() })
	defer calls.remove(tag)
	C.cluster_run_watch(raw, C.uint64_t(tag))
	run := &functionRun{Context: ctx, functions: defined.functions, raw: raw,
		arguments: unsafe.Slice((*C.cluster_slice)(unsafe.Pointer(arguments)), count)}
	defer run.end()

	// On the library's thread, runtime.Goexit would end the process.
	err, ended := errors.New("the function has called runtime.Goexit"), make(chan struct{})
	go func() {
		defer close(ended)
		err = catchPanic(func() error {
			result, err := defined.body(run)
			if err != nil {
				return errorForCaller(err) // It calls methods of the program's error.
			}
			return refusal(C.shim_run_return(raw, startOf(result), C.size_t(len(result))))
		})
	}()
	<-ended
	if err == nil {
		return C.CLUSTER_OK
	}
	failure := errorForCaller(err)
	return C.cluster_run_fail(raw, C.int32_t(failure.Code), startOf([]byte(escapeNul(failure.Message)+"\x00")))
}

// end takes the call from the goroutines that its function has left behind, and ends their pauses.
func (r *functionRun) end() {
	r.mutex.Lock()
	raw := r.raw
	r.raw = nil
	r.mutex.Unlock()
	for range r.pauses.Load() {
		C.cluster_run_resume(raw)
	}
}

// viewOf returns the library's bytes without a copy.
func viewOf(given C.cluster_slice) []byte { return unsafe.Slice((*byte)(given.data), given.size) }

// next takes an argument. A missing one is empty.
func (r *functionRun) next() (argument []byte) {
	if len(r.arguments) > 0 {
		argument, r.arguments = viewOf(r.arguments[0]), r.arguments[1:]
	}
	return argument
}

// decodeArguments fills the variables that `pointers` point to.
func (r *functionRun) decodeArguments(pointers ...any) error {
	header := r.next()
	for _, pointer := range pointers {
		length, size := binary.Varint(header)
		if size <= 0 || length > int64(len(r.arguments)) {
			return &Error{Code: ErrProtocol, Message: "the arguments are not those of a Go caller"}
		}
		header = header[size:]
		if length == noList {
			if err := decodeValue(r.next(), pointer); err != nil {
				return err
			}
			continue
		}
		list := reflect.ValueOf(pointer).Elem()
		list.Set(reflect.MakeSlice(list.Type(), int(length), int(length)))
		for i := range list.Len() {
			if err := decodeValue(r.next(), list.Index(i).Addr().Interface()); err != nil {
				return err
			}
		}
	}
	return nil
}
