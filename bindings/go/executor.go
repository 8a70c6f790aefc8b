//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"encoding/json"
	"time"
	"unsafe"
)

// ExecutorMessage is a message between a scheduler and one of its executors.
type ExecutorMessage struct {
	Executor string // The ID of the task that is the executor.
	Data     []byte
}

// ExecutorHandlers are what an executor does. They are called one at a time; nil ones are skipped.
type ExecutorHandlers struct {
	// Launch begins a task. Report its state, and later its end, with Update.
	Launch func(*Executor, Task)
	// Kill ends a task, by force after `grace`, and reports its end. It is also called for each task
	// when the executor is to end.
	Kill    func(executor *Executor, task string, grace time.Duration)
	Message func(*Executor, []byte) // From the framework.
}

// Executor runs several tasks of a framework in this program. The framework launches the program as
// a task with the setting "is_executor", and then tasks with the setting "executor", which is the ID
// of that task.
//
//	executor, err := runtime.OpenExecutor(cluster.ExecutorHandlers{Launch: launch, Kill: kill})
//	...
//	err = executor.Wait(ctx) // Until the program is to exit.
type Executor struct {
	part
	handlers ExecutorHandlers
	calls    chan func() // Handlers to run, in order.
}

// TaskReport is a task's new status, as its executor reports it.
type TaskReport struct {
	Task    string
	State   TaskState
	Reason  string // One word.
	Message string // A sentence for a person.
	Data    []byte // For the framework; up to 960 KiB.
}

// OpenExecutor connects this program to its agent. It fails if the program was not launched as an
// executor.
func (r *Runtime) OpenExecutor(handlers ExecutorHandlers) (*Executor, error) {
	e := &Executor{handlers: handlers, calls: make(chan func())}
	e.init(r)
	go e.run()
	err := r.add(e, func() error {
		tag := e.addStream(e.hear)
		return e.start(func() (unsafe.Pointer, error) {
			var out *C.cluster_executor
			err := refusal(C.shim_executor_open(r.runtime, tag, &out))
			return unsafe.Pointer(out), err
		})
	})
	if err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

func (e *Executor) raw() *C.cluster_executor { return (*C.cluster_executor)(e.handle) }

// run keeps calls until the handlers have time for them, so that the delivering goroutine never
// waits.
func (e *Executor) run() {
	var waiting []func()
	next := make(chan func())
	defer close(next)
	go func() {
		for call := range next {
			call()
		}
	}()
	for {
		var to chan<- func()
		var first func()
		if len(waiting) > 0 {
			to, first = next, waiting[0]
		}
		select {
		case call := <-e.calls:
			waiting = append(waiting, call)
		case to <- first:
			waiting = waiting[1:]
		case <-e.ending:
			return
		}
	}
}

func (e *Executor) hear(event *event) {
	call := e.callFor(event)
	if call == nil {
		return
	}
	select {
	case e.calls <- call:
	case <-e.ending:
	}
}

func (e *Executor) callFor(event *event) func() {
	switch event.kind {
	case C.CLUSTER_EVENT_TASK_LAUNCH:
		task := taskAt((*C.cluster_task)(unsafe.Pointer(event.items)))
		if e.handlers.Launch != nil {
			return func() { e.handlers.Launch(e, task) }
		}
	case C.CLUSTER_EVENT_TASK_KILL:
		task := textAt(unsafe.Pointer(event.items), event.item_count)
		grace := time.Duration(event.a) * time.Millisecond
		if e.handlers.Kill != nil {
			return func() { e.handlers.Kill(e, task, grace) }
		}
	case C.CLUSTER_EVENT_MESSAGE:
		row := (*C.cluster_message)(unsafe.Pointer(event.items))
		message := bytesAt(row.data.data, row.data.size)
		if e.handlers.Message != nil {
			return func() { e.handlers.Message(e, message) }
		}
	}
	return nil
}

// Update reports a task's new status to the framework.
func (e *Executor) Update(report TaskReport) error {
	if err := checkTexts(report.Task, report.Reason); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	given := (*C.cluster_task_status)(memory.take(C.sizeof_cluster_task_status))
	given.size = C.sizeof_cluster_task_status
	given.task = memory.chars(report.Task)
	given.state = C.int32_t(report.State)
	given.reason, given.message = memory.chars(report.Reason), memory.chars(report.Message)
	given.data = memory.bytes(report.Data)
	return refusal(e.with(func() C.told { return C.shim_executor_update(e.raw(), given) }))
}

// Send sends bytes to the framework, which gets them at most once.
func (e *Executor) Send(message []byte) error {
	var memory arena
	defer memory.free()
	data := memory.bytes(message)
	return refusal(e.with(func() C.told { return C.shim_executor_send(e.raw(), (*C.char)(data.data), data.size) }))
}

// Flush waits until the agent has stored all earlier updates.
func (e *Executor) Flush(ctx context.Context) error {
	_, err := e.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_executor_flush(e.raw(), tag)
	})
	return err
}

// Wait waits until the program is to exit: it was told to end, and the agent has stored the ends of
// all its tasks. An error says why there is no agent any more.
func (e *Executor) Wait(ctx context.Context) error {
	_, err := e.number(ctx, read, func(tag C.uint64_t) C.told {
		return C.shim_executor_wait(e.raw(), tag)
	})
	return err
}

// Close disconnects the executor. Its tasks count as failed once the program has ended.
func (e *Executor) Close() error {
	e.close(e, func(handle unsafe.Pointer) { C.cluster_executor_close((*C.cluster_executor)(handle)) })
	return nil
}

func taskAt(row *C.cluster_task) Task {
	task := Task{ID: C.GoString(row.id), Name: C.GoString(row.name), Shell: C.GoString(row.shell),
		Resources: C.GoString(row.resources), Environment: pairsAt(row.environment, row.environment_count),
		Labels: pairsAt(row.labels, row.label_count), Data: bytesAt(row.data.data, row.data.size),
		KillGrace: time.Duration(row.kill_grace_ms) * time.Millisecond}
	for _, word := range unsafe.Slice(row.arguments, int(row.argument_count)) {
		task.Arguments = append(task.Arguments, C.GoString(word))
	}
	json.Unmarshal([]byte(C.GoString(row.settings)), &task.Settings) // The library has written it.
	return task
}

func pairsAt(rows *C.cluster_pair, count C.size_t) map[string]string {
	pairs := make(map[string]string, int(count))
	for _, row := range unsafe.Slice(rows, int(count)) {
		pairs[C.GoString(row.name)] = C.GoString(row.value)
	}
	return pairs
}
