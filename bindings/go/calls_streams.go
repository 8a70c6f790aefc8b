//go:build cgo && !cluster_pure

package cluster

// #include "shim_calls.h"
import "C"

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"unsafe"
)

// streamPartMax limits how much of one Write the library copies at a time.
const streamPartMax = 1 << 20

// callStreams are the two streams of a call, as one of its ends sees them.
type callStreams struct {
	work *Work
	id   C.uint64_t
	ctx  context.Context // The context of the call.
	wait context.Context // Ends the waits for the library.

	writing sync.Mutex // Keeps the parts of one write together.

	reading sync.Mutex
	buffer  []byte // Holds the latest part.
	unread  []byte // The rest of that part.
	end     error  // Follows `unread`.
}

func (s *callStreams) read(to []byte) (int, error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	for len(s.unread) == 0 && len(to) > 0 {
		if s.end != nil {
			return 0, s.end
		}
		s.end = s.readPart()
	}
	count := copy(to, s.unread)
	s.unread = s.unread[count:]
	return count, nil
}

func (s *callStreams) readPart() error {
	type streamPart struct {
		data    []byte
		isEnded bool
	}
	buffer := s.buffer[:0] // An abandoned read still fills it, but no other read follows.
	next, err := streamValue(s, func(e *event) streamPart {
		data := unsafe.Slice((*byte)(e.items), int(e.item_count))
		return streamPart{append(buffer, data...), e.flags&C.CLUSTER_FLAG_ENDED != 0}
	}, func(tag C.uint64_t) C.told { return C.shim_work_read(s.work.raw(), s.id, tag) })
	s.buffer, s.unread = next.data, next.data
	if next.isEnded {
		return io.EOF
	}
	return err
}

func (s *callStreams) write(data []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	count := 0
	for chunk := range slices.Chunk(data, streamPartMax) {
		_, err := streamValue(s, func(*event) bool { return true }, func(tag C.uint64_t) C.told {
			return C.shim_work_write(s.work.raw(), s.id, startOf(chunk), C.size_t(len(chunk)), tag)
		})
		if err != nil {
			return count, err
		}
		count += len(chunk)
	}
	return count, nil
}

// streamValue starts an operation on the call with `begin`, and waits for its result.
func streamValue[T any](s *callStreams, decode func(*event) T, begin func(tag C.uint64_t) C.told) (T, error) {
	hasBegun := false
	made, err := valueOf(&s.work.part, s.wait, write, decode, func(tag C.uint64_t) C.told {
		said := begin(tag)
		hasBegun = said.code == C.CLUSTER_OK
		return said
	})
	if !hasBegun {
		return made, s.refused(err)
	}
	return made, callFailure(s.ctx, err)
}

// refused returns the error of an operation that has not begun. The call itself has begun, so its
// handler may have run.
func (s *callStreams) refused(err error) error {
	failure, is := errors.AsType[*Error](err)
	if !is {
		return err
	}
	if s.ctx.Err() != nil {
		return contextEnded(s.ctx, true)
	}
	return &Error{Code: failure.Code, Message: failure.Message, MayHaveBeenApplied: true}
}
