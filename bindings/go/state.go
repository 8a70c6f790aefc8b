//go:build cgo && !cluster_pure

package cluster

import (
	"io"
	"time"
)

// ReplicatedState is state in memory that answers Log.Propose. Each start restores the newest
// snapshot and applies the entries after it.
//
// Threads of the library call the methods one at a time until Log.Close returns, so lock what other
// goroutines read. The methods may block, but must not wait for their log or close it. A panic
// counts as an error. A failed snapshot is discarded; every other error stops this replica.
type ReplicatedState interface {
	// Apply applies one command and returns the result for its proposer. It must be deterministic.
	// To reject a command, return a result that says so.
	Apply(entry Entry) ([]byte, error)
	// BeginSnapshot quickly returns a view of the state, such as a bytes.Reader or a read
	// transaction. Its WriteTo runs at most once, in parallel with Apply. If it is an io.Closer, it
	// is always closed.
	BeginSnapshot() (io.WriterTo, error)
	// Restore replaces the state with the snapshot's. A read fails if the sender is lost; a
	// DurableState must then stay as it was, and gets another snapshot.
	Restore(snapshot io.Reader) error
}

// StateCheckpoint says how far a DurableState has come. Store both fields with the data.
type StateCheckpoint struct {
	AppliedEnd uint64 // All entries before this one are applied. 0: the state is new.
	LogState   []byte // Opaque.
}

// DurableState is state on disk. Each start resumes at its checkpoint. A snapshot includes the
// checkpoint, and Restore replaces it together with the data, atomically and durably.
type DurableState interface {
	ReplicatedState
	// Checkpoint returns the stored checkpoint. It is called first, and after each Restore.
	Checkpoint() (StateCheckpoint, error)
	// Commit stores the changes since the last Commit and the checkpoint in one transaction. It
	// need not sync.
	Commit(checkpoint StateCheckpoint) error
	// Sync makes all committed transactions durable.
	Sync() error
}

// Query is the request of Log.Query or LogClient.Query.
type Query []byte

// QueryableState is a state that answers queries.
type QueryableState interface {
	ReplicatedState
	// AnswerQuery must not change the state. An error goes to the caller and stops nothing; it keeps
	// its Code if it has one.
	AnswerQuery(request Query) ([]byte, error)
}

// TimedState is a state that uses the leader's clock: see WithEntryTimes.
type TimedState interface {
	ReplicatedState
	// ObserveEntryTime is called before each Apply. The time is in UTC, the same at all members and
	// never decreasing. It is the zero Time if the entry has none.
	ObserveEntryTime(at time.Time)
}

// SizedState is a state on disk that knows its size.
type SizedState interface {
	DurableState
	// EstimateStateBytes estimates the size of a copy; 0: unknown. It decides how many entries are
	// kept for an absent member. It is called after each Sync, so it must be quick.
	EstimateStateBytes() uint64
}

// DiscardableState is a state that may not fit on its disk twice.
type DiscardableState interface {
	DurableState
	// DiscardOutdatedState makes the state new and empty, atomically and durably. It is called only
	// for an outdated state that leaves no room for its replacement. Restore reports that with
	// ErrDiskFull or syscall.ENOSPC.
	DiscardOutdatedState() error
}

// StateFiles is a state whose files never change once they are written. Members then fetch only the
// files that they lack, and resume after a restart.
type StateFiles interface {
	DurableState
	// TransferDirectory names a directory on the state's file system that the log may create, fill
	// and empty. It is called once, when the log is opened.
	TransferDirectory() string
	// LinkFiles creates the directory with the files after the last Commit, mostly as hard links.
	LinkFiles(directory string) error
	// AdoptFiles replaces the state with these files, atomically and durably. It may rename the
	// directory.
	AdoptFiles(directory string) error
}

// SessionRecord is a row of a SessionStore. Both fields are opaque.
type SessionRecord struct {
	Key   []byte
	Value []byte
}

// SessionStore is a state with a table for the log's sessions and keys, so that a commit stores
// only those that changed. Snapshots include the table. Once one member has it, all need it.
type SessionStore interface {
	DurableState
	// PutSession belongs to the transaction that the next Commit ends. An empty value deletes the
	// record.
	PutSession(key, value []byte) error
	// LoadSessions returns all committed records, in any order.
	LoadSessions() ([]SessionRecord, error)
}

// isDurable refuses a state that is almost a DurableState. As state in memory, it would get its
// entries again at each start.
func isDurable(state ReplicatedState) (bool, error) {
	switch state.(type) {
	case DurableState:
		return true, nil
	case interface{ Commit(StateCheckpoint) error }, interface {
		Checkpoint() (StateCheckpoint, error)
	}:
		return false, &Error{Code: ErrInvalidArgument,
			Message: "Options.State has only some of Checkpoint, Commit and Sync; implement DurableState"}
	}
	return false, nil
}
