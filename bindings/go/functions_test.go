//go:build cgo && !cluster_pure

package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type nothing = struct{}

// openFunctions returns a copy for each number of slots. Only the first is a member.
func openFunctions(t testing.TB, slots ...int) []*Functions {
	t.Helper()
	var all []*Functions
	for i, node := range openCopies(t, copyOptions(t, 1, len(slots))...) {
		functions, err := node.OpenFunctions(FunctionOptions{Slots: slots[i], Resources: fmt.Sprintf("copy%d:1", i),
			Work: WorkOptions{Member: fmt.Sprint("copy", i), TTL: patience}})
		check(t, err)
		all = append(all, functions)
	}
	return all
}

// defineOn defines the function on all copies, and returns it for the first.
func defineOn[A, R any](t testing.TB, all []*Functions, name string, function func(context.Context, A) (R, error)) Function[A, R] {
	t.Helper()
	for _, one := range all {
		_, err := one.Define(name, function)
		check(t, err)
	}
	return all[0].Declare[A, R](name)
}

func identity[T any](_ context.Context, value T) (T, error) { return value, nil }

// defineHanging defines a function that reports its context and returns when that ends.
func defineHanging(t *testing.T, all []*Functions) (Function[int, int], <-chan context.Context) {
	begun := make(chan context.Context, 16)
	return defineOn(t, all, "hang", func(ctx context.Context, _ int) (int, error) {
		begun <- ctx
		<-ctx.Done()
		return 0, ctx.Err()
	}), begun
}

func expectValue[T any](t *testing.T, future *Future[T], wanted T) {
	t.Helper()
	got, err := future.Get(patient(t))
	check(t, err)
	if !reflect.DeepEqual(got, wanted) {
		t.Fatalf("got %.200s, wanted %.200s", fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", wanted))
	}
}

func expectFailure[T any](t *testing.T, future *Future[T], wanted error, text string) {
	t.Helper()
	ctx := patient(t)
	_, err := future.Get(ctx)
	if !errors.Is(err, wanted) || !strings.Contains(err.Error(), text) || ctx.Err() != nil {
		t.Fatalf("got %v, wanted %v with %q", err, wanted, text)
	}
}

func TestFunctionsRunOnTheCopiesThatHaveThemAndTheirNeeds(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 1, 1)
	for i, one := range all {
		defineOn(t, []*Functions{one}, "where", func(_ context.Context, n int) ([]int, error) { return []int{i, n}, nil })
	}
	where := all[0].Declare[int, []int]("where")

	expectValue(t, where.With(SubmitOptions{Needs: "copy1:1"}).Submit(ctx, 7), []int{1, 7})
	got, err := GetAll(ctx, where.With(SubmitOptions{Needs: "copy2:1"}).Map(ctx, []int{1, 2}))
	if err != nil || fmt.Sprint(got) != "[[2 1] [2 2]]" {
		t.Fatal(got, err)
	}
	otherTypes := all[0].Declare[uint, []int]("where").With(SubmitOptions{Timeout: 100 * time.Millisecond})
	expectFailure(t, otherTypes.Submit(ctx, 7), ErrTimedOut, "")

	trace, err := all[0].Trace(ctx)
	if err != nil || !json.Valid(trace) || !bytes.Contains(trace, []byte("where")) {
		t.Fatalf("%s, %v", trace, err)
	}
	if metrics := all[0].Metrics(); !strings.Contains(metrics, "submitted") {
		t.Fatal(metrics)
	}
}

func expectRoundTrip[T any](t *testing.T, all []*Functions, values ...T) {
	t.Helper()
	function := defineOn(t, all, reflect.TypeFor[T]().String(), identity[T])
	for _, value := range values {
		expectValue(t, function.Submit(patient(t), value), value)
	}
}

func TestFunctionsGetAndReturnValuesUnchanged(t *testing.T) {
	t.Parallel()
	type base struct{ Level int8 }
	type tree struct {
		base
		Name     *string `json:"name,omitempty"`
		Children []tree
		Weights  map[float64]float32
		Raw      []byte
		Hash     [2]byte
		Wait     time.Duration
		At       time.Time
		Large    *big.Int
	}
	type celsius float64
	all := openFunctions(t, 1)
	expectRoundTrip(t, all, tree{}, tree{base{-3}, new(""), []tree{{Children: []tree{}}},
		map[float64]float32{0.1: 0.1, math.Inf(1): float32(math.Inf(-1))}, []byte{}, [2]byte{0, 255},
		time.Hour + 1, time.Unix(5, 1).UTC(), new(big.Int).Lsh(big.NewInt(1), 100)})
	expectRoundTrip(t, all, "", "a\x00\xff")
	expectRoundTrip(t, all, nil, []byte{0, 255})
	expectRoundTrip(t, all, nil, []celsius{0.1, celsius(math.Inf(1))})
	expectRoundTrip(t, all, []time.Duration{-1})
	expectRoundTrip[uint64](t, all, math.MaxUint64)
	expectRoundTrip(t, all, nil, new(0))
	expectRoundTrip(t, all, nothing{})
	if got, err := defineOn(t, all, "nan", identity[float64]).Call(patient(t), math.NaN()); !math.IsNaN(got) {
		t.Fatal(got, err)
	}
	notText := defineOn(t, all, "texts", identity[[]string]).Submit(patient(t), []string{"\xff"})
	expectFailure(t, notText, ErrInvalidArgument, "UTF-8")
}

func expectRefusedType[T any](t *testing.T, functions *Functions) {
	t.Helper()
	function, err := functions.Define("refused", identity[T])
	expectErrors(t, err, ErrInvalidArgument)
	expectFailure(t, function.Submit(patient(t), *new(T)), ErrInvalidArgument, "cannot be sent")
	expectFailure(t, functions.Put(*new(T)), ErrInvalidArgument, "cannot be sent")
}

func TestFunctionsRefuseTypesThatLoseDataAndOtherMistakes(t *testing.T) {
	t.Parallel()
	type Base struct{ N int }
	ctx, all := patient(t), openFunctions(t, 1, -1)
	expectRefusedType[[]struct{ A, b int }](t, all[0])
	expectRefusedType[map[string]any](t, all[0])
	expectRefusedType[map[Base]int](t, all[0])
	expectRefusedType[**int](t, all[0])
	expectRefusedType[func()](t, all[0])
	expectRefusedType[struct {
		N int `json:"-"`
	}](t, all[0])
	expectRefusedType[struct {
		Base
		N int
	}](t, all[0])
	expectRefusedType[struct {
		time.Time
		N int
	}](t, all[0])

	same := defineOn(t, all, "same", identity[int])
	for name, wanted := range map[string]error{"same": ErrAlreadyExists, "": ErrInvalidArgument, "a\x00": ErrInvalidArgument} {
		_, err := all[0].Define(name, identity[int])
		expectErrors(t, err, wanted)
	}
	_, err := all[0].Define[int, int]("nil", nil)
	expectErrors(t, err, ErrInvalidArgument)
	_, err = FirstDone[int](ctx, nil)
	expectErrors(t, err, ErrInvalidArgument)
	expectFailure(t, Function[int, int]{}.Submit(ctx, 1), ErrInvalidArgument, "Define")
	expectFailure(t, same.With(SubmitOptions{Slots: -1}).Submit(ctx, 1), ErrInvalidArgument, "negative")
	expectFailure(t, same.With(SubmitOptions{Needs: "gpus"}).Submit(ctx, 1), ErrInvalidArgument, "")
	expectFailure(t, same.SubmitAfter(ctx, all[1].Put(1)), ErrInvalidArgument, "other Functions")
	released := all[0].Put(1)
	released.Release()
	released.Release()
	expectFailure(t, released, ErrInvalidArgument, "released")
	expectFailure(t, same.SubmitAfter(ctx, released), ErrInvalidArgument, "")
}

func TestFunctionsPassErrorsAndPanicsOn(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 1)
	fail := defineOn(t, all, "fail", func(_ context.Context, n int) (int, error) {
		if n < 0 {
			runtime.Goexit()
		}
		return 0, []error{errors.New("plain"), fmt.Errorf("taken: %w", ErrConflict)}[n]
	})

	expectFailure(t, fail.Submit(ctx, -1), ErrFailed, "Goexit")
	expectFailure(t, fail.Submit(ctx, 0), ErrFailed, "plain")
	expectFailure(t, fail.Submit(ctx, 1), ErrConflict, "taken")
	expectFailure(t, fail.Submit(ctx, 2), ErrFailed, "panic: runtime error")
	expectFailure(t, fail.SubmitAfter(ctx, fail.Submit(ctx, 1)), ErrConflict, "taken")
}

func TestFunctionsTakeFuturesAndLargeValues(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 1, 1)
	for _, one := range all {
		_, err := one.Define2("part", func(_ context.Context, i int, whole []byte) ([]byte, error) {
			return whole[i<<20:][:1<<20], nil
		})
		check(t, err)
	}
	join := defineOn(t, all, "join", func(_ context.Context, parts [][]byte) ([]byte, error) { return slices.Concat(parts...), nil })
	same := defineOn(t, all, "same", identity[[]byte])
	whole := randomBytes(4 << 20)

	shared := all[0].Put(whole)
	parts := all[0].Declare2[int, []byte, []byte]("part").Bind(shared).Map(ctx, []int{0, 1, 2, 3})
	expectValue(t, shared, whole)
	shared.Release()
	joined := same.SubmitAfter(ctx, join.SubmitAfter(ctx, ListOf(parts)))

	expectValue(t, joined, whole)
	expectValue(t, joined, whole)
	expectValue(t, same.Submit(ctx, whole), whole)
	expectValue(t, join.Submit(ctx, [][]byte{{1}, {2}}), []byte{1, 2})
	expectValue(t, join.SubmitAfter(ctx, ListOf[[]byte](nil)), nil)
}

func TestFunctionsFreeTheValuesOfUnusedFutures(t *testing.T) {
	ctx, functions := patient(t), openFunctions(t, 1)[0]
	holdsNothing := func() bool { return strings.Contains(functions.Metrics(), "memory_bytes 0\n") }
	await := func(wanted bool) {
		for holdsNothing() != wanted {
			check(t, ctx.Err())
			runtime.GC()
		}
	}

	future := functions.Put(randomBytes(1 << 20))
	await(false)
	runtime.KeepAlive(future)
	await(true)
}

func TestFunctionsNestWithOneSlot(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, 1)
	count := all[0].Declare[int, int]("count")
	defineOn(t, all, "count", func(ctx context.Context, depth int) (int, error) {
		if depth == 0 {
			return 1, nil
		}
		halves := count.Map(ctx, []int{depth - 1, depth - 1})
		switch depth % 4 {
		case 1:
			var waiting sync.WaitGroup
			for _, half := range halves {
				waiting.Go(func() { half.Get(ctx) })
			}
			waiting.Wait()
		case 2:
			FirstDone(ctx, halves)
		case 3:
			WithoutSlots(ctx, func() { <-halves[0].Done() })
		}
		counts, err := GetAll(ctx, halves)
		if err != nil {
			return 0, err
		}
		return counts[0] + counts[1], nil
	})

	expectValue(t, count.Submit(ctx, 7), 128)
}

func TestFunctionsMayLeaveTheirContextToOtherGoroutines(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, 1)
	same := defineOn(t, all, "same", identity[int])
	hasReturned, later := make(chan nothing), make(chan *Future[int])
	leave := defineOn(t, all, "leave", func(ctx context.Context, n int) (int, error) {
		isWaiting := make(chan nothing)
		go func() {
			WithoutSlots(ctx, func() { close(isWaiting); <-hasReturned })
			ReportProgress(ctx, 1)
			later <- same.Submit(context.WithoutCancel(ctx), n)
		}()
		<-isWaiting
		return n, nil
	})

	expectValue(t, leave.Submit(ctx, 3), 3)
	close(hasReturned)
	expectValue(t, receive(t, later), 3)
}

func TestFunctionsAreCancelledWithTheirChildren(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 2)
	hang, begun := defineHanging(t, all)
	parent := defineOn(t, all, "parent", func(ctx context.Context, n int) (int, error) {
		child := make(chan *Future[int])
		go func() { child <- all[1].Declare[int, int]("hang").Submit(ctx, n) }()
		return (<-child).Get(ctx)
	})

	future := parent.Submit(ctx, 0)
	running := receive(t, begun)
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, err := future.Get(ended)
	expectErrors(t, err, context.Canceled)
	if first, err := FirstDone(ctx, []*Future[int]{future, all[0].Put(1)}); first != 1 {
		t.Fatal(first, err)
	}
	future.Cancel()
	expectFailure(t, future, ErrCancelled, "")
	receive(t, running.Done())

	future = hang.With(SubmitOptions{TimeLimit: 50 * time.Millisecond}).Submit(ctx, 0)
	expectFailure(t, future, ErrTimedOut, "")
	receive(t, receive(t, begun).Done())

	calling, cancel := context.WithCancel(ctx)
	go hang.Call(calling, 0)
	running = receive(t, begun)
	cancel()
	receive(t, running.Done())
}

func TestFunctionsReportProgress(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 1)
	seen := make(chan float64, 1)
	future := defineOn(t, all, "half", func(ctx context.Context, _ nothing) (float64, error) {
		for {
			ReportProgress(ctx, 0.5)
			select {
			case fraction := <-seen:
				return fraction, nil
			case <-ctx.Done():
				return 0, ctx.Err()
			case <-time.After(10 * time.Millisecond):
			}
		}
	}).Submit(ctx, nothing{})

	future.OnProgress(func(fraction float64) { seen <- fraction })

	expectValue(t, future, 0.5)
}

func TestFunctionsRunAgainWhenTheirCopyIsLost(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 2, 1)
	_, begun := defineHanging(t, all[1:2])
	hang := all[0].Declare[int, int]("hang")
	repeated, once := hang.Submit(ctx, 5), hang.With(SubmitOptions{AttemptsMax: 1}).Submit(ctx, 6)
	receive(t, begun)
	receive(t, begun)
	defineOn(t, all[2:], "hang", identity[int])

	check(t, all[1].Close())

	expectValue(t, repeated, 5)
	expectFailure(t, once, ErrUnreachable, "")
}

func TestFunctionsWithAKeyRunOnce(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, 1, 1)
	var runs atomic.Int32
	defineOn(t, all, "run", func(context.Context, map[int]int) (int32, error) { return runs.Add(1), nil })
	submit := func(from *Functions, size int) *Future[int32] {
		argument := map[int]int{}
		for i := range size {
			argument[i] = i
		}
		return from.Declare[map[int]int, int32]("run").With(SubmitOptions{Key: "k"}).Map(ctx, []map[int]int{argument})[0]
	}

	expectValue(t, submit(all[0], 100), 1)
	expectValue(t, submit(all[1], 100), 1)
	expectFailure(t, submit(all[1], 99), ErrAlreadyExists, "")
	if count, err := all[0].Forget(ctx, "k/0"); count != 1 {
		t.Fatal(count, err)
	}
	expectValue(t, submit(all[1], 99), 2)
}

func TestFunctionsDoNotWaitForTheirOwnKey(t *testing.T) {
	t.Parallel()
	all := openFunctions(t, 1)
	own := all[0].Declare[int, int]("own").With(SubmitOptions{Key: "k"})
	defineOn(t, all, "own", own.Call)

	expectFailure(t, own.Submit(patient(t), 0), ErrWouldDeadlock, "")
}

func TestFunctionsWaitForRoomUntilTheContextEnds(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, 1)
	hang, _ := defineHanging(t, all)
	first := hang.Submit(ctx, 0)
	after, err := all[0].Define2("after", func(_ context.Context, data []byte, _ int) (int, error) { return len(data), nil })
	check(t, err)
	data := make([]byte, 60<<10)
	for count := 0; ; count++ {
		brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		future := after.Bind(first).Submit(brief, data)
		cancel()
		if _, err := future.Get(brief); errors.Is(err, context.DeadlineExceeded) && count > 4000 {
			break
		} else if count > 5000 {
			t.Fatal("Submit has never waited")
		}
	}

	waiting := make(chan *Future[int])
	go func() { waiting <- after.Bind(all[0].Put(0)).Submit(ctx, data) }()
	first.Cancel()

	expectValue(t, receive(t, waiting), len(data))
}

func TestFunctionsAreClosedDuringCalls(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, 2)
	hang, begun := defineHanging(t, all)
	same := defineOn(t, all, "same", identity[[]byte])
	nested := defineOn(t, all, "nested", hang.Call).Submit(ctx, 0)
	running, small := receive(t, begun), same.Submit(ctx, []byte{1})
	expectValue(t, small, []byte{1})
	ended := make(chan error)
	for range 4 {
		go func() {
			var err error
			for data := randomBytes(100 << 10); err == nil; {
				_, err = same.Call(ctx, data)
			}
			ended <- err
		}()
	}
	expectValue(t, same.Submit(ctx, nil), nil)

	check(t, all[0].Close())

	expectErrors(t, running.Err(), context.Canceled)
	expectFailure(t, nested, ErrClosed, "")
	expectValue(t, small, []byte{1})
	for range 4 {
		expectErrors(t, receive(t, ended), ErrClosed)
	}
	_, err := all[0].Define("late", identity[int])
	expectErrors(t, err, ErrClosed)
	expectFailure(t, all[0].Put(1), ErrClosed, "")
	check(t, all[0].Close())
}

type savings struct{ Balance int }

func (s *savings) deposit(_ context.Context, amount int) (int, error) {
	s.Balance += amount
	return s.Balance, nil
}

func TestFunctionsKeepASavedActorWhenItsCopyLeaves(t *testing.T) {
	t.Parallel()
	ctx, all := patient(t), openFunctions(t, -1, 1, 1)
	deposit := NewMethod("deposit", (*savings).deposit)
	open := func(functions *Functions) *Actors[savings] {
		accounts, err := functions.OpenActors("account", ActorOptions{Count: 2}, deposit)
		check(t, err)
		return accounts
	}
	accounts := open(all[0])
	open(all[1])

	balances, err := GetAll(ctx, accounts.Bind("ada", deposit).Map(ctx, []int{1, 2, 3}))
	if !slices.Equal(balances, []int{1, 3, 6}) {
		t.Fatal(balances, err)
	}
	expectValue(t, accounts.Bind("", deposit).SubmitAfter(ctx, all[0].Put(5)), 5)
	unknown := NewMethod("withdraw", (*savings).deposit)
	expectFailure(t, accounts.Bind("ada", unknown).Submit(ctx, 1), ErrNotFound, "withdraw")
	others := open(all[2])
	check(t, all[1].Leave(ctx))

	expectValue(t, others.Bind("ada", deposit).Submit(ctx, 4), 10)
	_, err = all[0].OpenActors("twice", ActorOptions{}, deposit, deposit)
	expectErrors(t, err, ErrAlreadyExists)
}

func TestFunctionsKeepAnUnsavedActorInMemoryUntilTheyClose(t *testing.T) {
	ctx, functions := patient(t), openFunctions(t, 1)[0]
	isFreed := make(chan nothing)
	write := NewMethod("write", func(buffer *bytes.Buffer, _ context.Context, text string) (string, error) {
		if buffer.Len() == 0 {
			runtime.AddCleanup(buffer, func(c chan nothing) { close(c) }, isFreed)
		}
		buffer.WriteString(text)
		return buffer.String(), nil
	})
	buffers, err := functions.OpenActors("buffer", ActorOptions{IsUnsaved: true}, write)
	check(t, err)

	buffers.Bind("a", write).Submit(ctx, "x")
	expectValue(t, buffers.Bind("a", write).Submit(ctx, "y"), "xy")
	_, err = functions.OpenActors("saved", ActorOptions{}, write)
	expectErrors(t, err, ErrInvalidArgument)
	check(t, functions.Close())

	for {
		check(t, ctx.Err())
		runtime.GC()
		select {
		case <-isFreed:
			return
		default:
		}
	}
}

// The calls run on the other of two copies.
func BenchmarkFunctions(b *testing.B) {
	ctx := b.Context()
	empty := defineOn(b, openFunctions(b, -1, 0), "empty", identity[nothing])
	b.Run("RoundTrip", func(b *testing.B) {
		for b.Loop() {
			_, err := empty.Call(ctx, nothing{})
			check(b, err)
		}
	})
	b.Run("Empty", func(b *testing.B) {
		const batch = 10_000
		for b.Loop() {
			_, err := GetAll(ctx, empty.Map(ctx, make([]nothing, batch)))
			check(b, err)
		}
		b.ReportMetric(float64(b.N*batch)/b.Elapsed().Seconds(), "calls/s")
	})
}
