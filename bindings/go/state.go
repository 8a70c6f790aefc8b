//go:build cgo && !cluster_pure

package cluster

import "io"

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
	// Restore replaces the state with the snapshot's.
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
