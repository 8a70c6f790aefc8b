//go:build cgo && !cluster_pure

package cluster

// #include "shim_log.h"
import "C"

import (
	"bufio"
	"fmt"
	"io"
	"runtime/cgo"
	"runtime/debug"
	"sync"
	"unsafe"
)

const snapshotBufferSize = 64 << 10

// stateBridge lets the library call a ReplicatedState.
type stateBridge struct {
	state   ReplicatedState
	context unsafe.Pointer  // A reference to this bridge.
	room    C.cluster_slice // C memory for the latest result or checkpoint.
}

func newStateBridge(state ReplicatedState, table *C.cluster_state) (*stateBridge, error) {
	durable, err := isDurable(state)
	if err != nil {
		return nil, err
	}
	bridge := &stateBridge{state: state}
	bridge.context = newReference(bridge)
	C.shim_state_init(table, bridge.context, flag(durable))
	return bridge, nil
}

func (b *stateBridge) free() {
	if b != nil {
		freeReference(b.context)
		C.free(b.room.data)
	}
}

// lend returns a copy that C may read until the next call.
func (b *stateBridge) lend(data []byte) C.cluster_slice {
	size := C.size_t(len(data))
	if size > b.room.size {
		C.free(b.room.data)
		b.room = C.cluster_slice{data: C.malloc(size), size: size}
	}
	copy(unsafe.Slice((*byte)(b.room.data), len(data)), data)
	return C.cluster_slice{data: b.room.data, size: size}
}

// newReference returns a pointer that C may keep for a Go value.
func newReference(value any) unsafe.Pointer {
	reference := C.malloc(C.sizeof_uintptr_t)
	*(*cgo.Handle)(reference) = cgo.NewHandle(value)
	return reference
}

func referent(reference unsafe.Pointer) any { return (*cgo.Handle)(reference).Value() }

func freeReference(reference unsafe.Pointer) {
	(*cgo.Handle)(reference).Delete()
	C.free(reference)
}

// callState converts the error or panic of `method` for the library.
func callState(context unsafe.Pointer, method func(*stateBridge) error) (code C.int32_t) {
	defer func() {
		if why := recover(); why != nil {
			code = failState(fmt.Sprintf("panic: %v\n%s", why, debug.Stack()))
		}
	}()
	code = C.CLUSTER_E_FAILED // Remains after panic(nil).
	if err := method(referent(context).(*stateBridge)); err != nil {
		return failState(err.Error())
	}
	return C.CLUSTER_OK
}

// failState sets the thread's error text. A call from C stays on its thread.
func failState(why string) C.int32_t {
	var memory arena
	defer memory.free()
	return C.cluster_state_fail(memory.word(why))
}

//export libclusterApply
func libclusterApply(context unsafe.Pointer, entry *C.given_entry, out *C.cluster_slice) C.int32_t {
	return callState(context, func(b *stateBridge) error {
		data := bytesAt(entry.data.data, entry.data.size)
		result, err := b.state.Apply(Entry{uint64(entry.position), data})
		*out = b.lend(result)
		return err
	})
}

//export libclusterBeginSnapshot
func libclusterBeginSnapshot(context unsafe.Pointer, out *unsafe.Pointer) C.int32_t {
	return callState(context, func(b *stateBridge) error {
		view, err := b.state.BeginSnapshot()
		if err == nil {
			*out = newReference(view)
		}
		return err
	})
}

//export libclusterWriteSnapshot
func libclusterWriteSnapshot(context, view unsafe.Pointer, to *C.cluster_state_writer) C.int32_t {
	return callState(context, func(*stateBridge) error {
		stream := &snapshotStream{writer: to}
		defer stream.end()
		buffered := bufio.NewWriterSize(stream, snapshotBufferSize)
		if _, err := referent(view).(io.WriterTo).WriteTo(buffered); err != nil {
			return err
		}
		return buffered.Flush()
	})
}

//export libclusterReleaseSnapshot
func libclusterReleaseSnapshot(context, view unsafe.Pointer) {
	defer freeReference(view)
	if closable, is := referent(view).(io.Closer); is {
		callState(context, func(*stateBridge) error { return closable.Close() })
	}
}

//export libclusterRestore
func libclusterRestore(context unsafe.Pointer, from *C.cluster_state_reader) C.int32_t {
	return callState(context, func(b *stateBridge) error {
		stream := &snapshotStream{reader: from}
		defer stream.end()
		return b.state.Restore(bufio.NewReaderSize(stream, snapshotBufferSize))
	})
}

//export libclusterCheckpoint
func libclusterCheckpoint(context unsafe.Pointer, out *C.cluster_checkpoint) C.int32_t {
	return callState(context, func(b *stateBridge) error {
		stored, err := b.state.(DurableState).Checkpoint()
		out.applied_end, out.log_state = C.uint64_t(stored.AppliedEnd), b.lend(stored.LogState)
		return err
	})
}

//export libclusterCommit
func libclusterCommit(context unsafe.Pointer, at *C.given_checkpoint) C.int32_t {
	return callState(context, func(b *stateBridge) error {
		logState := bytesAt(at.log_state.data, at.log_state.size)
		return b.state.(DurableState).Commit(StateCheckpoint{uint64(at.applied_end), logState})
	})
}

//export libclusterSync
func libclusterSync(context unsafe.Pointer) C.int32_t {
	return callState(context, func(b *stateBridge) error { return b.state.(DurableState).Sync() })
}

// snapshotStream writes or reads a snapshot. It fails after `end`, in case the state has kept it.
type snapshotStream struct {
	mutex  sync.Mutex
	writer *C.cluster_state_writer
	reader *C.cluster_state_reader
}

func (s *snapshotStream) Write(data []byte) (int, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.writer == nil {
		return 0, errClosed
	}
	if err := refusal(C.shim_state_write(s.writer, startOf(data), C.size_t(len(data)))); err != nil {
		return 0, err
	}
	return len(data), nil
}

func (s *snapshotStream) Read(to []byte) (int, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.reader == nil {
		return 0, errClosed
	}
	var count C.size_t
	err := refusal(C.shim_state_read(s.reader, startOf(to), C.size_t(len(to)), &count))
	if err == nil && count == 0 {
		err = io.EOF
	}
	return int(count), err
}

func (s *snapshotStream) end() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.writer, s.reader = nil, nil
}
