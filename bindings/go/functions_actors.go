//go:build cgo && !cluster_pure

package cluster

// #include "shim_functions.h"
import "C"

import (
	"context"
	"encoding/binary"
	"errors"
	"reflect"
	"runtime/cgo"
	"unsafe"
)

// Each call of an actor names its method's types, so a later build can add methods.
const actorTypes = "go"

// ActorOptions are the options of a type of actors.
type ActorOptions struct {
	Count int // The number of shards. 0: 64.
	// The state is only in memory, and may have any type and size. Such an actor begins anew if its
	// shard moves; the next calls of each copy that has used it then fail with ErrResultLost.
	IsUnsaved bool
}

// Method is a method of actors with the state T.
type Method[T, A, R any] struct {
	method
	function func(*T, context.Context, A) (R, error)
}

type method struct {
	name      string
	signature string // The name and the types.
	err       error
}

// ActorMethod is a *Method with any argument and result.
type ActorMethod[T any] interface {
	described() *method
	run(*T, *functionRun) ([]byte, error)
}

// NewMethod names a method, such as (*Account).Deposit. It is like a function of Define.
func NewMethod[T, A, R any](name string, function func(*T, context.Context, A) (R, error)) *Method[T, A, R] {
	types, err := describeTypes(reflect.TypeFor[A](), reflect.TypeFor[R]())
	if function == nil {
		err = invalidArgument("the method %q is nil", name)
	}
	return &Method[T, A, R]{method{name, name + " " + types, err}, function}
}

func (m *method) described() *method { return m }

func (m *Method[T, A, R]) run(state *T, run *functionRun) ([]byte, error) {
	var argument A
	if err := run.decodeArguments(&argument); err != nil {
		return nil, err
	}
	return encodeResult(m.function(state, run, argument))
}

// Actors are objects with names, each of which lives on one copy at a time and begins as a zero T.
// An actor's methods run one at a time, and those from one copy in order.
type Actors[T any] struct{ callee callee }

// OpenActors offers to host actors of a type. Every copy with slots must open it, and so must each
// copy that calls it. The state, of up to 512 KiB, is saved in the registry before a call is
// answered, also after an error. A build that cannot read a state fails with ErrUnsupported.
func (f *Functions) OpenActors[T any](name string, options ActorOptions, methods ...ActorMethod[T]) (*Actors[T], error) {
	err, withState := checkTexts(name), withUnsavedState[T]
	if !options.IsUnsaved {
		_, refused := describeTypes(reflect.TypeFor[T]())
		err, withState = errors.Join(err, refused), withSavedState[T]
	}
	known := map[string]ActorMethod[T]{}
	for _, one := range methods {
		described := one.described()
		if err = errors.Join(err, described.err); known[described.signature] != nil {
			return nil, &Error{Code: ErrAlreadyExists, Message: "two methods are named " + described.name}
		}
		known[described.signature] = one
	}
	if err != nil {
		return nil, err
	}
	body := func(run *functionRun) ([]byte, error) {
		signature := string(run.next())
		if method := known[signature]; method != nil {
			return withState(run, method)
		}
		return nil, &Error{Code: ErrNotFound, Message: "the actor has no method " + signature}
	}
	var memory arena
	defer memory.free()
	err = f.register(body, func(reference unsafe.Pointer) C.told {
		return C.shim_functions_open_actors(f.raw(), memory.word(name), memory.word(actorTypes),
			C.uint32_t(options.Count), flag(options.IsUnsaved), reference)
	})
	if err != nil {
		return nil, err
	}
	return &Actors[T]{callee{functions: f, name: name, types: actorTypes}}, nil
}

// Bind returns the method of the actor with this name, which has at most 1,024 bytes.
func (a *Actors[T]) Bind[A, R any](actor string, method *Method[T, A, R]) Function[A, R] {
	bound := a.callee
	bound.actor, bound.method, bound.err = actor, &method.method, method.err
	return Function[A, R]{bound}
}

func withSavedState[T any](run *functionRun, method ActorMethod[T]) ([]byte, error) {
	var state T
	if saved := viewOf(C.cluster_run_state(run.raw)); len(saved) > 0 {
		if err := decodeValue(saved, &state); err != nil {
			return nil, &Error{Code: ErrUnsupported, Message: "this build cannot read the actor's state: " + err.Error()}
		}
	}
	result, failure := method.run(&state, run)
	saved, err := encodeValue(&state)
	if err == nil {
		err = refusal(C.shim_run_set_state(run.raw, startOf(saved), C.size_t(len(saved))))
	}
	if err != nil {
		return nil, err
	}
	return result, failure
}

// withUnsavedState gives the library only a handle of the object.
func withUnsavedState[T any](run *functionRun, method ActorMethod[T]) ([]byte, error) {
	state := viewOf(C.cluster_run_state(run.raw))
	if len(state) == 0 {
		state = binary.NativeEndian.AppendUint64(nil, uint64(cgo.NewHandle(new(T))))
		if err := refusal(C.shim_run_set_state(run.raw, startOf(state), C.size_t(len(state)))); err != nil {
			return nil, err
		}
	}
	return method.run(cgo.Handle(binary.NativeEndian.Uint64(state)).Value().(*T), run)
}

//export libclusterForgetActor
func libclusterForgetActor(_ unsafe.Pointer, state C.cluster_slice) {
	if state.size > 0 {
		cgo.Handle(binary.NativeEndian.Uint64(viewOf(state))).Delete()
	}
}
