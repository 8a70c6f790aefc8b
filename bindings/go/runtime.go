//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

const eventsAtOnce = 256

// RuntimeOptions say how connections are secured: with a Secret, with PEM files, which are read
// again when they change, or with Insecure for plain text. A task with an identity needs no options,
// and its clients no Masters.
type RuntimeOptions struct {
	Certificate string
	Key         string
	Authorities string
	Insecure    bool
	// For a cluster with its own CA, instead of the fields above:
	Managed     bool   // Takes the certificates of the one node that is opened with Peers or an Enrollment.
	Credentials string // Takes those in this directory, which Login has filled.

	Logger     Logger   // Receives the library's log lines. Nil: there are none.
	LogLevel   LogLevel // The lowest level that Logger receives; LevelInfo by default.
	WorkersMax uint32   // Limits the threads that call a ReplicatedState. 0: the library's default.

	// With Dialer, the runtime opens no port: it gets its connections from there and from Accept.
	Dialer *Dialer

	// Gives logs and registries mutual TLS without files. Whoever has the secret is trusted as any
	// member or client. It needs at least 32 characters that look random: see SecretFromEnvironment
	// and MakeSecret. A node takes its secret in NodeOptions instead.
	Secret string
}

// Runtime provides the threads, network and certificates for everything that is opened on it.
type Runtime struct {
	queue   *C.cluster_queue
	runtime *C.cluster_runtime
	poll    *os.File // Polls the queue's descriptor.
	events  *C.cluster_event
	calls   callTable
	drained chan struct{} // Closed when the delivering goroutine has ended.

	isManaged    bool
	closing      context.Context // Ends when Close begins.
	beginClosing context.CancelFunc

	mutex    sync.Mutex
	parts    []closer // Open objects in the order of opening.
	opening  sync.WaitGroup
	isClosed bool
	closed   chan struct{} // Closed when everything is closed.
}

type closer interface{ Close() error }

// NewRuntime starts a runtime. Close it at the end.
func NewRuntime(options RuntimeOptions) (*Runtime, error) {
	if err := checkTexts(options); err != nil {
		return nil, err
	}
	if found := C.cluster_abi_version(); found < abiVersion {
		return nil, &Error{Code: ErrUnsupported, Message: fmt.Sprintf("libcluster.so.1 has ABI %d "+
			"and this package needs %d: install a newer libcluster", found, abiVersion)}
	}
	r := &Runtime{drained: make(chan struct{}), closed: make(chan struct{}), isManaged: options.Managed}
	r.closing, r.beginClosing = context.WithCancel(context.Background())
	r.calls.init()
	if err := refusal(C.shim_queue_open(&r.queue)); err != nil {
		return nil, err
	}
	var memory arena
	defer memory.free()
	given := C.cluster_runtime_options{size: C.sizeof_cluster_runtime_options, queue: r.queue,
		certificate: memory.chars(options.Certificate), key: memory.chars(options.Key),
		authorities: memory.chars(options.Authorities), insecure: flag(options.Insecure),
		credentials: memory.chars(options.Credentials), managed: flag(options.Managed),
		workers_max: C.uint32_t(options.WorkersMax), secret: memory.chars(options.Secret)}
	if options.Logger != nil {
		given.log_level = options.LogLevel.native()
		given.log_tag = C.uint64_t(r.calls.addStream(func(e *event) { tryToWriteLine(options.Logger, e) }))
	}
	r.setDial(options.Dialer, &given)
	err := refusal(C.shim_runtime_open(&given, &r.runtime))
	if err == nil {
		r.poll, err = pollable(int(C.cluster_queue_descriptor(r.queue)))
		if err != nil {
			C.cluster_runtime_close(r.runtime)
		}
	}
	if err != nil {
		C.cluster_queue_close(r.queue)
		return nil, err
	}
	r.events = (*C.cluster_event)(C.calloc(eventsAtOnce, C.sizeof_cluster_event))
	go r.run()
	return r, nil
}

// pollable duplicates the descriptor for Go's poller, because the queue closes its own.
func pollable(descriptor int) (*os.File, error) {
	syscall.ForkLock.RLock()
	own, err := syscall.Dup(descriptor)
	if err == nil {
		syscall.CloseOnExec(own)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, &Error{Code: ErrOverloaded, Message: "no descriptor for a queue: " + err.Error()}
	}
	return os.NewFile(uintptr(own), "libcluster's queue"), nil
}

// run delivers events until Close. The poller signals only when the queue becomes non-empty, so run
// takes all events before it waits again.
func (r *Runtime) run() {
	defer close(r.drained)
	raw, err := r.poll.SyscallConn()
	if err == nil {
		err = raw.Read(func(uintptr) bool {
			r.drain()
			return false
		})
	}
	r.drain() // Delivers the last events, which Close has caused.
}

func (r *Runtime) drain() {
	for {
		count := int(C.cluster_queue_next(r.queue, r.events, C.sizeof_cluster_event, eventsAtOnce, 0))
		if count <= 0 {
			return
		}
		r.calls.deliver(unsafe.Slice(r.events, count))
	}
}

// add opens an object with `open`, unless the runtime is closed.
func (r *Runtime) add(part closer, open func() error) error {
	r.mutex.Lock()
	if r.isClosed {
		r.mutex.Unlock()
		return errClosed
	}
	r.opening.Add(1)
	r.mutex.Unlock()
	defer r.opening.Done()
	if err := open(); err != nil {
		return err
	}
	r.mutex.Lock()
	r.parts = append(r.parts, part)
	r.mutex.Unlock()
	return nil
}

func (r *Runtime) remove(part closer) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for i, one := range r.parts {
		if one == part {
			r.parts = append(r.parts[:i], r.parts[i+1:]...)
			return
		}
	}
}

// Close closes everything that was opened on the runtime, the newest first, and ends its threads.
// It waits for that, so a state machine must not call it.
func (r *Runtime) Close() error {
	r.mutex.Lock()
	isFirst := !r.isClosed
	r.isClosed = true
	r.mutex.Unlock()
	if !isFirst {
		<-r.closed
		return nil
	}
	r.beginClosing()
	r.opening.Wait()
	r.mutex.Lock()
	parts := append([]closer(nil), r.parts...)
	r.mutex.Unlock()
	for i := len(parts) - 1; i >= 0; i-- {
		parts[i].Close()
	}
	C.cluster_runtime_close(r.runtime)
	r.poll.SetReadDeadline(time.Unix(1, 0))
	<-r.drained
	r.calls.endAll()
	r.poll.Close()
	C.free(unsafe.Pointer(r.events))
	C.cluster_queue_close(r.queue)
	close(r.closed)
	return nil
}
