//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"strings"
	"time"
	"unsafe"
)

// SchedulerOptions are the options of a program that runs tasks on a cluster's agents.
type SchedulerOptions struct {
	Masters []string // Addresses "host:port" of at least one member, or better all: Node.Masters.
	Name    string   // Shown in lists.
	Role    string   // The role whose share of the cluster it uses. Empty: "*".
	// The time without this scheduler until its tasks are killed.
	FailoverTimeout time.Duration
	// The id of an earlier scheduler whose tasks it takes over. Empty: start a new one.
	Framework string
	// Resources that were declined or left over are not offered again for this time. 0: five
	// seconds.
	RefuseFor time.Duration
	// Every update must be acknowledged, or it is sent again to the scheduler that takes over. If
	// this is true, the program calls Acknowledge; else receiving an update acknowledges it.
	AcknowledgesItself bool
	// Proves who this program is (`cluster tokens`). Empty: the runtime's certificate does.
	Token string
}

// Scheduler receives offers of the cluster's resources and runs tasks on them.
//
//	for next, ended := 0, 0; ended < len(tasks); {
//		select {
//		case offers := <-scheduler.Offers:
//			for _, offer := range offers {
//				free, first := offer, next
//				for next < len(tasks) && free.Take(tasks[next].Resources) == nil {
//					next++
//				}
//				scheduler.Accept(tasks[first:next], offer) // Without tasks it declines the offer.
//			}
//		case update := <-scheduler.Updates:
//			if update.HasEnded {
//				ended++
//			}
//		}
//	}
//
// Its channels are closed when it has ended; Err returns the reason.
type Scheduler struct {
	// Offers delivers each valid offer once. Decline those that you do not accept.
	Offers <-chan []Offer
	// Updates delivers the updates of tasks, each once. Those of one task come in order.
	Updates <-chan TaskUpdate
	// Problems delivers errors that do not end the scheduler, such as a lost master or a refused
	// call. Problems that nobody receives are dropped.
	Problems <-chan error
	// Messages delivers what the scheduler's executors send. Messages that nobody receives are kept.
	Messages <-chan ExecutorMessage

	part
	refuseFor  time.Duration
	news       chan func(*backlog)
	subscribed chan struct{} // Closed when `framework` is known.
	framework  string
	done       chan struct{} // Closed when `err` is set and the other channels are closed.
	err        error
}

// backlog holds events that have not been received yet.
type backlog struct {
	offers   []Offer
	updates  []TaskUpdate
	problems []error
	messages []ExecutorMessage
	end      error
}

const problemsKept = 16

// OpenScheduler opens a scheduler. It finds the leading master and follows changes of the leader
// until it is stopped.
func (r *Runtime) OpenScheduler(options SchedulerOptions) (*Scheduler, error) {
	offers, updates, problems := make(chan []Offer), make(chan TaskUpdate), make(chan error)
	messages := make(chan ExecutorMessage)
	s := &Scheduler{Offers: offers, Updates: updates, Problems: problems, Messages: messages,
		refuseFor: options.RefuseFor, news: make(chan func(*backlog)),
		subscribed: make(chan struct{}), done: make(chan struct{})}
	if s.refuseFor == 0 {
		s.refuseFor = 5 * time.Second
	}
	s.init(r)
	go s.run(offers, updates, problems, messages, !options.AcknowledgesItself)
	if err := r.add(s, func() error { return s.open(&options) }); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Scheduler) open(options *SchedulerOptions) error {
	if err := checkTexts(options); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	given := (*C.cluster_scheduler_options)(memory.take(C.sizeof_cluster_scheduler_options))
	given.size = C.sizeof_cluster_scheduler_options
	given.masters = memory.chars(strings.Join(options.Masters, ","))
	given.name = memory.chars(options.Name)
	given.role = memory.chars(options.Role)
	given.failover_timeout_ms = milliseconds(options.FailoverTimeout)
	given.framework = memory.chars(options.Framework)
	given.token = memory.chars(options.Token)
	// This package acknowledges an update itself when it was received.
	given.acknowledges_itself = 1
	tag := s.addStream(s.hear)
	return s.start(func() (unsafe.Pointer, error) {
		var out *C.cluster_scheduler
		err := refusal(C.shim_scheduler_open(s.runtime.runtime, given, tag, &out))
		return unsafe.Pointer(out), err
	})
}

// raw returns the C handle. Use it only within `with` or `number`.
func (s *Scheduler) raw() *C.cluster_scheduler { return (*C.cluster_scheduler)(s.handle) }

func (s *Scheduler) hear(e *event) {
	change := s.changeBy(e)
	select {
	case s.news <- change: // The goroutine of `run` receives it at once.
	case <-s.done:
	}
}

func (s *Scheduler) changeBy(e *event) func(*backlog) {
	switch e.kind {
	case C.CLUSTER_EVENT_SUBSCRIBED:
		if s.framework == "" {
			s.framework = textAt(unsafe.Pointer(e.items), e.item_count)
			close(s.subscribed)
		}
	case C.CLUSTER_EVENT_OFFERS:
		offers := make([]Offer, int(e.item_count))
		for i := range offers {
			row := (*C.cluster_offer)(item(e, i))
			offers[i] = Offer{uint64(row.id), C.GoString(row.agent), C.GoString(row.hostname),
				C.GoString(row.resources), C.GoString(row.features)}
		}
		return func(b *backlog) { b.offers = append(b.offers, offers...) }
	case C.CLUSTER_EVENT_RESCINDED:
		gone := uint64(e.a)
		return func(b *backlog) {
			for i, offer := range b.offers {
				if offer.ID == gone {
					b.offers = append(b.offers[:i], b.offers[i+1:]...)
					return
				}
			}
		}
	case C.CLUSTER_EVENT_TASK:
		update := updateAt((*C.cluster_task_update)(unsafe.Pointer(e.items)))
		return func(b *backlog) { b.updates = append(b.updates, update) }
	case C.CLUSTER_EVENT_MESSAGE:
		row := (*C.cluster_message)(unsafe.Pointer(e.items))
		message := ExecutorMessage{C.GoString(row.executor), bytesAt(row.data.data, row.data.size)}
		return func(b *backlog) { b.messages = append(b.messages, message) }
	case C.CLUSTER_EVENT_DISCONNECTED:
		why := failureOf(e)
		return func(b *backlog) {
			b.offers = nil
			b.note(why)
		}
	case C.CLUSTER_EVENT_REFUSED:
		why, isEnd := failureOf(e), e.flags&C.CLUSTER_FLAG_FATAL != 0
		return func(b *backlog) {
			if isEnd {
				b.end = why
			} else {
				b.note(why)
			}
		}
	}
	return func(*backlog) {}
}

func (b *backlog) note(why error) {
	if b.problems = append(b.problems, why); len(b.problems) > problemsKept {
		b.problems = b.problems[1:]
	}
}

// run keeps events until the program receives them, so that the delivering goroutine never waits.
func (s *Scheduler) run(offers chan<- []Offer, updates chan<- TaskUpdate, problems chan<- error,
	messages chan<- ExecutorMessage, acknowledges bool) {
	var b backlog
	for b.end == nil {
		// Nil if there is nothing to send, which disables its case in the select.
		var toOffers chan<- []Offer
		var toUpdates chan<- TaskUpdate
		var toProblems chan<- error
		var toMessages chan<- ExecutorMessage
		var update TaskUpdate
		var problem error
		var message ExecutorMessage
		if len(b.offers) > 0 {
			toOffers = offers
		}
		if len(b.updates) > 0 {
			toUpdates, update = updates, b.updates[0]
		}
		if len(b.problems) > 0 {
			toProblems, problem = problems, b.problems[0]
		}
		if len(b.messages) > 0 {
			toMessages, message = messages, b.messages[0]
		}
		select {
		case change := <-s.news:
			change(&b)
		case toOffers <- b.offers:
			b.offers = nil
		case toUpdates <- update:
			b.updates = b.updates[1:]
			if acknowledges {
				s.Acknowledge(update)
			}
		case toProblems <- problem:
			b.problems = b.problems[1:]
		case toMessages <- message:
			b.messages = b.messages[1:]
		case <-s.ending:
			b.end = errClosed
		}
	}
	s.err = b.end
	close(s.done)
	close(offers)
	close(updates)
	close(problems)
	close(messages)
}

// Err returns why the scheduler has ended: ErrClosed, or the master's reason. It is nil while the
// scheduler runs.
func (s *Scheduler) Err() error {
	select {
	case <-s.done:
		return s.err
	default:
		return nil
	}
}

// Framework returns the id with which another scheduler takes over from this one. Store it where it
// survives this process. It waits until a master has assigned the id.
func (s *Scheduler) Framework(ctx context.Context) (string, error) {
	select {
	case <-s.subscribed:
		return s.framework, nil
	case <-s.done:
		return "", s.err
	case <-ctx.Done():
		return "", contextEnded(ctx, false)
	}
}

// Accept launches tasks on offers of one agent, which must have room for all of them. The rest of
// the offers is returned. The result of each task, including a failed launch, is reported as an
// update.
func (s *Scheduler) Accept(tasks []Task, offers ...Offer) error {
	var memory arena
	defer memory.free()
	var rows *C.cluster_task
	if len(tasks) > 0 {
		rows = (*C.cluster_task)(memory.take(uintptr(len(tasks)) * C.sizeof_cluster_task))
		for i, row := 0, unsafe.Slice(rows, len(tasks)); i < len(row); i++ {
			if err := tasks[i].fill(&memory, &row[i]); err != nil {
				return err
			}
		}
	}
	ids := make([]C.uint64_t, len(offers)+1) // Not empty, so that it has an address.
	for i, offer := range offers {
		ids[i] = C.uint64_t(offer.ID)
	}
	return refusal(s.with(func() C.told {
		return C.shim_scheduler_accept(s.raw(), &ids[0], C.size_t(len(offers)), rows,
			C.size_t(len(tasks)), milliseconds(s.refuseFor))
	}))
}

// Decline returns offers.
func (s *Scheduler) Decline(offers ...Offer) error {
	if len(offers) == 0 {
		return nil
	}
	return s.Accept(nil, offers...)
}

// Kill tells a task to end. Its end is reported as an update.
func (s *Scheduler) Kill(task string) error {
	if err := checkTexts(task); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	id := memory.chars(task)
	return refusal(s.with(func() C.told { return C.shim_scheduler_kill(s.raw(), id) }))
}

// Send sends bytes to one of the scheduler's executors, which gets them at most once.
func (s *Scheduler) Send(executor string, message []byte) error {
	if err := checkTexts(executor); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	id, data := memory.chars(executor), memory.bytes(message)
	return refusal(s.with(func() C.told {
		return C.shim_scheduler_send(s.raw(), id, (*C.char)(data.data), data.size)
	}))
}

// Reconcile asks for the state of these tasks, or of all tasks that have not ended. Answers come as
// updates.
func (s *Scheduler) Reconcile(tasks ...string) error {
	if err := checkTexts(tasks); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	ids, count := memory.words(tasks)
	return refusal(s.with(func() C.told { return C.shim_scheduler_reconcile(s.raw(), ids, count) }))
}

// Acknowledge acknowledges an update. It is needed only with SchedulerOptions.AcknowledgesItself.
func (s *Scheduler) Acknowledge(update TaskUpdate) error {
	if err := checkTexts(update.Task); err != nil {
		return err
	}
	if update.sequence == 0 {
		return nil
	}
	var memory arena
	defer memory.free()
	id := memory.chars(update.Task)
	return refusal(s.with(func() C.told {
		return C.shim_scheduler_acknowledge(s.raw(), id, C.uint64_t(update.sequence))
	}))
}

// WantOffers stops or resumes offers. Resuming also brings offers of agents that were refused.
func (s *Scheduler) WantOffers(wants bool) error {
	return refusal(s.with(func() C.told { return C.shim_scheduler_want_offers(s.raw(), flag(wants)) }))
}

// Explain says why there were no offers in the last allocation, for people: "no agent has anything
// free".
func (s *Scheduler) Explain(ctx context.Context) (string, error) {
	return valueOf(&s.part, ctx, read, func(e *event) string {
		return textAt(unsafe.Pointer(e.items), e.item_count)
	}, func(tag C.uint64_t) C.told { return C.shim_scheduler_explain(s.raw(), tag) })
}

// Stop ends and closes the scheduler. With `killTasks`, its tasks are killed and its framework is
// removed. Otherwise they continue for FailoverTimeout, so that another scheduler can take over.
func (s *Scheduler) Stop(ctx context.Context, killTasks bool) error {
	_, err := s.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_scheduler_stop(s.raw(), flag(killTasks), tag)
	})
	if err != nil {
		return err
	}
	return s.Close()
}

// Close closes the scheduler. Unless it was stopped before, its tasks keep running for
// FailoverTimeout.
func (s *Scheduler) Close() error {
	s.close(s, func(handle unsafe.Pointer) {
		C.cluster_scheduler_close((*C.cluster_scheduler)(handle))
	})
	<-s.done
	return nil
}
