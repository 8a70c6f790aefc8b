//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
)

// Fence lets only the newest owner of something write its data in these keys. Locks, elections and
// shared work need this protection, because an earlier owner may not know yet that it was replaced.
//
//	fence, err := registry.ClaimFence(ctx, "shard/7", piece.Token)
//	...
//	_, err = fence.Write(ctx, []cluster.Operation{cluster.Put("shard/7/count", []byte("8"))})
//
// The key with the given name holds the token. Both calls may be repeated after an error for which
// MayHaveBeenApplied is true: see UntilAnswered.
type Fence struct {
	keys  Keys
	name  string
	token uint64
}

// ClaimFence blocks writes with older tokens from now on. Read the protected data after this call.
// It returns ErrFenced if a newer owner has claimed the fence.
func (k Keys) ClaimFence(ctx context.Context, name string, token uint64) (Fence, error) {
	_, err := k.registry.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_fence_claim(k.registry.raw(), startOfText(name), C.size_t(len(name)),
			C.uint64_t(token), k.asked(ctx), tag)
	})
	if err != nil {
		return Fence{}, err
	}
	return Fence{k, name, token}, nil
}

// Write applies all operations and returns true, or applies none and returns false if a condition
// does not hold. It returns ErrFenced if a newer owner has claimed the fence: then stop.
func (f Fence) Write(ctx context.Context, operations []Operation, when ...Compare) (bool, error) {
	if f.keys.registry == nil {
		return false, &Error{Code: ErrInvalidArgument, Message: "a fence is made by ClaimFence"}
	}
	var memory arena
	defer memory.free()
	transaction := Transaction{When: when, Then: operations}
	given := transaction.in(&memory)
	succeeded := func(e *event) bool { return e.flags&C.CLUSTER_FLAG_SUCCEEDED != 0 }
	return valueOf(&f.keys.registry.part, ctx, write, succeeded, func(tag C.uint64_t) C.told {
		return C.shim_fence_write(f.keys.registry.raw(), startOfText(f.name), C.size_t(len(f.name)),
			C.uint64_t(f.token), given, f.keys.asked(ctx), tag)
	})
}
