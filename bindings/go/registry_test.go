//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"
)

func openRegistry(t *testing.T) *Registry {
	t.Helper()
	registry, err := newRuntime(t).OpenRegistry(alone(t))
	check(t, err)
	return registry
}

func TestIsAskedAgainWhileLeadersChange(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(patient(t))
	asked := 0
	ask := func(last error) func() (int, error) {
		return func() (int, error) {
			if asked++; asked%3 != 0 {
				return 0, &Error{Code: ErrNoLeader, MayHaveBeenApplied: true}
			}
			return asked, last
		}
	}
	if count, err := UntilAnswered(ctx, ask(nil)); count != 3 || err != nil {
		t.Fatal(count, err)
	}
	if _, err := UntilAnswered(ctx, ask(&Error{Code: ErrTooLarge})); asked != 6 || !errors.Is(err, ErrTooLarge) {
		t.Fatal(asked, err)
	}
	cancel()
	if _, err := UntilAnswered(ctx, ask(nil)); asked != 7 || !errors.Is(err, ErrNoLeader) {
		t.Fatal(asked, err)
	}
}

func TestKeysArePutReadListedAndDeleted(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	first, err := registry.Put(ctx, "a/1", []byte("one"))
	check(t, err)
	_, err = registry.Put(ctx, "a/2", []byte("t\x00wo"))
	check(t, err)
	_, err = registry.Put(ctx, "b", nil)
	check(t, err)
	found, err := registry.Get(ctx, "a/2")
	check(t, err)
	if string(found.Value) != "t\x00wo" || found.Version != 1 || found.Modified != first+1 {
		t.Fatalf("found %+v", found)
	}
	missing, err := registry.Get(ctx, "missing")
	check(t, err)
	if missing.Exists() || !found.Exists() {
		t.Fatal("what is missing exists")
	}
	if local, err := registry.Local().Get(ctx, "b"); err != nil || !local.Exists() {
		t.Fatalf("locally %+v, %v", local, err)
	}
	for _, one := range []struct {
		keys    Range
		options RangeOptions
		count   uint64
		listed  string
		hasMore bool
	}{
		{Prefix("a/"), RangeOptions{}, 2, "a/1=3 a/2=4 ", false},
		{Prefix("a/"), RangeOptions{At: first}, 1, "a/1=3 ", false},
		{Prefix("a/"), RangeOptions{Limit: 1}, 2, "a/1=3 ", true},
		{Prefix(""), RangeOptions{KeysOnly: true}, 3, "a/1=0 a/2=0 b=0 ", false},
		{Prefix(""), RangeOptions{CountOnly: true}, 3, "", false},
		{Between("a/2", "b"), RangeOptions{}, 1, "a/2=4 ", false},
		{From("a/2"), RangeOptions{}, 2, "a/2=4 b=0 ", false},
		{Key("b"), RangeOptions{}, 1, "b=0 ", false},
	} {
		result, err := registry.Range(ctx, one.keys, one.options)
		check(t, err)
		listed := ""
		for _, key := range result.Keys {
			listed += fmt.Sprintf("%s=%d ", key.Key, len(key.Value))
		}
		if listed != one.listed || result.HasMore != one.hasMore {
			t.Errorf("%+v lists %q, has more: %t", one, listed, result.HasMore)
		}
		if one.options.Limit == 0 && result.Count != one.count {
			t.Errorf("%+v counts %d", one, result.Count)
		}
	}
	if deleted, err := registry.Delete(ctx, Prefix("a/")); err != nil || deleted != 2 {
		t.Fatalf("deleted %d, %v", deleted, err)
	}
	if _, err = registry.Put(ctx, "", []byte("x")); !errors.Is(err, ErrInvalidArgument) {
		t.Fatalf("an empty key: %v", err)
	}
}

func TestATransactionMovesWhatItsConditionAllows(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	_, err := registry.Put(ctx, "from", []byte("5"))
	check(t, err)
	move := Transaction{
		When: []Compare{ValueIs("from", []byte("5")), Missing("lock"), Exists("from"),
			VersionIs("from", 3).Is(Less)},
		Then: []Operation{Put("from", []byte("0")).WithPrevious(), Put("to", []byte("5")),
			Read(Key("to"))},
		Otherwise: []Operation{Read(Prefix("f")), Delete(Key("nothing"))},
	}
	moved, err := registry.Transact(ctx, move)
	check(t, err)
	if !moved.Succeeded || string(moved.Results[2].Keys[0].Value) != "5" ||
		string(moved.Results[0].Keys[0].Value) != "5" {
		t.Fatalf("moved %+v", moved)
	}
	again, err := registry.Transact(ctx, move)
	check(t, err)
	if again.Succeeded || string(again.Results[0].Keys[0].Value) != "0" || again.Results[1].Count != 0 {
		t.Fatalf("again %+v", again)
	}
}

func TestAWatchTellsEachChangeOnceAndInOrder(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	start, err := registry.Put(ctx, "w/0", []byte("0"))
	check(t, err)
	watch, err := registry.Watch(ctx, Prefix("w/"), WatchOptions{From: start, WantsPrevious: true})
	check(t, err)
	for i := 1; i < 40; i++ {
		_, err = registry.Put(ctx, fmt.Sprintf("w/%d", i), []byte(fmt.Sprint(i)))
		check(t, err)
	}
	_, err = registry.Put(ctx, "elsewhere", nil)
	check(t, err)
	_, err = registry.Delete(ctx, Key("w/7"))
	check(t, err)
	var changes []Change
	for batch := range watch.C {
		if changes = append(changes, batch.Changes...); len(changes) == 41 {
			break
		}
	}
	for i, change := range changes[:40] {
		if change.IsDeleted || string(change.Now.Value) != fmt.Sprint(i) {
			t.Fatalf("change %d is %+v", i, change)
		}
	}
	if last := changes[40]; !last.IsDeleted || string(last.Before.Value) != "7" {
		t.Fatalf("the last is %+v", last)
	}
	check(t, watch.Close())

	check(t, registry.Compact(ctx, start+5))
	watch, err = registry.Watch(ctx, Prefix("w/"), WatchOptions{From: start})
	check(t, err)
	for range watch.C {
	}
	var failure *Error
	if !errors.As(watch.Err(), &failure) || failure.Code != ErrTruncated || failure.ResumeFrom <= start {
		t.Fatalf("it ended by %v", watch.Err())
	}
}

func TestAFollowerKnowsWhatIsThereHoweverSlowItIs(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(patient(t))
	defer stop()
	registry := openRegistry(t)
	large := make([]byte, 700<<10) // Two of these values exceed the size of one read.
	put := func(key string, value []byte) uint64 {
		revision, err := registry.Put(ctx, key, value)
		check(t, err)
		return revision
	}
	for _, key := range []string{"a/1", "a/2", "a/3", "a0"} {
		put(key, large)
	}
	var follower *Follower[Change]
	var known map[string]int
	follow := func(wanted string) {
		t.Helper()
		for change := range follower.C {
			if known[change.Now.Key] = len(change.Now.Value); change.IsDeleted {
				delete(known, change.Now.Key)
			}
			if fmt.Sprint(known) == wanted {
				return
			}
		}
		t.Fatalf("it ended by %v, and knew %v", follower.Err(), known)
	}
	follower, known = registry.Follow(ctx, Prefix("a/")), map[string]int{}
	follow("map[a/1:716800 a/2:716800 a/3:716800]")
	put("a/3", large[1:])
	follow("map[a/1:716800 a/2:716800 a/3:716799]")

	follower, known = registry.Follow(ctx, Prefix("a/")), map[string]int{}
	follow("map[a/1:716800]")
	// Discards the history that the follower was about to read.
	_, err := registry.Delete(ctx, Key("a/1"))
	check(t, err)
	check(t, registry.Compact(ctx, put("a/2", []byte("xy"))))
	follow("map[a/2:2 a/3:716799]")
	put("a/4", nil)
	_, err = registry.Delete(ctx, Key("a/3"))
	check(t, err)
	follow("map[a/2:2 a/4:0]")
	stop()
	for range follower.C {
	}
	if !errors.Is(follower.Err(), context.Canceled) {
		t.Fatalf("it ended by %v", follower.Err())
	}
}

func TestALeaseTakesItsKeysAlong(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	lease, err := registry.GrantLease(ctx, time.Minute)
	check(t, err)
	if lease.TTL != time.Minute {
		t.Fatalf("it lives for %v", lease.TTL)
	}
	_, err = registry.PutLeased(ctx, "leased", []byte("x"), lease.ID)
	check(t, err)
	check(t, registry.RenewLease(ctx, lease.ID))
	lost := make(chan error, 1)
	go func() { lost <- registry.WaitForLoss(ctx, lease.ID) }()
	_, err = registry.RevokeLease(ctx, lease.ID)
	check(t, err)
	// The loss was awaited after the lease's end.
	if err = <-lost; err != nil && !errors.Is(err, ErrNotFound) {
		t.Fatal(err)
	}
	if key, err := registry.Get(ctx, "leased"); err != nil || key.Exists() {
		t.Fatalf("found %+v, %v", key, err)
	}
	if err = registry.RenewLease(ctx, lease.ID); !errors.Is(err, ErrNotFound) {
		t.Fatalf("renewed: %v", err)
	}
}

func TestOneAtATimeHoldsALockAndTokensGrow(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	inside, last := 0, uint64(0) // Guarded by the lock under test.
	var all sync.WaitGroup
	for i := 0; i < 8; i++ {
		all.Add(1)
		go func() {
			defer all.Done()
			err := registry.WhileHolding(ctx, "job", LockOptions{},
				func(ctx context.Context, lock *Lock) error {
					inside++
					if inside != 1 || lock.Token <= last {
						t.Errorf("%d inside, token %d after %d", inside, lock.Token, last)
					}
					last = lock.Token
					_, err := registry.Get(ctx, "anything")
					inside--
					return err
				})
			if err != nil {
				t.Error(err)
			}
		}()
	}
	all.Wait()

	held, err := registry.Lock(ctx, "job", LockOptions{})
	check(t, err)
	_, err = registry.Lock(ctx, "job", LockOptions{Patience: 50 * time.Millisecond})
	if !errors.Is(err, ErrTimedOut) {
		t.Fatalf("it is held twice: %v", err)
	}
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if _, err = registry.Lock(short, "job", LockOptions{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("it is held twice: %v", err)
	}
	check(t, held.Release(ctx))
	<-held.Context().Done()
	// Waiters that gave up have left the queue.
	again, err := registry.Lock(ctx, "job", LockOptions{})
	check(t, err)
	check(t, again.Close())
}

func TestWhoLosesTheLeaseIsTold(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	err := registry.WhileLeading(ctx, "chief", []byte("me"), LockOptions{},
		func(inside context.Context, term *Lock) error {
			leader, err := registry.Leader(ctx, "chief")
			if err != nil || string(leader.Value) != "me" || leader.Token != term.Token {
				t.Errorf("the leader is %+v, %v", leader, err)
			}
			if _, err = registry.RevokeLease(ctx, term.Lease); err != nil {
				t.Error(err)
			}
			<-inside.Done()
			return inside.Err()
		})
	if err != ErrLeaseLost {
		t.Fatalf("it ended by %v", err)
	}
	if leader, err := registry.Leader(ctx, "chief"); err != nil || leader.Token != 0 {
		t.Fatalf("%+v leads, %v", leader, err)
	}
}

// The caller's context stays valid in all of these cases, so no body may end with a context error.
func TestTheCallerIsToldWhyABodyHasEnded(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	lose := func(term *Lock) {
		if _, err := registry.RevokeLease(ctx, term.Lease); err != nil {
			t.Error(err)
		}
		<-term.Lost()
	}
	own := errors.New("of its own")
	for name, one := range map[string]struct {
		body   func(inside context.Context, term *Lock) error
		wanted error
	}{
		"a call's": {func(inside context.Context, term *Lock) error {
			lose(term)
			_, err := registry.Get(inside, "x")
			return err
		}, ErrLeaseLost},
		"wrapped": {func(inside context.Context, term *Lock) error {
			lose(term)
			return fmt.Errorf("while it worked: %w", inside.Err())
		}, ErrLeaseLost},
		"of a context within": {func(inside context.Context, term *Lock) error {
			within, cancel := context.WithTimeout(inside, patience)
			defer cancel()
			lose(term)
			<-within.Done()
			return within.Err()
		}, ErrLeaseLost},
		"none": {func(inside context.Context, term *Lock) error {
			lose(term)
			return nil
		}, ErrLeaseLost},
		"its own": {func(inside context.Context, term *Lock) error {
			lose(term)
			return own
		}, own},
		"given up by the body": {func(inside context.Context, term *Lock) error {
			return term.Release(inside)
		}, nil},
	} {
		if err := registry.WhileLeading(ctx, "chief", nil, LockOptions{}, one.body); err != one.wanted {
			t.Errorf("leading, %s: it ended by %v", name, err)
		}
		if err := registry.WhileHolding(ctx, "job", LockOptions{}, one.body); err != one.wanted {
			t.Errorf("holding, %s: it ended by %v", name, err)
		}
	}
	stopped, stop := context.WithCancel(ctx)
	err := registry.WhileHolding(stopped, "job", LockOptions{}, func(inside context.Context, _ *Lock) error {
		stop()
		<-inside.Done()
		return inside.Err()
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the caller's context was cancelled: %v", err)
	}
	watch, err := registry.Watch(ctx, Prefix(""), WatchOptions{})
	check(t, err)
	check(t, watch.Close())
	if err = watch.Err(); !errors.Is(err, ErrClosed) || errors.Is(err, context.Canceled) {
		t.Errorf("a watch that was closed ended by %v", err)
	}
	err = registry.WhileHolding(ctx, "job", LockOptions{}, func(inside context.Context, _ *Lock) error {
		go registry.Close()
		<-inside.Done()
		return inside.Err()
	})
	if !errors.Is(err, ErrClosed) || errors.Is(err, context.Canceled) {
		t.Errorf("its registry was closed: %v", err)
	}
}

func TestADeadlineThatTheLibraryTellsFirstIsTheContexts(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	<-ctx.Done()
	err := orDeadline(ctx, &Error{Code: ErrNoLeader, MayHaveBeenApplied: true})
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrNoLeader) || !MayHaveBeenApplied(err) {
		t.Errorf("at the deadline: %v", err)
	}
	early := &Error{Code: ErrTimedOut}
	if err = orDeadline(patient(t), early); err != early {
		t.Errorf("before the deadline: %v", err)
	}
	if err = orDeadline(ctx, errClosed); err != errClosed {
		t.Errorf("of a call that has ended otherwise: %v", err)
	}
}

func TestAFenceLetsTheNewestOwnerWriteAndNoOther(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	put := func(value string) []Operation { return []Operation{Put("shard/count", []byte(value))} }
	old, err := registry.ClaimFence(ctx, "shard", 99)
	check(t, err)
	if isDone, err := old.Write(ctx, put("1")); err != nil || !isDone {
		t.Fatal(isDone, err)
	}
	if isDone, err := old.Write(ctx, put("2"), Missing("shard/count")); err != nil || isDone {
		t.Fatal(isDone, err)
	}
	// As text, it would be smaller than the earlier token.
	now, err := registry.ClaimFence(ctx, "shard", 100)
	check(t, err)
	if _, err = old.Write(ctx, put("3")); !errors.Is(err, ErrFenced) {
		t.Fatal(err)
	}
	if _, err = registry.ClaimFence(ctx, "shard", 99); !errors.Is(err, ErrFenced) {
		t.Fatal(err)
	}
	if isDone, err := now.Write(ctx, put("4")); err != nil || !isDone {
		t.Fatal(isDone, err)
	}
	if count, err := registry.Get(ctx, "shard/count"); err != nil || string(count.Value) != "4" {
		t.Fatalf("%+v, %v", count, err)
	}
	if _, err = (Fence{}).Write(ctx, put("5")); !errors.Is(err, ErrInvalidArgument) {
		t.Fatal(err)
	}
	if deleted, err := registry.DeleteAll(ctx, Prefix("shard")); err != nil || deleted != 2 {
		t.Fatal(deleted, err)
	}
}

func TestNamespacesKeepKeysApart(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	team := registry.Space("team")
	if _, err := team.Put(ctx, "key", []byte("x")); !errors.Is(err, ErrNotFound) {
		t.Fatalf("a namespace that is not there: %v", err)
	}
	check(t, registry.SetNamespace(ctx, "team", 10, 0))
	_, err := team.Put(ctx, "key", []byte("x"))
	check(t, err)
	if key, err := registry.Get(ctx, "key"); err != nil || key.Exists() {
		t.Fatalf("outside %+v, %v", key, err)
	}
	if key, err := team.Get(ctx, "key"); err != nil || string(key.Value) != "x" {
		t.Fatalf("inside %+v, %v", key, err)
	}
}

func TestThreeRegistriesShareKeysAndElections(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	var registries [3]*Registry
	for i, options := range three(t) {
		registry, err := runtime.OpenRegistry(options)
		check(t, err)
		registries[i] = registry
	}
	settled(t, func(ctx context.Context) (uint64, error) { return registries[0].Put(ctx, "key", []byte("x")) })
	for _, registry := range registries {
		found := settled(t, func(ctx context.Context) (KeyValue, error) { return registry.Get(ctx, "key") })
		if string(found.Value) != "x" {
			t.Fatalf("found %+v", found)
		}
	}
	term := settled(t, func(ctx context.Context) (*Lock, error) {
		return registries[1].Campaign(context.Background(), "chief", []byte("1"), LockOptions{Patience: patience / 4})
	})
	check(t, registries[1].Close())
	<-term.Context().Done()
	next := settled(t, func(ctx context.Context) (*Lock, error) {
		return registries[2].Campaign(context.Background(), "chief", []byte("2"), LockOptions{Patience: patience / 4})
	})
	if next.Token <= term.Token {
		t.Fatalf("token %d after %d", next.Token, term.Token)
	}
}

func TestAProgramThatIsNoMemberUsesTheKeysOfThoseThatAre(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	options := alone(t)
	options.ServeClients = true
	member, err := newRuntime(t).OpenRegistry(options)
	check(t, err)
	runtime := newRuntime(t)
	client, err := runtime.ConnectRegistry(options.Members[1])
	check(t, err)
	watch, err := client.Watch(ctx, Prefix("a/"), WatchOptions{})
	check(t, err)
	_, err = client.Put(ctx, "a/1", []byte("one"))
	check(t, err)
	found, err := member.Get(ctx, "a/1")
	check(t, err)
	if string(found.Value) != "one" {
		t.Fatalf("found %+v", found)
	}
	if batch := <-watch.C; len(batch.Changes) != 1 || batch.Changes[0].Now.Key != "a/1" {
		t.Fatalf("told of %+v", batch)
	}
	lock, err := client.Lock(ctx, "l", LockOptions{})
	check(t, err)
	check(t, lock.Release(ctx))
	if _, err := client.Status(); !errors.Is(err, ErrUnsupported) {
		t.Fatalf("a client's log: %v", err)
	}
	if _, err := runtime.ConnectRegistry(); !errors.Is(err, ErrInvalidArgument) {
		t.Fatalf("nobody to ask: %v", err)
	}
}
