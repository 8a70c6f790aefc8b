//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"errors"
	"sync"
	"unsafe"
)

// StopReason is the reason why a piece must stop.
type StopReason int32

const (
	StopMoved     StopReason = C.CLUSTER_STOP_MOVED     // Another copy takes the piece over.
	StopLeaving   StopReason = C.CLUSTER_STOP_LEAVING   // This copy leaves, or its Work is closed.
	StopWithdrawn StopReason = C.CLUSTER_STOP_WITHDRAWN // The piece no longer exists.
	// The piece was not ready in time, or not healthy.
	StopUnhealthy StopReason = C.CLUSTER_STOP_UNHEALTHY
	// Another copy may own the piece at any moment.
	StopLost StopReason = C.CLUSTER_STOP_LOST
)

// Piece is a piece of work that this copy owns until its function returns.
type Piece struct {
	Kind   string
	Number int
	Token  uint64 // Grows from owner to owner. Let storage refuse older ones.
	Former string // The address of the previous owner, while that copy is running.

	work   *Work
	id     C.uint64_t
	ctx    context.Context
	cancel context.CancelFunc
	lost   chan struct{}

	mutex   sync.Mutex
	reason  StopReason
	problem error // The error of its health check.
}

// Ready reports that the piece serves.
func (p *Piece) Ready() { p.answer(C.CLUSTER_PIECE_READY, nil) }

// Lost returns a channel that is closed when this copy was cut off, so that another copy may own
// the piece at any moment. The piece's context has then ended. If the context ends for another
// reason, there is time to stop in order.
func (p *Piece) Lost() <-chan struct{} { return p.lost }

// StopReason returns why the piece's context has ended.
func (p *Piece) StopReason() StopReason {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.reason
}

func (p *Piece) answer(answer C.int32_t, why error) {
	var memory arena
	defer memory.free()
	var text *C.char
	if why != nil {
		text = memory.chars(why.Error())
	}
	// The call fails once the work is closed; no answer is needed then.
	refusal(p.work.with(func() C.told {
		return C.shim_work_answer(p.work.raw(), p.id, answer, text)
	}))
}

// stop ends the piece's context. The first reason is kept, except that StopLost may replace it.
func (p *Piece) stop(reason StopReason) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	isStopped := p.ctx.Err() != nil
	if isStopped && (reason != StopLost || p.reason == StopLost) {
		return
	}
	p.reason = reason
	if reason == StopLost {
		close(p.lost)
	}
	p.cancel()
}

func (p *Piece) check(health func(ctx context.Context, piece *Piece) error) {
	err := health(p.ctx, p)
	if err == nil {
		p.answer(C.CLUSTER_PIECE_HEALTHY, nil)
		return
	}
	p.mutex.Lock()
	if p.ctx.Err() == nil {
		p.problem = err
	}
	p.mutex.Unlock()
	p.stop(StopUnhealthy)
}

// pieces are the pieces that run in this copy.
type pieces struct {
	mutex    sync.Mutex
	isEnding bool
	all      map[C.uint64_t]*Piece
	running  sync.WaitGroup // Their goroutines, and those of their health checks.
}

// Close stops the pieces and waits until their functions have returned.
func (p *pieces) Close() error {
	p.mutex.Lock()
	p.isEnding = true
	for _, piece := range p.all {
		piece.stop(StopLeaving)
	}
	p.mutex.Unlock()
	p.running.Wait()
	return nil
}

// hear handles a request of the library for one piece, on the goroutine that delivers events.
func (p *pieces) hear(e *event, work *Work, health, run func(ctx context.Context, piece *Piece) error) {
	row := (*C.cluster_piece)(unsafe.Pointer(e.items))
	p.mutex.Lock()
	defer p.mutex.Unlock()
	piece := p.all[row.id]
	switch {
	case e.kind == C.CLUSTER_EVENT_PIECE_START && !p.isEnding:
		piece = &Piece{Kind: C.GoString(row.kind), Number: int(row.number), Token: uint64(row.token),
			Former: C.GoString(row.former), work: work, id: row.id, lost: make(chan struct{})}
		piece.ctx, piece.cancel = context.WithCancel(context.Background())
		p.all[piece.id] = piece
		p.running.Add(1)
		go p.run(piece, run)
	case piece == nil: // The piece has already ended by itself.
	case e.kind == C.CLUSTER_EVENT_PIECE_STOP:
		piece.stop(StopReason(row.reason))
	case e.kind == C.CLUSTER_EVENT_PIECE_HEALTH:
		p.running.Add(1)
		go func() {
			defer p.running.Done()
			piece.check(health)
		}()
	}
}

func (p *pieces) run(piece *Piece, run func(ctx context.Context, piece *Piece) error) {
	defer p.running.Done()
	err := errors.New("its goroutine has ended without returning")
	defer func() {
		p.mutex.Lock()
		delete(p.all, piece.id)
		p.mutex.Unlock()
		piece.cancel()
		piece.mutex.Lock()
		if piece.problem != nil {
			err = piece.problem
		}
		piece.mutex.Unlock()
		if err != nil {
			piece.answer(C.CLUSTER_PIECE_FAILED, err)
		} else {
			piece.answer(C.CLUSTER_PIECE_STOPPED, nil)
		}
	}()
	err = run(piece.ctx, piece)
	if piece.ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil // The piece has stopped, as it was told.
	}
}
