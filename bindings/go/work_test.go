//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// ledger records what runs where. It checks that no piece runs twice and that tokens grow.
type ledger struct {
	t      *testing.T
	mutex  sync.Mutex
	copyOf map[int]string
	tokens map[int]uint64
}

func newLedger(t *testing.T) *ledger {
	return &ledger{t: t, copyOf: map[int]string{}, tokens: map[int]uint64{}}
}

func (l *ledger) holder(name string) func(ctx context.Context, piece *Piece) error {
	return func(ctx context.Context, piece *Piece) error {
		l.mutex.Lock()
		if other, has := l.copyOf[piece.Number]; has || piece.Token <= l.tokens[piece.Number] {
			l.t.Errorf("piece %d is started at %s, token %d after %d, and runs at %q", piece.Number,
				name, piece.Token, l.tokens[piece.Number], other)
		}
		l.copyOf[piece.Number], l.tokens[piece.Number] = name, piece.Token
		l.mutex.Unlock()
		piece.Ready()
		<-ctx.Done()
		l.mutex.Lock()
		delete(l.copyOf, piece.Number)
		l.mutex.Unlock()
		return nil
	}
}

func openWork(t *testing.T, registry *Registry, address string) *Work {
	t.Helper()
	work, err := registry.OpenWork(WorkOptions{Address: address})
	check(t, err)
	return work
}

// until waits until the owners satisfy `is`.
func until(t *testing.T, kind *WorkKind, is func(owners []PieceOwner) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	changes, err := kind.Watch(ctx)
	check(t, err)
	var last []PieceOwner
	for last = range changes {
		if is(last) {
			return
		}
	}
	t.Fatalf("owners are %+v, %+v", last, kind.Status())
}

// areSharedAmong checks that `count` addresses have the same number of pieces each, and that all
// pieces serve.
func areSharedAmong(count int) func([]PieceOwner) bool {
	return func(owners []PieceOwner) bool {
		shares := map[string]int{}
		for _, owner := range owners {
			if owner.State != PieceServing {
				return false
			}
			shares[owner.Address]++
		}
		for _, share := range shares {
			if share != len(owners)/count {
				return false
			}
		}
		return len(shares) == count
	}
}

func TestCopiesShareOutPiecesAndTakeThemOver(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	ledger := newLedger(t)
	long := strings.Repeat("a", 1000) // An address may be any text.
	first, second := openWork(t, registry, "first"), openWork(t, registry, long)
	shards, err := first.Provide("shard", WorkSpec{Count: 12}, ledger.holder("first"))
	check(t, err)
	until(t, shards, areSharedAmong(1))
	seen, err := second.Provide("shard", WorkSpec{Count: 12}, ledger.holder("second"))
	check(t, err)
	until(t, shards, areSharedAmong(2))
	if _, err = second.Provide("shard", WorkSpec{Count: 12}, nil); !errors.Is(err, ErrAlreadyExists) {
		t.Fatalf("provided twice: %v", err)
	}

	until(t, seen, areSharedAmong(2))
	for i := 0; i < 100; i++ {
		key := fmt.Sprint("key-", i)
		here, there := shards.Owner(key), seen.Owner(key)
		isFirst := here.Address == "first"
		if here.Piece != PieceOf(key, 12) || here.IsSelf != isFirst || there.IsSelf == isFirst ||
			here.Address != there.Address || !isFirst && here.Address != long {
			t.Fatalf("owners %+v and %+v", here, there)
		}
		if one := shards.OwnerOf(here.Piece); one != here {
			t.Fatalf("owners %+v and %+v", here, one)
		}
	}
	copies, err := second.Copies(ctx)
	check(t, err)
	if len(copies) != 2 || copies[0].Address != "first" || !copies[0].IsCoordinator || !copies[1].IsSelf {
		t.Fatalf("copies %+v", copies)
	}

	check(t, first.Leave(ctx))
	until(t, seen, areSharedAmong(1))
	check(t, seen.Declare(ctx, WorkSpec{Count: 3}))
	until(t, seen, func(owners []PieceOwner) bool { return len(owners) == 3 })
	if owner := shards.Owner("key"); owner != (PieceOwner{}) {
		t.Fatalf("a copy that has left knows %+v", owner)
	}
}

func TestAPieceThatFailsIsTriedAgain(t *testing.T) {
	t.Parallel()
	work := openWork(t, openRegistry(t), "here")
	var mutex sync.Mutex
	tries := 0
	ended := make(chan StopReason, 1)
	spec := WorkSpec{Count: 1, RetryMin: time.Millisecond, RetryMax: time.Millisecond,
		HealthInterval: time.Millisecond, HealthTimeout: time.Hour,
		Health: func(context.Context, *Piece) error {
			mutex.Lock()
			defer mutex.Unlock()
			if tries == 3 {
				return errors.New("it has a fever")
			}
			return nil
		}}
	only, err := work.Provide("only", spec, func(ctx context.Context, piece *Piece) error {
		mutex.Lock()
		tries++
		try := tries
		mutex.Unlock()
		switch try {
		case 1:
			return errors.New("no room")
		case 2:
			return nil // The function returns before it was told to stop.
		}
		piece.Ready()
		<-ctx.Done()
		if try == 3 {
			ended <- piece.StopReason()
		}
		return nil
	})
	check(t, err)
	if reason := <-ended; reason != StopUnhealthy {
		t.Fatalf("it ended by %v", reason)
	}
	until(t, only, func(owners []PieceOwner) bool {
		mutex.Lock()
		defer mutex.Unlock()
		return tries == 4 && owners[0].State == PieceServing
	})

	spec.RetryMin, spec.RetryMax = time.Hour, time.Hour
	spec.Health = func(context.Context, *Piece) error { return errors.New("it has a cold") }
	other, err := work.Provide("other", spec, func(ctx context.Context, piece *Piece) error {
		piece.Ready()
		<-ctx.Done()
		return nil
	})
	check(t, err)
	until(t, other, func([]PieceOwner) bool { return strings.Contains(other.Status().Why, "it has a cold") })
}

func TestWhoLosesAPieceIsTold(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	registry := openRegistry(t)
	work := openWork(t, registry, "here")
	pieces := make(chan *Piece, 1)
	_, err := work.Provide("only", WorkSpec{Count: 1}, func(ctx context.Context, piece *Piece) error {
		piece.Ready()
		pieces <- piece
		<-ctx.Done()
		return ctx.Err()
	})
	check(t, err)
	piece := <-pieces
	rows, err := registry.Range(ctx, Prefix("work/"), RangeOptions{})
	check(t, err)
	for _, row := range rows.Keys {
		if row.Lease != 0 {
			// Simulates that the others have given this copy up.
			registry.RevokeLease(ctx, row.Lease)
		}
	}
	<-piece.Lost()
	again := <-pieces
	if piece.StopReason() != StopLost || again.Token <= piece.Token {
		t.Fatalf("it ended by %v, token %d after %d", piece.StopReason(), again.Token, piece.Token)
	}
}

func TestNoPieceRunsOnWhenItsNodeIsClosed(t *testing.T) {
	runtime := newRuntime(t)
	before := goroutines(1 << 20)
	node := openNode(t, runtime, nodeAlone(t))
	registry := node.Registry()
	ended := int32(0)
	shards, err := openWork(t, registry, "here").Provide("shard", WorkSpec{Count: 100},
		func(ctx context.Context, piece *Piece) error {
			piece.Ready()
			<-ctx.Done()
			_, err := registry.Put(context.Background(), fmt.Sprint("end/", piece.Number), nil)
			if err != nil {
				t.Errorf("piece %d cannot end in order: %v", piece.Number, err)
			}
			atomic.AddInt32(&ended, 1)
			return nil
		})
	check(t, err)
	until(t, shards, areSharedAmong(1))
	check(t, node.Close())
	if ended != 100 {
		t.Fatalf("%d of 100 pieces have ended", ended)
	}
	if now := goroutines(before); now > before {
		t.Fatalf("%d goroutines are left", now-before)
	}
	if _, err = registry.OpenWork(WorkOptions{}); !errors.Is(err, ErrClosed) {
		t.Fatalf("of a closed node: %v", err)
	}
}
