//go:build cgo && !cluster_pure

package cluster

// #include "shim_functions.h"
import "C"

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"runtime"
	"strconv"
	"time"
	"unsafe"
)

// SubmitOptions are the options of a call. Only Timeout applies to the methods of actors.
type SubmitOptions struct {
	// The call is stored in the registry under this key. It outlives its caller and has one result,
	// which every call with this key gets until Functions.Forget. One with another function or
	// other arguments fails with ErrAlreadyExists.
	Key       string
	Timeout   time.Duration // The future ends after this time. 0: no limit. It ends no keyed call.
	TimeLimit time.Duration // The same from the moment when the function starts, also with a key.
	// The call fails with ErrUnreachable when so many copies were lost while they had it. 0: 4.
	AttemptsMax int
	Slots       int    // For a function that uses several processors. 0: 1.
	Needs       string // "gpus:1": a part of FunctionOptions.Resources.
}

// Function submits the calls of a function, or of a method of one actor. It may be copied.
type Function[A, R any] struct{ callee }

// Function2 is a function of Define2.
type Function2[A, B, R any] struct{ unbound callee }

// Bind returns the function with its second argument fixed.
func (f Function2[A, B, R]) Bind(second Input[B]) Function[A, R] {
	f.unbound.bound = []parameter{second.parameter(nil)}
	return Function[A, R]{f.unbound}
}

// With returns the same function, whose calls have these options.
func (f Function[A, R]) With(options SubmitOptions) Function[A, R] {
	f.options = options
	return f
}

// Submit begins a call. Beside 100,000 unfinished calls or 256 MiB of their arguments it waits
// until there is room or the context ends. After that only Future.Cancel stops the call, or the end
// of the function that has submitted it. All errors are the future's.
func (f Function[A, R]) Submit(ctx context.Context, argument A) *Future[R] {
	value, err := encodeValue(&argument)
	return &Future[R]{f.submit(ctx, parameter{value: value, length: noList, err: err})}
}

// SubmitAfter is like Submit, but the call begins when its input is done, and fails if that does.
// A large value goes straight to the copy that runs the call.
func (f Function[A, R]) SubmitAfter(ctx context.Context, argument Input[A]) *Future[R] {
	return &Future[R]{f.submit(ctx, argument.parameter(nil))}
}

// Map submits a call for each argument. A key gets "/" and the argument's index.
func (f Function[A, R]) Map(ctx context.Context, arguments []A) []*Future[R] {
	futures, key := make([]*Future[R], len(arguments)), f.options.Key
	for i, argument := range arguments {
		if key != "" {
			f.options.Key = key + "/" + strconv.Itoa(i)
		}
		futures[i] = f.Submit(ctx, argument)
	}
	return futures
}

// Call submits a call and returns its result. If the context ends first, it cancels the call,
// unless that has a key.
func (f Function[A, R]) Call(ctx context.Context, argument A) (R, error) {
	future := f.Submit(ctx, argument)
	defer future.Release()
	result, err := future.Get(ctx)
	if err != nil && f.options.Key == "" {
		future.Cancel()
	}
	return result, err
}

// Input is an argument that may not be there yet: a *Future[T], or what ListOf returns.
type Input[T any] interface{ parameter(*T) parameter }

// ListOf returns the values of the futures as one argument.
func ListOf[T any](futures []*Future[T]) Input[[]T] {
	list := futureList[[]T]{length: int64(len(futures))}
	for _, one := range futures {
		list.futures = append(list.futures, one.future)
	}
	return list
}

type futureList[T any] parameter

func (l futureList[T]) parameter(*T) parameter { return parameter(l) }

// parameter is what a function gets as one argument: a value, a future's value, or a list of those.
type parameter struct {
	value   []byte
	futures []*future
	length  int64
	err     error
}

const noList = -1 // The length of a parameter that is no list of futures.

// callee is the part of a Function that does not depend on its types.
type callee struct {
	functions   *Functions
	name, types string
	options     SubmitOptions
	bound       []parameter
	actor       string
	method      *method // Nil unless it is an actor's.
	err         error   // All calls fail with it.
}

// submit passes these arguments: for an actor the method's signature; a header with the length of
// each parameter as a varint; and the parameters' values.
func (c *callee) submit(ctx context.Context, first parameter) *future {
	var memory arena
	defer memory.free()
	call, err := c.in(&memory)
	if err != nil {
		return failedFuture(err)
	}
	var pinner runtime.Pinner
	defer pinner.Unpin()
	pinned := func(value []byte) C.cluster_argument {
		start := unsafe.Pointer(startOf(value))
		if start != nil {
			pinner.Pin(start)
		}
		return C.cluster_argument{value: C.cluster_slice{data: start, size: C.size_t(len(value))}}
	}
	parameters := append([]parameter{first}, c.bound...)
	defer runtime.KeepAlive(parameters) // Their futures must not be released meanwhile.
	var header []byte
	for _, one := range parameters {
		header = binary.AppendVarint(header, one.length)
	}
	arguments := make([]C.cluster_argument, 0, 4)
	if c.method != nil {
		arguments = append(arguments, pinned([]byte(c.method.signature)))
	}
	arguments = append(arguments, pinned(header))
	for _, one := range parameters {
		if one.err != nil {
			return failedFuture(one.err)
		}
		if one.length == noList && one.futures == nil {
			arguments = append(arguments, pinned(one.value))
		}
		for _, given := range one.futures {
			if given.functions == nil {
				return failedFuture(given.err)
			}
			if given.functions != c.functions {
				return failedFuture(invalidArgument("a future among the arguments belongs to other Functions"))
			}
			arguments = append(arguments, C.cluster_argument{future: given.tag})
		}
	}
	return c.functions.submit(ctx, call, arguments)
}

func (c *callee) in(memory *arena) (*C.cluster_submission, error) {
	options := &c.options
	switch {
	case c.err != nil:
		return nil, c.err
	case c.functions == nil:
		return nil, invalidArgument("this Function is not from Define or Declare")
	case options.Timeout < 0 || options.TimeLimit < 0 || options.AttemptsMax < 0 || options.Slots < 0:
		return nil, invalidArgument("the options of a call must not be negative")
	}
	call := (*C.cluster_submission)(memory.take(C.sizeof_cluster_submission))
	call.size, call.never_waits = C.sizeof_cluster_submission, 1
	call.function, call.types = memory.word(c.name), memory.word(c.types)
	call.key, call.needs = memory.text(options.Key), memory.chars(options.Needs)
	call.timeout_ms, call.time_limit_ms = milliseconds(options.Timeout), milliseconds(options.TimeLimit)
	call.attempts_max = C.uint32_t(min(options.AttemptsMax, math.MaxInt32))
	call.slots = C.uint32_t(min(options.Slots, math.MaxInt32))
	if c.method != nil {
		call.actor = memory.text(c.actor + "\x00") // An empty name needs an address too.
		call.actor.size--
		call.label = memory.chars(c.method.name)
	}
	return call, nil
}

// submit tries until the library has room for the call.
func (f *Functions) submit(ctx context.Context, call *C.cluster_submission, arguments []C.cluster_argument) *future {
	if ctx.Err() != nil {
		return failedFuture(contextEnded(ctx, false))
	}
	made := newFuture(f)
	made.tag = C.uint64_t(f.runtime.calls.addStream(made.hear))
	var err error
	try := func(parent *functionRun) {
		if call.parent = nil; parent != nil && parent.functions == f {
			call.parent = parent.raw
		}
		err = refusal(f.with(func() C.told {
			return C.shim_functions_submit(f.raw(), call, &arguments[0], C.size_t(len(arguments)), made.tag)
		}))
	}
	for delay := time.Millisecond; ; delay = min(2*delay, 50*time.Millisecond) {
		if !withRun(ctx, try) {
			try(nil)
		}
		if !errors.Is(err, ErrOverloaded) {
			break
		}
		if WithoutSlots(ctx, func() { err = pause(ctx, delay) }); err != nil {
			break
		}
	}
	if err != nil {
		f.runtime.calls.remove(uint64(made.tag))
		return failedFuture(err)
	}
	made.releaseWhenUnused()
	return made
}
