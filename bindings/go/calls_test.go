//go:build cgo && !cluster_pure

package cluster

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"
)

func joinWork(t testing.TB, node *Node, options WorkOptions) *Work {
	t.Helper()
	options.TTL = patience // A busy machine must not cost a lease.
	work, err := node.OpenWork(options)
	check(t, err)
	return work
}

// twoCopies returns the work of "callee", which is a member, and of "caller", which only works.
func twoCopies(t testing.TB) (caller, callee *Work) {
	nodes := openCopies(t, copyOptions(t, 1, 2)...)
	return joinWork(t, nodes[1], WorkOptions{Member: "caller"}), joinWork(t, nodes[0], WorkOptions{Member: "callee"})
}

func echo(_ context.Context, call *IncomingCall) ([]byte, error) { return call.Body, nil }

func holdPiece(ctx context.Context, piece *Piece) error {
	piece.Ready()
	<-ctx.Done()
	return nil
}

// serveHanging serves "hang", which reports its context and returns when that ends.
func serveHanging(t *testing.T, work *Work) <-chan context.Context {
	begun := make(chan context.Context, 1)
	check(t, work.Serve("hang", func(ctx context.Context, _ *IncomingCall) ([]byte, error) {
		begun <- ctx
		<-ctx.Done()
		return nil, ctx.Err()
	}))
	return begun
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		t.Fatal("nothing has come")
	}
	return value
}

func callInBackground(call func() ([]byte, error)) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := call()
		done <- err
	}()
	return done
}

func expectOutcome(t *testing.T, err error, mayHaveRun bool, wanted ...error) {
	t.Helper()
	expectErrors(t, err, wanted...)
	if MayHaveBeenApplied(err) != mayHaveRun {
		t.Fatalf("the wrong outcome: %v", err)
	}
}

func randomBytes(size int) []byte {
	data := make([]byte, size)
	rand.Read(data)
	return data
}

func TestCopiesCallEachOtherByName(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	caller, callee := twoCopies(t)
	check(t, caller.Serve("name", func(_ context.Context, call *IncomingCall) ([]byte, error) {
		return fmt.Appendf(nil, "%s asks %q", call.Caller, call.Key), nil
	}))
	check(t, callee.Serve("back", func(ctx context.Context, call *IncomingCall) ([]byte, error) {
		return callee.Call(ctx, call.Caller, "name", nil)
	}))
	check(t, callee.Serve("echo", echo))

	if said, err := caller.Call(ctx, "callee", "back", nil); err != nil || string(said) != `callee asks ""` {
		t.Fatalf("%q, %v", said, err)
	}
	for _, size := range []int{0, 1, 5 << 20} {
		body := randomBytes(size)
		for _, from := range []*Work{caller, callee} {
			if said, err := from.Call(ctx, "callee", "echo", body); err != nil || !bytes.Equal(said, body) {
				t.Fatalf("%d bytes for %d, %v", len(said), size, err)
			}
		}
	}
}

func TestHandlersRunConcurrently(t *testing.T) {
	t.Parallel()
	const count = 200
	ctx := patient(t)
	caller, callee := twoCopies(t)
	var arriving, calling sync.WaitGroup
	arriving.Add(count)
	areHere := make(chan struct{})
	go func() {
		arriving.Wait()
		close(areHere)
	}()
	check(t, callee.Serve("meet", func(ctx context.Context, call *IncomingCall) ([]byte, error) {
		arriving.Done()
		select {
		case <-areHere:
			return call.Body, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}))

	for i := range count {
		calling.Go(func() {
			body := strconv.Itoa(i)
			if said, err := caller.Call(ctx, "callee", "meet", []byte(body)); err != nil || string(said) != body {
				t.Errorf("%q for %q, %v", said, body, err)
			}
		})
	}
	calling.Wait()
}

func TestAHandlersErrorReachesTheCaller(t *testing.T) {
	t.Parallel()
	caller, callee := twoCopies(t)
	for i, one := range []struct {
		fail    func() error
		code    Code
		message string
	}{
		{func() error { return errors.New("out of\x00ink") }, ErrFailed, `out of\0ink`},
		{func() error { return ErrConflict }, ErrConflict, ""},
		{func() error { return fmt.Errorf("user 7: %w", ErrNotFound) }, ErrNotFound, "user 7: not found"},
		{func() error { return &Error{Code: ErrPermission, Message: "not you"} }, ErrPermission, "not you"},
		{func() error { return &Error{Message: "no code"} }, ErrFailed, "no code"},
		{func() error { return context.DeadlineExceeded }, ErrTimedOut, "context deadline exceeded"},
		{func() error { panic("out of paper") }, ErrFailed, "panic: out of paper"},
		{func() error { runtime.Goexit(); return nil }, ErrFailed, "the handler's goroutine has ended without returning"},
	} {
		name := strconv.Itoa(i)
		check(t, callee.Serve(name, func(context.Context, *IncomingCall) ([]byte, error) { return nil, one.fail() }))
		_, err := caller.Call(patient(t), "callee", name, nil)
		expectOutcome(t, err, true, one.code)
		if failure, _ := errors.AsType[*Error](err); failure.Message != one.message {
			t.Errorf("%q instead of %q", failure.Message, one.message)
		}
	}
}

func TestMistakesInCallsAreRefused(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	caller, callee := twoCopies(t)
	check(t, callee.Serve("write", func(_ context.Context, call *IncomingCall) ([]byte, error) {
		if _, err := call.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("a call without streams reads %v", err)
		}
		_, err := call.Write([]byte("x"))
		return nil, err
	}))
	fails := func(work *Work, member, handler string) error {
		_, err := work.Call(ctx, member, handler, nil)
		return err
	}

	expectErrors(t, callee.Serve("write", echo), ErrAlreadyExists)
	expectErrors(t, callee.Serve("", echo), ErrInvalidArgument)
	expectErrors(t, callee.Serve("a\x00b", echo), ErrInvalidArgument)
	expectErrors(t, callee.Serve("nothing", nil), ErrInvalidArgument)
	expectOutcome(t, fails(caller, "callee", "write"), true, ErrInvalidArgument)
	expectOutcome(t, fails(caller, "callee", "nothing"), false, ErrNotFound)
	expectOutcome(t, fails(caller, "callee", ""), false, ErrInvalidArgument)
	expectOutcome(t, fails(caller, "callee\x00", "write"), false, ErrInvalidArgument)
	withoutNode := openWork(t, openRegistry(t), "")
	expectErrors(t, withoutNode.Serve("echo", echo), ErrUnsupported)
	expectOutcome(t, fails(withoutNode, "callee", "write"), false, ErrUnsupported)
	check(t, caller.Close())
	expectOutcome(t, fails(caller, "callee", "write"), false, ErrClosed)
	expectErrors(t, caller.Serve("echo", echo), ErrClosed)
}

func TestTheCallersContextEndsTheHandlersAndTellsTheOutcome(t *testing.T) {
	t.Parallel()
	caller, callee := twoCopies(t)
	begun := serveHanging(t, callee)
	hang := func(ctx context.Context, member string) <-chan error {
		return callInBackground(func() ([]byte, error) { return caller.Call(ctx, member, "hang", nil) })
	}

	ctx, cancel := context.WithCancel(patient(t))
	done, absent := hang(ctx, "callee"), hang(ctx, "nobody")
	handler := receive(t, begun)
	own, _ := ctx.Deadline()
	if deadline, has := handler.Deadline(); !has || deadline.Sub(own).Abs() > patience/4 {
		t.Fatalf("the handler's deadline is %v, and the caller's %v", deadline, own)
	}
	cancel()
	expectOutcome(t, receive(t, done), true, ErrCancelled, context.Canceled)
	expectOutcome(t, receive(t, absent), false, ErrCancelled, context.Canceled)
	receive(t, handler.Done())
	if handler.Err() != context.Canceled {
		t.Fatalf("the handler's context has ended with %v", handler.Err())
	}
	expectOutcome(t, receive(t, hang(ctx, "callee")), false, context.Canceled)

	ctx, cancel = context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	done, absent = hang(ctx, "callee"), hang(ctx, "nobody")
	receive(t, receive(t, begun).Done())
	expectOutcome(t, receive(t, done), true, ErrTimedOut, context.DeadlineExceeded)
	err := receive(t, absent)
	expectOutcome(t, err, false, ErrTimedOut, context.DeadlineExceeded)
	expectReason(t, err, "nobody")
}

func TestClosingAWorkEndsItsCallsAndWaitsForItsHandlers(t *testing.T) {
	t.Parallel()
	caller, callee := twoCopies(t)
	begun := serveHanging(t, caller)
	var nested error
	check(t, callee.Serve("back", func(context.Context, *IncomingCall) ([]byte, error) {
		_, nested = callee.Call(context.Background(), "caller", "hang", nil) // It ignores its context.
		return nil, nested
	}))
	done := callInBackground(func() ([]byte, error) { return caller.Call(patient(t), "callee", "back", nil) })
	handler := receive(t, begun)

	check(t, callee.Close())

	expectOutcome(t, nested, true, ErrClosed)
	// The callee's last answer and the end of its connection are in a race.
	if err := receive(t, done); !MayHaveBeenApplied(err) || !errors.Is(err, ErrClosed) && !errors.Is(err, ErrUnreachable) {
		t.Fatal(err)
	}
	receive(t, handler.Done())
}

func TestACallToAnOwnerFollowsItsPiece(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	caller, callee := twoCopies(t)
	for name, work := range map[string]*Work{"caller": caller, "callee": callee} {
		check(t, work.Serve("who", func(_ context.Context, call *IncomingCall) ([]byte, error) {
			return fmt.Appendf(nil, "%s %s %d %d", name, call.Key, call.Piece, call.Token), nil
		}))
		_, err := work.Provide("shard", WorkSpec{Count: 8, MembersMin: 2}, holdPiece)
		check(t, err)
	}
	shards := caller.Kind("shard")
	// Calls the owners of many keys, and returns the names of those copies.
	owners := func() map[string]bool {
		names := map[string]bool{}
		for i := range 64 {
			key := "user\x00" + strconv.Itoa(i)
			said, err := shards.Call(ctx, key, "who", nil)
			owner := shards.Owner(key)
			if err != nil || string(said) != fmt.Sprintf("%s %s %d %d", owner.Member, key, PieceOf(key, 8), owner.Token) {
				t.Fatalf("%q from %+v, %v", said, owner, err)
			}
			names[owner.Member] = true
		}
		return names
	}

	if names := owners(); len(names) != 2 {
		t.Fatalf("the owners are %v", names)
	}
	check(t, callee.Leave(ctx))
	if names := owners(); len(names) != 1 || !names["caller"] {
		t.Fatalf("the owners are %v", names)
	}
}

func TestAnOwnerThatLosesItsPieceDoesNotAnswer(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	caller, callee := twoCopies(t)
	begun, mustFail := serveHanging(t, callee), make(chan struct{})
	_, err := callee.Provide("shard", WorkSpec{Count: 1}, func(ctx context.Context, piece *Piece) error {
		piece.Ready()
		select {
		case <-mustFail:
		case <-ctx.Done():
		}
		return errors.New("out of ink")
	})
	check(t, err)
	call, err := caller.Kind("shard").OpenCall(ctx, "key", "hang", nil)
	check(t, err)
	defer call.Close()
	handler := receive(t, begun)

	close(mustFail)

	_, err = call.Response()
	expectOutcome(t, err, true, ErrFenced)
	receive(t, handler.Done())
}

func TestAPieceDoesNotGoToAnOlderVersion(t *testing.T) {
	t.Parallel()
	ctx, node := patient(t), openCopies(t, copyOptions(t, 1, 1)...)[0]
	join := func(name string, version uint32) (*Work, *WorkKind) {
		work := joinWork(t, node, WorkOptions{Member: name, Version: version})
		kind, err := work.Provide("shard", WorkSpec{Count: 1}, func(ctx context.Context, piece *Piece) error {
			if name == "old" {
				t.Error("the older version has got the piece")
			}
			return holdPiece(ctx, piece)
		})
		check(t, err)
		return work, kind
	}
	isAt := func(name string) func([]PieceOwner) bool {
		return func(owners []PieceOwner) bool { return len(owners) == 1 && owners[0].Member == name }
	}
	first, kind := join("first", 2)
	until(t, kind, isAt("first"))
	old, kind := join("old", 1)
	until(t, kind, isAt("first"))
	join("new", 3)

	check(t, first.Leave(ctx))

	until(t, kind, isAt("new"))
	copies, err := old.Copies(ctx)
	check(t, err)
	versions := map[string]uint32{}
	for _, one := range copies {
		versions[one.Member] = one.Version
	}
	if versions["old"] != 1 || versions["new"] != 3 {
		t.Fatalf("the copies are %+v", copies)
	}
}

func TestStreamsAreReadersAndWriters(t *testing.T) {
	t.Parallel()
	caller, callee := twoCopies(t)
	check(t, callee.Serve("unzip", func(_ context.Context, call *IncomingCall) ([]byte, error) {
		unzipped, err := gzip.NewReader(call)
		if err != nil {
			return nil, err
		}
		size, err := io.Copy(call, unzipped)
		return fmt.Appendf(call.Body, "%d", size), err
	}))
	data := randomBytes(9 << 20)
	call, err := caller.OpenCall(patient(t), "callee", "unzip", []byte("size "))
	check(t, err)
	defer call.Close()

	written := callInBackground(func() ([]byte, error) {
		zipped, _ := gzip.NewWriterLevel(call, gzip.NoCompression) // It writes from an array in its struct.
		_, err := zipped.Write(data)
		return nil, errors.Join(err, zipped.Close(), call.CloseWrite())
	})
	back, err := io.ReadAll(call)

	if err != nil || !bytes.Equal(back, data) {
		t.Fatalf("%d bytes, %v", len(back), err)
	}
	check(t, receive(t, written))
	for range 2 {
		if said, err := call.Response(); err != nil || string(said) != "size "+strconv.Itoa(len(data)) {
			t.Fatalf("%q, %v", said, err)
		}
	}
}

func TestAWriterWaitsForItsReaderUntilTheContextEnds(t *testing.T) {
	t.Parallel()
	caller, callee := twoCopies(t)
	serveHanging(t, callee)
	check(t, callee.Serve("echo", echo))
	_, err := caller.Call(patient(t), "callee", "echo", nil) // The deadline below is not for connecting.
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	call, err := caller.OpenCall(ctx, "callee", "hang", nil)
	check(t, err)
	defer call.Close()

	count, err := call.Write(make([]byte, 16<<20))

	expectOutcome(t, err, true, ErrTimedOut, context.DeadlineExceeded)
	if count > 2<<20 {
		t.Fatalf("%d bytes were written for nobody", count)
	}
}

func TestAStreamThatIsCutShortEndsWithAnError(t *testing.T) {
	t.Parallel()
	caller, callee := twoCopies(t)
	read := make(chan error, 1)
	check(t, callee.Serve("copy", func(_ context.Context, call *IncomingCall) ([]byte, error) {
		_, err := io.Copy(call, call)
		read <- err
		return nil, ErrConflict
	}))
	// Returns a call whose handler waits for more.
	open := func(ctx context.Context) *OutgoingCall {
		call, err := caller.OpenCall(ctx, "callee", "copy", nil)
		check(t, err)
		t.Cleanup(func() { call.Close() })
		_, err = call.Write([]byte("x"))
		check(t, err)
		_, err = io.ReadFull(call, make([]byte, 1))
		check(t, err)
		return call
	}

	failed := open(patient(t))
	check(t, failed.CloseWrite())
	check(t, receive(t, read))
	_, err := io.ReadAll(failed)
	expectOutcome(t, err, true, ErrConflict)

	closed := open(patient(t))
	check(t, closed.Close())
	expectErrors(t, receive(t, read), ErrCancelled)
	_, err = closed.Response()
	expectOutcome(t, err, true, ErrClosed)

	ctx, cancel := context.WithCancel(patient(t))
	cancelled := open(ctx)
	cancel()
	_, err = io.ReadAll(cancelled)
	expectOutcome(t, err, true, ErrCancelled, context.Canceled)
	expectErrors(t, receive(t, read), ErrCancelled)
}

func TestANodeWithCallsLeavesNoGoroutineBehind(t *testing.T) {
	before, options := runtime.NumGoroutine(), copyOptions(t, 1, 1)
	node := openCopies(t, options...)[0]
	work := joinWork(t, node, WorkOptions{})
	begun := serveHanging(t, work)
	_, err := work.OpenCall(t.Context(), options[0].Listen, "hang", nil) // A copy is named after its node.
	check(t, err)
	receive(t, begun)

	check(t, node.Close())

	if now := goroutines(before); now > before {
		t.Fatalf("%d goroutines are left", now-before)
	}
}

func BenchmarkCall(b *testing.B) {
	caller, callee := twoCopies(b)
	check(b, callee.Serve("drop", func(_ context.Context, call *IncomingCall) ([]byte, error) {
		if len(call.Body) != 1 {
			return nil, nil
		}
		_, err := io.Copy(io.Discard, call)
		return nil, err
	}))
	call := func(body []byte) error {
		_, err := caller.Call(b.Context(), "callee", "drop", body)
		return err
	}
	check(b, call(nil))
	large := make([]byte, 64<<20)
	for name, body := range map[string][]byte{"empty": nil, "64MiB": large} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			for b.Loop() {
				check(b, call(body))
			}
		})
	}
	b.Run("stream", func(b *testing.B) {
		b.SetBytes(int64(len(large)))
		for b.Loop() {
			stream, err := caller.OpenCall(b.Context(), "callee", "drop", []byte{1}) // It has a stream to read.
			check(b, err)
			_, written := stream.Write(large)
			_, err = stream.Response()
			check(b, errors.Join(written, err, stream.Close()))
		}
	})
}
