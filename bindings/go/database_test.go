//go:build cgo && !cluster_pure

package cluster

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// Programs of release 1.0 may depend on these fields and signatures.
var (
	_ = Entry{1, nil}
	_ = Member{1, "", Voter, true, true, 0}
	_ = Options{"", 0, 0, nil, "", "", nil, false, 0, 0, 0, 0, 0, 0, 0, nil}
	_ = LogHostOptions{"", 0, 0, "", false, 0, 0, 0}

	_ func(*Runtime, Options) (*Log, error) = (*Runtime).OpenLog
)

// database stands for state on disk, with sessions, queries and times.
type database struct {
	storedTally
	sessions map[string][]byte
	now      time.Time
}

type databaseView struct {
	Tally    tally
	Sessions map[string][]byte
}

func newDatabase() *database { return &database{sessions: map[string][]byte{}} }

func (d *database) ObserveEntryTime(at time.Time)      { d.now = at }
func (d *database) EstimateStateBytes() uint64         { return 1 }
func (d *database) PutSession(key, value []byte) error { d.sessions[string(key)] = value; return nil }

func (d *database) LoadSessions() (all []SessionRecord, _ error) {
	for key, value := range d.sessions {
		if len(value) > 0 {
			all = append(all, SessionRecord{[]byte(key), value})
		}
	}
	return all, nil
}

func (d *database) AnswerQuery(request Query) ([]byte, error) {
	if string(request) != "x" {
		return nil, fmt.Errorf("row %c: %w", request[0], ErrNotFound)
	}
	return fmt.Append(nil, d.Count, " x"), nil
}

func (d *database) BeginSnapshot() (io.WriterTo, error) {
	var view bytes.Buffer
	return &view, gob.NewEncoder(&view).Encode(databaseView{d.tally, d.sessions})
}

func (d *database) Restore(snapshot io.Reader) error {
	view := databaseView{Sessions: map[string][]byte{}}
	err := gob.NewDecoder(snapshot).Decode(&view)
	if err == nil {
		d.tally, d.sessions = view.Tally, view.Sessions
	}
	return err
}

func expectOnce(t *testing.T, propose func(context.Context, string, []byte) ([]byte, error)) {
	t.Helper()
	expectCount(t, func(ctx context.Context, command []byte) ([]byte, error) {
		return propose(ctx, "first", command)
	}, 1)
}

func awaitReadiness(t *testing.T, log *Log, isReady bool) {
	t.Helper()
	changes, err := log.WatchHealth(patient(t))
	check(t, err)
	for health := range changes {
		if health.IsReady == isReady {
			return
		}
	}
	t.Fatal(log.Status())
}

// copyState opens a log with a count of 1, and a learner that needs a copy.
func copyState(t *testing.T, from, to ReplicatedState) (sender, receiver *Log) {
	ctx, runtime, options := patient(t), newRuntime(t), withState(alone(t), from)
	options.SnapshotKeepBytes, options.SnapshotAfterEntries = 1, 4
	sender, err := runtime.FoundLog(options, WithFreeBytesMin(0), WithCatchUpBytesPerSecond(0))
	check(t, err)
	for status := (Status{}); status.First <= 1; status, _ = sender.Status() {
		check(t, ctx.Err())
		expectOnce(t, sender.ProposeOnce)
	}
	options = Options{Directory: t.TempDir(), Listen: freeAddress(t), State: to,
		ElectionTimeout: 200 * time.Millisecond} // Copies are repeated after a multiple of it.
	options.Join, err = sender.AddMember(ctx, options.Listen, Learner)
	check(t, err)
	return sender, openLog(t, runtime, options)
}

func TestKeysAndQueriesWorkAcrossRestartsAndClients(t *testing.T) {
	t.Parallel()
	ctx, runtime, options, state := patient(t), newRuntime(t), alone(t), newDatabase()
	client, err := runtime.OpenLogClient(LogClientOptions{Cluster: 7, Members: []string{options.Members[1]}})
	check(t, err)
	for start := 0; start < 2; start++ {
		log, err := runtime.OpenLogWith(withState(options, state), WithEntryTimes())
		check(t, err)
		expectOnce(t, log.ProposeOnce)
		expectOnce(t, client.ProposeOnce)
		if _, err = client.Query(ctx, []byte("y")); !errors.Is(err, ErrNotFound) {
			t.Fatal(err)
		}
		_, err = log.Query(ctx, nil)
		expectReason(t, err, "panic")
		expectCount(t, log.Query, 1)
		expectCount(t, client.Query, 1)
		check(t, log.Close())
	}
	if len(state.sessions) == 0 || time.Since(state.now).Abs() > 2*patience {
		t.Fatalf("%d sessions at %v", len(state.sessions), state.now)
	}
}

func TestALogIsFoundedOnceRestoredAndRecovered(t *testing.T) {
	t.Parallel()
	runtime, options := newRuntime(t), withState(alone(t), newDatabase())
	var missing *Error
	_, err := runtime.OpenLog(Options{Directory: options.Directory})
	if !errors.As(err, &missing) || missing.Reason == nil || missing.Reason.Name != "no_replica" {
		t.Fatal(err)
	}
	log, err := runtime.FoundLog(options)
	check(t, err)
	expectCount(t, log.Propose, 1)
	path := filepath.Join(t.TempDir(), "backup")
	_, err = log.BackupLocal(patient(t), path)
	check(t, err)
	expectCount(t, log.Propose, 2)
	check(t, log.Close())
	if _, err = runtime.FoundLog(options); !errors.Is(err, ErrAlreadyExists) {
		t.Fatal(err)
	}

	log, err = runtime.RecoverLog(options)
	check(t, err)
	expectCount(t, log.Query, 2)
	log, err = runtime.RestoreLog(path, withState(alone(t), newDatabase()))
	check(t, err)
	expectCount(t, log.Query, 1)
}

func TestMembersAnnouncePrioritiesAndLabels(t *testing.T) {
	t.Parallel()
	ctx, runtime := patient(t), newRuntime(t)
	var logs []*Log
	for i, options := range three(t) {
		log, err := runtime.FoundLog(options, WithPriority(uint32(i)), WithLabel(fmt.Sprint("v", i)))
		check(t, err)
		logs = append(logs, log)
	}
	for first := (MemberDetails{}); first.Label != "v0" || first.Priority != 0; {
		check(t, ctx.Err())
		settled(t, func(ctx context.Context) (uint64, error) { return logs[2].Append(ctx, []byte("x")) })
		first = settled(t, logs[2].MemberDetails)[0]
	}
	check(t, logs[0].SetPriority(9))
	changes, err := logs[0].WatchLeadership(ctx)
	check(t, err)
	for !(<-changes).IsSelf {
		check(t, ctx.Err())
	}
	_, err = runtime.OpenLogWith(alone(t), WithAddresses(map[uint64]string{1: "nowhere"}))
	expectReason(t, err, "HOST:PORT")
}

type databaseOfFiles struct {
	*database
	transfers  string
	hasAdopted atomic.Bool
}

func (d *databaseOfFiles) TransferDirectory() string { return d.transfers }

func (d *databaseOfFiles) LinkFiles(directory string) error {
	if err := os.Mkdir(directory, 0o700); err != nil {
		return err
	}
	view, _ := d.BeginSnapshot()
	return os.WriteFile(filepath.Join(directory, "data"), view.(*bytes.Buffer).Bytes(), 0o600)
}

func (d *databaseOfFiles) AdoptFiles(directory string) error {
	data, err := os.ReadFile(filepath.Join(directory, "data"))
	if err != nil {
		return err
	}
	d.hasAdopted.Store(true)
	return d.Restore(bytes.NewReader(data))
}

func TestANewcomerAdoptsFilesWithTheirSessions(t *testing.T) {
	t.Parallel()
	state := &databaseOfFiles{database: newDatabase(), transfers: t.TempDir()}
	_, log := copyState(t, &databaseOfFiles{database: newDatabase(), transfers: t.TempDir()}, state)
	awaitReadiness(t, log, true)
	expectOnce(t, log.ProposeOnce)
	expectCount(t, log.Query, 1)
	if !state.hasAdopted.Load() {
		t.Fatal("it got no files")
	}
}

type crampedDatabase struct {
	*database
	hasRoom bool
}

func (d *crampedDatabase) DiscardOutdatedState() error { d.hasRoom = true; return nil }

func (d *crampedDatabase) Restore(snapshot io.Reader) error {
	if !d.hasRoom {
		return &os.PathError{Op: "write", Path: "data", Err: syscall.ENOSPC}
	}
	return d.database.Restore(snapshot)
}

func TestAStateIsDiscardedIfItsReplacementDoesNotFit(t *testing.T) {
	t.Parallel()
	_, log := copyState(t, newDatabase(), &crampedDatabase{database: newDatabase()})
	awaitReadiness(t, log, true)
	expectCount(t, log.Query, 1)
}

// largeDatabase writes more than a pipe holds, and begins to read when the test lets it.
type largeDatabase struct {
	*database
	turnstile
	mebibytes atomic.Int64
	readError chan error
}

func (d *largeDatabase) BeginSnapshot() (io.WriterTo, error) { return d, nil }

func (d *largeDatabase) WriteTo(to io.Writer) (_ int64, err error) {
	for block := make([]byte, 1<<20); err == nil && d.mebibytes.Load() < 128; d.mebibytes.Add(1) {
		_, err = to.Write(block)
	}
	return 0, err
}

func (d *largeDatabase) Restore(snapshot io.Reader) error {
	d.pass()
	_, err := io.Copy(io.Discard, snapshot)
	d.readError <- err
	return err
}

func TestABlockedCopyHoldsUpNothingAndItsInterruptionReachesTheState(t *testing.T) {
	t.Parallel()
	from := &largeDatabase{database: newDatabase()}
	to := &largeDatabase{database: newDatabase(), turnstile: newTurnstile(t), readError: make(chan error, 1)}
	sender, receiver := copyState(t, from, to)
	<-to.began
	for count := 2; count < 50; count++ {
		expectCount(t, sender.Propose, count)
	}
	check(t, sender.Close())
	to.outcome <- nil
	err := <-to.readError
	if status, _ := receiver.Status(); err == nil || !status.IsLive || from.mebibytes.Load() > 64 {
		t.Fatalf("%v after %d MiB: %+v", err, from.mebibytes.Load(), status)
	}
}

type hungTally struct {
	tally
	turnstile
}

func (s *hungTally) Apply(Entry) ([]byte, error) { return nil, s.pass() }

// AnswerQuery is this program's own method, which the log must not call.
func (s *hungTally) AnswerQuery([]byte) ([]byte, error) { return nil, nil }

func TestAHungStateIsNotReadyAndStallsNoOtherShard(t *testing.T) {
	t.Parallel()
	host, err := newRuntime(t).OpenLogHostWith(LogHostOptions{Directory: t.TempDir(), Cluster: 7, Self: 1,
		Listen: freeAddress(t)}, WithTransfersMax(0), WithTransferBytesPerSecond(0))
	check(t, err)
	options, state := Options{Members: map[uint64]string{1: host.Address}}, &hungTally{turnstile: newTurnstile(t)}
	hung, err := host.FoundLog(1, withState(options, state), WithStateStallTimeout(200*time.Millisecond))
	check(t, err)
	_, err = hung.Query(patient(t), nil)
	expectReason(t, err, "QueryableState")
	_, err = hung.Append(patient(t), []byte("x"))
	check(t, err)
	<-state.began
	awaitReadiness(t, hung, false)
	go hung.Close()

	other, err := host.FoundLog(2, withState(options, &tally{}))
	check(t, err)
	expectCount(t, other.Propose, 1)
	settled(t, other.TakeSnapshot)
	check(t, other.Close())
}
