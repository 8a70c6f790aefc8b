//go:build cgo && !cluster_pure

package cluster

// #include "shim_functions.h"
import "C"

import (
	"context"
	"errors"
	"reflect"
	"unsafe"
)

// FunctionOptions say what this copy offers to the calls of all copies.
type FunctionOptions struct {
	Work WorkOptions
	// The number of calls that run here at a time. 0: one for each processor. Negative: none, so
	// this copy only submits.
	Slots     int
	Resources string // "gpus:1;mem:4096": what it offers to calls that have Needs.
	MemoryMax uint64 // Large values beyond this many bytes go to files. 0: 1 GiB.
}

// Functions runs a program's own functions on its copies. A call runs again if its copy is lost.
type Functions struct {
	part
	work       *Work
	references []unsafe.Pointer // The bodies that the library may call. The part's mutex guards it.
}

// OpenFunctions makes this copy take part, with a Work of its own. The node closes both.
func (n *Node) OpenFunctions(options FunctionOptions) (*Functions, error) {
	if err := checkTexts(options); err != nil {
		return nil, err
	}
	work, err := n.OpenWork(options.Work)
	if err != nil {
		return nil, err
	}
	slots := C.int64_t(max(options.Slots, 0))
	if options.Slots == 0 {
		slots = -1
	}
	var memory arena
	defer memory.free()
	f := &Functions{work: work}
	f.init(work.runtime)
	err = f.start(func() (unsafe.Pointer, error) {
		if !work.addInner(functionsStopper{f}) {
			return nil, errClosed
		}
		var out *C.cluster_functions
		err := refusal(work.with(func() C.told {
			return C.shim_functions_open(work.raw(), slots, memory.chars(options.Resources),
				C.uint64_t(options.MemoryMax), &out)
		}))
		return unsafe.Pointer(out), err
	})
	if err != nil {
		work.Close()
		return nil, err
	}
	return f, nil
}

// raw returns the C handle. Use it only within `with`, `number` or `valueOf`.
func (f *Functions) raw() *C.cluster_functions { return (*C.cluster_functions)(f.handle) }

// Work returns the Work, for the program's pieces and handlers. Closing it closes the Functions.
func (f *Functions) Work() *Work { return f.work }

// Leave lets the calls finish that run here, hands their results over, and closes the Functions.
func (f *Functions) Leave(ctx context.Context) error { return f.work.Leave(ctx) }

// Close ends open futures with ErrClosed, ends the contexts of the functions that run here, and
// waits until they have returned. So they may call it only on another goroutine.
func (f *Functions) Close() error { return f.work.Close() }

// functionsStopper ends all use of the handle before the Work frees it.
type functionsStopper struct{ f *Functions }

func (s functionsStopper) Close() error {
	s.f.close(s, func(handle unsafe.Pointer) {
		C.cluster_functions_stop((*C.cluster_functions)(handle))
	})
	for _, reference := range s.f.references {
		freeReference(reference)
	}
	return nil
}

// Forget deletes the results of the keys with this prefix, and returns their number.
func (f *Functions) Forget(ctx context.Context, prefix string) (uint64, error) {
	return f.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_functions_forget(f.raw(), startOf([]byte(prefix)), C.size_t(len(prefix)), tag)
	})
}

// Metrics returns the metrics in Prometheus' text format.
func (f *Functions) Metrics() string {
	return f.text(func(to *C.char, capacity C.size_t) C.size_t {
		return C.cluster_functions_metrics(f.raw(), to, capacity)
	})
}

// Trace returns the latest calls of all copies, as JSON that Perfetto opens.
func (f *Functions) Trace(ctx context.Context) ([]byte, error) {
	return valueOf(&f.part, ctx, read, bytesOf,
		func(tag C.uint64_t) C.told { return C.shim_functions_trace(f.raw(), tag) })
}

// Define offers to run a function under a name of 1 to 256 bytes. It fails with ErrAlreadyExists
// if the name is taken, and with ErrInvalidArgument if the encoding would lose a part of A or R.
// Use struct{} for no argument or no result.
//
// The function's context ends when nobody will get the result. Pass it to Submit and Get: then the
// function frees its slots while it waits, and the calls that it submits end with it. An error
// reaches the caller with its text and with the Code that it wraps, or else ErrFailed. A panic
// counts as an error. The function must not call runtime.Goexit.
func (f *Functions) Define[A, R any](name string,
	function func(context.Context, A) (R, error)) (Function[A, R], error) {
	declared := f.Declare[A, R](name)
	return declared, declared.define(function == nil, func(run *functionRun) ([]byte, error) {
		var argument A
		if err := run.decodeArguments(&argument); err != nil {
			return nil, err
		}
		return encodeResult(function(run, argument))
	})
}

// Define2 is like Define for a function with a second argument, which many calls can share.
func (f *Functions) Define2[A, B, R any](name string,
	function func(context.Context, A, B) (R, error)) (Function2[A, B, R], error) {
	declared := f.Declare2[A, B, R](name)
	return declared, declared.unbound.define(function == nil, func(run *functionRun) ([]byte, error) {
		var first A
		var second B
		if err := run.decodeArguments(&first, &second); err != nil {
			return nil, err
		}
		return encodeResult(function(run, first, second))
	})
}

// Declare names a function that other copies define with the same types.
func (f *Functions) Declare[A, R any](name string) Function[A, R] {
	return Function[A, R]{f.newCallee(name, reflect.TypeFor[A](), reflect.TypeFor[R]())}
}

// Declare2 is like Declare for a function of Define2.
func (f *Functions) Declare2[A, B, R any](name string) Function2[A, B, R] {
	return Function2[A, B, R]{f.newCallee(name, reflect.TypeFor[A](), reflect.TypeFor[B](), reflect.TypeFor[R]())}
}

func (f *Functions) newCallee(name string, types ...reflect.Type) callee {
	text, err := describeTypes(types...)
	return callee{functions: f, name: name, types: text, err: errors.Join(err, checkTexts(name))}
}

func (c *callee) define(isNil bool, body functionBody) error {
	if c.err != nil {
		return c.err
	}
	if isNil {
		return invalidArgument("the function %q is nil", c.name)
	}
	var memory arena
	defer memory.free()
	return c.functions.register(body, func(reference unsafe.Pointer) C.told {
		return C.shim_functions_define(c.functions.raw(), memory.word(c.name), memory.word(c.types), reference)
	})
}

// register gives `add` a reference to the body, which is valid until the Functions have stopped.
func (f *Functions) register(body functionBody, add func(reference unsafe.Pointer) C.told) error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.handle == nil {
		return errClosed
	}
	reference := newReference(&definition{f, body})
	f.references = append(f.references, reference)
	return refusal(add(reference))
}
