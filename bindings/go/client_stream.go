package cluster

import "context"

// Stream is a sequence of values that are fetched on demand. It is closed at its end, after an
// error, and when the context of the call that returned it ends. One goroutine at a time may read.
//
//	logs, err := client.TaskAPI().Logs(ctx, "web", cluster.LogsOptions{Follow: true})
//	...
//	defer logs.Close()
//	for logs.Next() {
//		os.Stdout.Write(logs.Value().Data)
//	}
//	return logs.Err()
type Stream[T any] struct {
	source   valueSource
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

// valueSource yields the JSON of a stream's values, and no bytes at its end.
type valueSource interface {
	next() ([]byte, error)
	Close() error
}

func openStream[T any](ctx context.Context, c *Client, method string, given arguments) (*Stream[T], error) {
	source, err := c.connection.openStream(ctx, c, method, given)
	if err != nil {
		return nil, err
	}
	return &Stream[T]{source: source}, nil
}
