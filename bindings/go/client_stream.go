package cluster

// #include "shim.h"
//
// static inline told shim_client_stream(cluster_client* client, const char* method, const char* given,
//                                       cluster_method_options options, cluster_stream** out) {
//   return tell(cluster_client_stream(client, method, given, &options, out));
// }
// static inline told shim_stream_next(cluster_stream* stream, uint64_t tag) {
//   return tell(cluster_stream_next(stream, tag));
// }
import "C"

import (
	"context"
	"unsafe"
)

// Stream is a sequence of values that are fetched on demand. It is closed at its end, after an
// error, and when the context of the call that returned it ends. One goroutine at a time may read.
//
//	logs, err := client.Logs(ctx, "web", cluster.LogsOptions{Follow: true})
//	...
//	defer logs.Close()
//	for logs.Next() {
//		os.Stdout.Write(logs.Value().Data)
//	}
//	return logs.Err()
type Stream[T any] struct {
	source   *streamSource
	value    T
	err      error
	hasEnded bool
}

// Next waits for the next value. It returns false at the end and after an error.
func (s *Stream[T]) Next() bool {
	if s.hasEnded {
		return false
	}
	var text []byte
	if text, s.err = s.source.next(); len(text) > 0 {
		if s.value, s.err = decodeJSON[T](text); s.err == nil {
			return true
		}
	}
	s.hasEnded = true
	s.Close()
	return false
}

// Value returns the value that Next has read.
func (s *Stream[T]) Value() T { return s.value }

// Err returns why Next has returned false, or nil if the stream was complete.
func (s *Stream[T]) Err() error { return s.err }

// Close cancels the stream's work. Any goroutine may call it.
func (s *Stream[T]) Close() error { return s.source.Close() }

// streamSource owns the handle of a stream.
type streamSource struct {
	part
	ctx   context.Context
	owner *connection
}

func openStream[T any](ctx context.Context, c *Client, method string, given arguments) (*Stream[T], error) {
	source := &streamSource{ctx: ctx, owner: c.connection}
	source.init(c.connection.runtime)
	if err := source.open(c, method, given); err != nil {
		source.Close()
		return nil, err
	}
	go func() {
		select {
		case <-ctx.Done():
			source.Close()
		case <-source.ending:
		}
	}()
	return &Stream[T]{source: source}, nil
}

func (s *streamSource) open(c *Client, method string, given arguments) error {
	encoded, err := encodeJSON(given)
	if err != nil {
		return err
	}
	return s.start(func() (unsafe.Pointer, error) {
		// From here on, the owner keeps its handle until it has closed this stream.
		if !s.owner.addInner(s) {
			return nil, errClosed
		}
		var memory arena
		defer memory.free()
		var out *C.cluster_stream
		err := refusal(s.owner.with(func() C.told {
			return C.shim_client_stream(s.owner.raw(), memory.word(method), memory.word(encoded),
				c.methodOptions(&memory), &out)
		}))
		return unsafe.Pointer(out), err
	})
}

// next returns no bytes at the end. Some streams, such as that of a restore, change something.
func (s *streamSource) next() ([]byte, error) {
	text, err := valueOf(&s.part, s.ctx, write, jsonAt, func(tag C.uint64_t) C.told {
		return C.shim_stream_next((*C.cluster_stream)(s.handle), tag)
	})
	if err != nil && s.ctx.Err() != nil {
		return nil, contextEnded(s.ctx, true)
	}
	return text, err
}

func (s *streamSource) Close() error {
	s.close(s, func(handle unsafe.Pointer) { C.cluster_stream_close((*C.cluster_stream)(handle)) })
	s.owner.removeInner(s)
	return nil
}
