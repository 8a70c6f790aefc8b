//go:build cgo && !cluster_pure

package cluster

// #include "shim_log.h"
import "C"

import (
	"context"
	"errors"
	"sync"
	"unsafe"
)

// Log is this process' replica of a log: one ordered history that a majority of its members keeps
// on disk.
type Log struct {
	replica
	appends   gatherer
	proposals gatherer
	machine   *machineDriver // Nil without Options.Machine.
	state     *stateBridge   // Nil without Options.State.
}

// Entry is an entry of a log.
type Entry struct {
	Position uint64
	Data     []byte
}

// OpenLog opens the replica in the options' directory. A directory belongs to one member of one
// cluster.
func (r *Runtime) OpenLog(options Options) (*Log, error) { return r.OpenLogWith(options) }

// OpenLogWith is OpenLog with further settings.
func (r *Runtime) OpenLogWith(options Options, settings ...LogSetting) (*Log, error) {
	return r.openLog(options, settings, func(given *C.cluster_log_options, out **C.cluster_log) C.told {
		return C.shim_log_open(r.runtime, given, out)
	})
}

type logOpener func(given *C.cluster_log_options, out **C.cluster_log) C.told

func (r *Runtime) openLog(options Options, settings []LogSetting, opener logOpener) (*Log, error) {
	log := &Log{proposals: gatherer{proposes: true}}
	log.init(r)
	if err := r.add(log, func() error { return log.open(options, settings, opener) }); err != nil {
		log.state.free()
		return nil, err
	}
	return log, nil
}

func (l *Log) open(options Options, settings []LogSetting, opener logOpener) error {
	var memory arena
	defer memory.free()
	given := (*C.cluster_log_options)(memory.take(C.sizeof_cluster_log_options))
	if err := options.fill(&memory, given, settings); err != nil {
		return err
	}
	if options.Machine != nil {
		l.machine = &machineDriver{log: l, machine: options.Machine}
		given.has_state_machine = 1
		given.machine_tag = l.addStream(l.machine.onEvent)
	}
	if options.State != nil {
		given.state = (*C.cluster_state)(memory.take(C.sizeof_cluster_state))
		var err error
		if l.state, err = newStateBridge(options.State, &memory, given.state); err != nil {
			l.endStreams()
			return err
		}
	}
	return l.start(func() (unsafe.Pointer, error) {
		var opened *C.cluster_log
		err := refusal(opener(given, &opened))
		l.log = opened
		return unsafe.Pointer(opened), err
	})
}

// Close closes the replica. Calls in progress return ErrClosed. The replica can be opened again.
func (l *Log) Close() error {
	l.close(l, func(handle unsafe.Pointer) {
		C.cluster_log_close((*C.cluster_log)(handle))
		l.state.free()
		if l.machine != nil {
			l.machine.awaitSnapshot(context.Background())
		}
	})
	return nil
}

// entriesOf copies the data of a batch into one piece of memory.
func entriesOf(e *event) []Entry {
	entries := make([]Entry, int(e.item_count))
	total := 0
	for i := range entries {
		total += int((*C.cluster_entry)(item(e, i)).data.size)
	}
	room := make([]byte, 0, total)
	for i := range entries {
		row := (*C.cluster_entry)(item(e, i))
		start := len(room)
		if row.data.size > 0 {
			room = append(room, unsafe.Slice((*byte)(row.data.data), int(row.data.size))...)
		}
		entries[i] = Entry{uint64(row.position), room[start:len(room):len(room)]}
	}
	return entries
}

// Propose has the State of every member apply the command exactly once, and returns the result. It
// retries across changes of leader. If MayHaveBeenApplied holds for its error, the command is
// applied once or never.
func (l *Log) Propose(ctx context.Context, command []byte) ([]byte, error) {
	defer l.proposals.underWay.Add(-1)
	if l.proposals.underWay.Add(1) >= gatherFrom && len(command) <= gatherSizeMax {
		_, result, err := l.proposals.add(ctx, l, command)
		return result, err
	}
	return valueOf(&l.part, ctx, write, bytesOf, func(tag C.uint64_t) C.told {
		return C.shim_log_propose(l.log, startOf(command), C.size_t(len(command)), askedWith(ctx), tag)
	})
}

// ProposeOnce proposes under the caller's own key. A repetition with that key, from any process
// and also after a crash, is not applied again and returns the first result.
func (l *Log) ProposeOnce(ctx context.Context, key string, command []byte) ([]byte, error) {
	return valueOf(&l.part, ctx, write, bytesOf, func(tag C.uint64_t) C.told {
		return C.shim_log_propose_once(l.log, startOfText(key), C.size_t(len(key)),
			startOf(command), C.size_t(len(command)), askedWith(ctx), tag)
	})
}

// Query returns what QueryableState.AnswerQuery returns after a ReadBarrier.
func (l *Log) Query(ctx context.Context, request []byte) ([]byte, error) {
	return valueOf(&l.part, ctx, read, bytesOf, func(tag C.uint64_t) C.told {
		return C.shim_log_query(l.log, startOf(request), C.size_t(len(request)),
			askedWith(ctx), tag)
	})
}

// Append returns the entry's position once a majority has it on disk.
func (l *Log) Append(ctx context.Context, data []byte) (uint64, error) {
	defer l.appends.underWay.Add(-1)
	if l.appends.underWay.Add(1) >= gatherFrom && len(data) <= gatherSizeMax {
		position, _, err := l.appends.add(ctx, l, data)
		// The whole group may have been refused because of one entry, or because of its total size.
		if !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrOverloaded) {
			return position, err
		}
	}
	return l.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_log_append(l.log, startOf(data), C.size_t(len(data)), askedWith(ctx), tag)
	})
}

// AppendAll appends the entries as one group and returns their positions.
func (l *Log) AppendAll(ctx context.Context, entries [][]byte) ([]uint64, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	var memory arena
	defer memory.free()
	given := (*C.cluster_slice)(memory.take(uintptr(len(entries)) * C.sizeof_cluster_slice))
	slices := unsafe.Slice(given, len(entries))
	for i, data := range entries {
		slices[i] = memory.bytes(data)
	}
	return valueOf(&l.part, ctx, write, numbersOf, func(tag C.uint64_t) C.told {
		return C.shim_log_append_all(l.log, given, C.size_t(len(entries)), askedWith(ctx), tag)
	})
}

// Pending is an append in progress.
type Pending struct {
	log  *Log
	call *call
	once sync.Once
}

// StartAppend starts an append and returns at once. Entries are chosen in the order of these calls.
// The context's deadline applies, but its end does not withdraw the entry. Waiting for the result
// is optional.
func (l *Log) StartAppend(ctx context.Context, data []byte) (*Pending, error) {
	if ctx.Err() != nil {
		return nil, contextEnded(ctx, false)
	}
	pending := &Pending{log: l, call: &call{end: make(chan struct{}, 1)}}
	tag := l.runtime.calls.add(pending.call)
	err := refusal(l.with(func() C.told {
		return C.shim_log_append(l.log, startOf(data), C.size_t(len(data)), askedWith(ctx),
			C.uint64_t(tag))
	}))
	if err != nil {
		l.runtime.calls.remove(tag)
		return nil, l.explain(err)
	}
	return pending, nil
}

// Wait returns the position. Several goroutines may wait, and a call may be repeated after its
// context has ended.
func (p *Pending) Wait(ctx context.Context) (uint64, error) {
	select {
	case <-p.call.end:
		p.once.Do(func() { close(p.call.end) }) // Also wakes the other waiting goroutines.
		return p.call.number, p.log.explain(orDeadline(ctx, p.call.err))
	case <-ctx.Done():
		return 0, contextEnded(ctx, true)
	}
}

// Read returns entries of [from, to), up to `bytesMax` bytes but at least one entry if there is
// one.
func (l *Log) Read(ctx context.Context, from, to uint64, bytesMax int) ([]Entry, error) {
	return valueOf(&l.part, ctx, read, entriesOf, func(tag C.uint64_t) C.told {
		return C.shim_log_read(l.log, C.uint64_t(from), C.uint64_t(to), C.size_t(bytesMax),
			askedWith(ctx), tag)
	})
}

// CatchUp waits until this replica has everything that was chosen when the call was made. Positions
// [first, end) can then be read here.
func (l *Log) CatchUp(ctx context.Context) (first, end uint64, err error) {
	reached, err := valueOf(&l.part, ctx, read, boundsOf,
		func(tag C.uint64_t) C.told { return C.shim_log_catch_up(l.log, askedWith(ctx), tag) })
	return reached[0], reached[1], err
}

func boundsOf(e *event) [2]uint64 { return [2]uint64{uint64(e.a), uint64(e.b)} }

// Truncate discards the entries before `to` at every member and returns the first position that is
// kept.
func (l *Log) Truncate(ctx context.Context, to uint64) (uint64, error) {
	return l.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_log_truncate(l.log, C.uint64_t(to), askedWith(ctx), tag)
	})
}

// TakeSnapshot requests a snapshot from the state machine now.
func (l *Log) TakeSnapshot(ctx context.Context) (uint64, error) {
	return l.number(ctx, read, func(tag C.uint64_t) C.told {
		return C.shim_log_take_snapshot(l.log, askedWith(ctx), tag)
	})
}

// ReadBarrier waits until the state machine has applied everything that any member had chosen when
// the call was made. What is then read from the state is linearizable.
func (l *Log) ReadBarrier(ctx context.Context) (uint64, error) {
	end, err := l.number(ctx, read, func(tag C.uint64_t) C.told {
		return C.shim_log_read_barrier(l.log, askedWith(ctx), tag)
	})
	if err == nil && l.machine != nil {
		if err := l.machine.awaitApplied(ctx); err != nil {
			return 0, err
		}
	}
	return end, err
}

// AddHost is AddMember for a log of a LogHost. `id` is the new host's Self.
func (l *Log) AddHost(ctx context.Context, id uint64, address string, role Role) (string, error) {
	return l.addMember(ctx, id, address, role)
}

// Follow delivers the entries from `from` on, each once and in order. The first position of a log
// is 1.
func (l *Log) Follow(ctx context.Context, from uint64) *Follower[Entry] {
	to := make(chan Entry, 256)
	f := &Follower[Entry]{C: to}
	go func() {
		defer close(to)
		for f.err == nil {
			from, f.err = l.followOnce(ctx, from, to)
		}
	}()
	return f
}

func (l *Log) followOnce(ctx context.Context, from uint64, to chan<- Entry) (uint64, error) {
	end, err := l.number(ctx, read, func(tag C.uint64_t) C.told {
		return C.shim_log_wait(l.log, C.uint64_t(from), tag)
	})
	for err == nil && from < end {
		var entries []Entry
		if entries, err = l.Read(ctx, from, end, 1<<20); err != nil {
			break
		}
		if len(entries) == 0 {
			return end, nil // The positions so far hold no entries of the program.
		}
		for _, entry := range entries {
			select {
			case to <- entry:
				from = entry.Position + 1
			case <-ctx.Done():
				return from, contextEnded(ctx, false)
			}
		}
	}
	return from, err
}

// Writer is the only writer of the log until a newer one is started. From then on its appends fail
// with ErrFenced.
type Writer struct {
	log    *Log
	Term   uint64
	mutex  sync.RWMutex
	writer *C.cluster_writer
}

// StartWriter starts a writer and fences all older ones.
func (l *Log) StartWriter(ctx context.Context) (*Writer, error) {
	var writer *Writer
	c := &call{end: make(chan struct{}, 1)}
	c.decode = func(e *event) {
		writer = &Writer{log: l, Term: uint64(e.a), writer: (*C.cluster_writer)(e.handle)}
	}
	c.give = func() { writer.Close() }
	err := l.runtime.do(ctx, write, c, func(tag C.uint64_t) C.told {
		return l.with(func() C.told { return C.shim_log_start_writer(l.log, askedWith(ctx), tag) })
	}, nil)
	if err != nil {
		return nil, l.explain(err)
	}
	if !l.addInner(writer) {
		writer.Close()
		return nil, errClosed
	}
	return writer, nil
}

// Append appends an entry as Log.Append does, but fails if a newer writer has been started.
func (w *Writer) Append(ctx context.Context, data []byte) (uint64, error) {
	return w.log.number(ctx, write, func(tag C.uint64_t) C.told {
		w.mutex.RLock()
		defer w.mutex.RUnlock()
		if w.writer == nil {
			return C.told{code: C.CLUSTER_E_CLOSED}
		}
		return C.shim_writer_append(w.writer, startOf(data), C.size_t(len(data)), askedWith(ctx), tag)
	})
}

// Close ends the writer. The log stays open.
func (w *Writer) Close() error {
	w.mutex.Lock()
	writer := w.writer
	w.writer = nil
	w.mutex.Unlock()
	if writer != nil {
		w.log.removeInner(w)
		C.cluster_writer_close(writer)
	}
	return nil
}
