package cluster

import (
	"context"
	"errors"
	"time"
)

// Code is the kind of an error, numbered as in cluster/c.h. Each code is also an error to compare
// with: errors.Is(err, cluster.ErrTimedOut).
type Code int32

const (
	ErrInvalidArgument Code = 1
	ErrNotFound        Code = 2
	ErrAlreadyExists   Code = 3
	ErrFenced          Code = 4 // A newer writer or owner has taken over. Stop acting as one.
	ErrNoLeader        Code = 5 // A majority of the voters must be running.
	ErrTimedOut        Code = 6
	ErrClosed          Code = 7
	ErrOverloaded      Code = 8
	ErrTooLarge        Code = 9
	ErrTruncated       Code = 10 // The requested data is no longer kept.
	ErrCorrupt         Code = 11
	ErrStorage         Code = 12 // The disk failed, and this replica has stopped.
	ErrUnreachable     Code = 13
	ErrProtocol        Code = 14
	ErrWrongCluster    Code = 15
	ErrUnsupported     Code = 16
	ErrPermission      Code = 17
	ErrAddressInUse    Code = 18
	ErrWouldDeadlock   Code = 19
	ErrInsufficient    Code = 20
	ErrFailed          Code = 21
	ErrCancelled       Code = 22
	ErrDiskFull        Code = 23
	ErrReadOnly        Code = 24
	ErrConflict        Code = 25 // The object does not have the expected revision. Read it again.
	ErrResultLost      Code = 26 // The proposal was applied, but its result is no longer kept.
)

func (c Code) Error() string {
	if c < 0 || int(c) >= len(errorCodes) {
		return "unknown error"
	}
	return errorCodes[c].name
}

// ErrLeaseLost is returned by WhileHolding and WhileLeading if the lease was lost meanwhile.
// Another process may hold it by now.
var ErrLeaseLost = errors.New("the lease was lost: another one may hold it by now")

// Error is the error of a failed call.
type Error struct {
	Code    Code
	Message string // Says what was wrong and how to correct it.
	// The call may have taken effect despite the error. The caller decides whether to retry.
	MayHaveBeenApplied bool
	// After a watch has ended: the revision from which a new watch continues.
	ResumeFrom uint64
	cause      error // The error of a context that ended.
	// A stable name for the cause, with its values. Nil: the code says it all.
	Reason *TypedReason
}

func (e *Error) Error() string {
	text := e.Code.Error()
	if e.Message != "" {
		text += ": " + e.Message
	}
	if e.MayHaveBeenApplied {
		text += " (may have been applied)"
	}
	return text
}

// Is reports whether `target` is the error's Code.
func (e *Error) Is(target error) bool {
	code, is := target.(Code)
	return is && code == e.Code
}

// Unwrap returns the context's error if a context has ended.
func (e *Error) Unwrap() error { return e.cause }

// MayHaveBeenApplied reports whether the failed call may have taken effect.
func MayHaveBeenApplied(err error) bool {
	var failure *Error
	return errors.As(err, &failure) && failure.MayHaveBeenApplied
}

// UntilAnswered repeats a call while the leadership changes, until the context ends. Use it only
// for calls that are safe to repeat: reads, and transactions whose conditions no longer hold once
// they were applied.
//
//	done, err := cluster.UntilAnswered(ctx, func() (cluster.TransactionResult, error) {
//		return registry.Transact(ctx, cluster.Transaction{When: ..., Then: ...})
//	})
func UntilAnswered[T any](ctx context.Context, ask func() (T, error)) (T, error) {
	for {
		answer, err := ask()
		if !isPassing(err) {
			return answer, err
		}
		if pause(ctx, 50*time.Millisecond) != nil {
			return answer, causedBy(ctx.Err(), err)
		}
	}
}

// isPassing reports whether the same call may soon succeed.
func isPassing(err error) bool {
	return errors.Is(err, ErrNoLeader) || errors.Is(err, ErrTimedOut) || errors.Is(err, ErrUnreachable)
}

// pause waits. It fails if the context ends first or has already ended.
func pause(ctx context.Context, length time.Duration) error {
	timer := time.NewTimer(length)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return contextEnded(ctx, false)
	}
}

// causedBy returns `err`, extended so that errors.Is also finds the error of the ended context.
func causedBy(ended, err error) error {
	failure, is := err.(*Error)
	if !is || failure.cause != nil {
		return err
	}
	caused := *failure
	caused.cause = ended
	return &caused
}

// orDeadline adds the context's error if its deadline has passed. The library knows the deadline
// and may report a timeout slightly before the context itself ends.
func orDeadline(ctx context.Context, err error) error {
	if err == nil || !errors.Is(err, ErrTimedOut) && !errors.Is(err, ErrNoLeader) {
		return err
	}
	if deadline, has := ctx.Deadline(); !has || time.Until(deadline) > 2*time.Millisecond {
		return err
	}
	return causedBy(context.DeadlineExceeded, err)
}

var errClosed = &Error{Code: ErrClosed, Message: "it was closed"}

func contextEnded(ctx context.Context, isWrite bool) *Error {
	failure := &Error{Code: ErrCancelled, Message: "the context has ended",
		MayHaveBeenApplied: isWrite, cause: ctx.Err()}
	if errors.Is(failure.cause, context.DeadlineExceeded) {
		failure.Code = ErrTimedOut
	}
	return failure
}
