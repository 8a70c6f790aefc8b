//go:build cgo && !cluster_pure

package cluster

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// tally counts its commands. A result is the count and the command.
type tally struct {
	Count    int
	At       StateCheckpoint
	restores int
}

func (s *tally) Apply(entry Entry) ([]byte, error) {
	switch string(entry.Data) {
	case "fail":
		return nil, errors.New("out of ink")
	case "panic":
		panic("out of ink")
	}
	s.Count++
	return fmt.Appendf(nil, "%d %s", s.Count, entry.Data), nil
}

func (s *tally) BeginSnapshot() (io.WriterTo, error) {
	var view bytes.Buffer
	return &view, gob.NewEncoder(&view).Encode(s)
}

func (s *tally) Restore(snapshot io.Reader) error {
	*s = tally{restores: s.restores + 1}
	return gob.NewDecoder(snapshot).Decode(s)
}

// storedTally stands for state on disk: it outlives its log.
type storedTally struct{ unsyncedTally }
type unsyncedTally struct{ tally }

func (s *unsyncedTally) Checkpoint() (StateCheckpoint, error) { return s.At, nil }
func (s *unsyncedTally) Commit(at StateCheckpoint) error      { s.At = at; return nil }
func (s *storedTally) Sync() error                            { return nil }

func withState(options Options, state ReplicatedState) Options {
	options.State, options.ServeClients = state, true
	return options
}

func expectCount(t *testing.T, propose func(context.Context, []byte) ([]byte, error), count int) {
	t.Helper()
	result, err := propose(patient(t), []byte("x"))
	if string(result) != fmt.Sprint(count, " x") {
		t.Fatalf("expected %d, got %q, %v", count, result, err)
	}
}

func expectReason(t *testing.T, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Fatalf("expected %q, got %v", reason, err)
	}
}

func inBackground(t *testing.T, call func(context.Context) (uint64, error)) <-chan error {
	ctx, done := patient(t), make(chan error, 1)
	go func() {
		_, err := call(ctx)
		done <- err
	}()
	return done
}

func TestConcurrentProposalsGetTheirOwnResultsAndErrors(t *testing.T) {
	t.Parallel()
	ctx, runtime := patient(t), newRuntime(t)
	var logs []*Log
	for _, options := range three(t) {
		options.EntrySizeMax = 1024
		logs = append(logs, openLog(t, runtime, withState(options, &tally{})))
	}
	var callers sync.WaitGroup
	for i := 0; i < 256; i++ {
		callers.Add(1)
		go func(log *Log, command string) {
			defer callers.Done()
			for round := 0; round < 4; round++ {
				result, err := log.Propose(ctx, []byte(command))
				if !strings.HasSuffix(string(result), " "+command) {
					t.Errorf("%s got %q, %v", command, result, err)
				}
				if _, err = log.Propose(ctx, make([]byte, 2048)); !errors.Is(err, ErrTooLarge) {
					t.Errorf("a large command: %v", err)
				}
			}
		}(logs[i%3], fmt.Sprint(i))
	}
	callers.Wait()
	expectCount(t, logs[0].Propose, 1025)
}

func TestAStateThatFailsOrPanicsStopsItsReplica(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"fail", "panic"} {
		log := openLog(t, newRuntime(t), withState(alone(t), &tally{}))
		_, err := log.Propose(patient(t), []byte(command))
		expectReason(t, err, "out of ink")
		_, err = log.ReadBarrier(patient(t))
		expectReason(t, err, "out of ink")
	}
}

// turnstile stops a snapshot until the test gives its outcome.
type turnstile struct {
	began   chan struct{}
	outcome chan error
}

func newTurnstile(t *testing.T) turnstile {
	gate := turnstile{make(chan struct{}, 1), make(chan error)}
	t.Cleanup(func() { close(gate.outcome) })
	return gate
}

func (g turnstile) pass() error {
	g.began <- struct{}{}
	return <-g.outcome
}

// slowTally is its own view, for one snapshot at a time.
type slowTally struct {
	tally
	turnstile
	view   io.WriterTo
	closed chan struct{}
}

func (s *slowTally) BeginSnapshot() (_ io.WriterTo, err error) {
	s.view, err = s.tally.BeginSnapshot()
	return s, err
}

func (s *slowTally) WriteTo(to io.Writer) (int64, error) {
	if err := s.pass(); err != nil {
		return 0, err
	}
	return s.view.WriteTo(to)
}

func (s *slowTally) Close() error { s.closed <- struct{}{}; return nil }

func TestSnapshotsAreWrittenBesideApplyAndMayFail(t *testing.T) {
	t.Parallel()
	runtime, options := newRuntime(t), alone(t)
	state := &slowTally{turnstile: newTurnstile(t), closed: make(chan struct{}, 2)}
	log := openLog(t, runtime, withState(options, state))
	expectCount(t, log.Propose, 1)
	for i, outcome := range []error{nil, errors.New("out of ink")} {
		taken := inBackground(t, log.TakeSnapshot)
		<-state.began
		expectCount(t, log.Propose, 2+i)
		state.outcome <- outcome
		if err := <-taken; (err == nil) != (outcome == nil) {
			t.Fatalf("%v became %v", outcome, err)
		}
		<-state.closed
	}
	expectCount(t, log.Propose, 4)
	check(t, log.Close())

	again := &tally{}
	expectCount(t, openLog(t, runtime, withState(options, again)).Propose, 5)
	if again.restores != 1 {
		t.Fatalf("%d restores", again.restores)
	}
}

func TestADurableStateResumesAtItsCheckpoint(t *testing.T) {
	t.Parallel()
	runtime, options := newRuntime(t), withState(alone(t), &storedTally{})
	for count := 1; count <= 3; count++ {
		log := openLog(t, runtime, options)
		expectCount(t, log.Propose, count)
		check(t, log.Close())
	}
	_, err := runtime.OpenLog(withState(options, &unsyncedTally{}))
	expectReason(t, err, "implement DurableState")
}

func TestAShardIsMovedBackedUpRestoredAndRecovered(t *testing.T) {
	t.Parallel()
	ctx, runtime := patient(t), newRuntime(t)
	openHost := func(self uint64) *LogHost {
		host, err := runtime.OpenLogHost(LogHostOptions{Directory: t.TempDir(), Cluster: 7, Self: self,
			Listen: freeAddress(t)})
		check(t, err)
		return host
	}
	from, to := openHost(5), openHost(2)
	log, err := from.OpenLog(9, Options{Members: map[uint64]string{5: from.Address}, State: &tally{}})
	check(t, err)
	expectCount(t, log.Propose, 1)
	token, err := log.AddHost(ctx, to.Self, to.Address, Learner)
	check(t, err)
	moved, err := to.OpenLog(9, withState(Options{Join: token}, &tally{}))
	check(t, err)
	_, err = moved.ReplaceMember(ctx, 5, 2)
	check(t, err)
	check(t, log.Close())
	check(t, from.RemoveLog(9))
	client, err := runtime.OpenLogClient(LogClientOptions{Cluster: 7, Members: []string{to.Address}, Log: 9})
	check(t, err)
	expectCount(t, client.Propose, 2)

	path := filepath.Join(t.TempDir(), "backup")
	_, err = moved.Backup(ctx, path)
	check(t, err)
	restored, err := from.RestoreLog(10, path, Options{State: &tally{}})
	check(t, err)
	expectCount(t, restored.Propose, 3)
	if ids, err := from.Logs(ctx); fmt.Sprint(ids) != "[10]" {
		t.Fatalf("its logs: %v, %v", ids, err)
	}
	check(t, moved.Close())
	recovered, err := to.RecoverLog(9, Options{State: &tally{}})
	check(t, err)
	expectCount(t, recovered.Propose, 3)
}

func TestALogClientReadsWhatItAppended(t *testing.T) {
	t.Parallel()
	ctx, runtime, options := patient(t), newRuntime(t), withState(alone(t), nil)
	openLog(t, runtime, options)
	client, err := runtime.OpenLogClient(LogClientOptions{Cluster: 7, Members: []string{options.Members[1]}})
	check(t, err)
	at, err := client.Append(ctx, []byte("x"))
	check(t, err)
	first, end, err := client.CatchUp(ctx)
	check(t, err)
	if entries, err := client.Read(ctx, first, end, 100); len(entries) != 1 || entries[0].Position != at {
		t.Fatalf("it read %v, %v", entries, err)
	}
}

type slowWords struct {
	words
	turnstile
}

func (w *slowWords) Snapshot() ([]byte, error) { return nil, w.pass() }

func TestAMachinesSnapshotDelaysOnlyBarriersWhichMeanApplied(t *testing.T) {
	t.Parallel()
	ctx, runtime, options := patient(t), newRuntime(t), alone(t)
	machine := &slowWords{turnstile: newTurnstile(t)}
	options.Machine = machine
	log, other := openLog(t, runtime, options), openLog(t, runtime, withState(alone(t), &tally{}))
	settled(t, log.ReadBarrier)
	for i, failure := range []error{nil, errors.New("the disk is full")} {
		taken := inBackground(t, log.TakeSnapshot)
		<-machine.began
		expectCount(t, other.Propose, 1+i)
		check(t, <-inBackground(t, other.TakeSnapshot))
		_, err := log.Append(ctx, []byte("word"))
		check(t, err)
		barrier := inBackground(t, log.ReadBarrier)
		short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		_, err = log.ReadBarrier(short)
		cancel()
		expectReason(t, err, "timed out")

		machine.fails = failure
		machine.outcome <- errors.New("out of ink")
		if err = <-barrier; err != failure {
			t.Fatalf("Apply said %v, and the barrier %v", failure, err)
		}
		if failure == nil {
			expectReason(t, <-taken, "out of ink")
		}
	}
}

type lineRecorder struct{ strings.Builder }

func (r *lineRecorder) Debug(text string, with ...any) { fmt.Fprintln(r, "DEBUG", text, with) }
func (r *lineRecorder) Info(text string, with ...any)  { fmt.Fprintln(r, "INFO", text, with) }
func (r *lineRecorder) Warn(text string, with ...any)  { fmt.Fprintln(r, "WARN", text, with) }
func (r *lineRecorder) Error(text string, with ...any) { fmt.Fprintln(r, "ERROR", text, with) }

func TestLogLinesReachTheLogger(t *testing.T) {
	t.Parallel()
	var lines lineRecorder
	runtime, err := NewRuntime(RuntimeOptions{Insecure: true, Logger: &lines})
	check(t, err)
	defer runtime.Close()
	log := openLog(t, runtime, withState(alone(t), &tally{}))
	expectCount(t, log.Propose, 1)
	settled(t, log.TakeSnapshot)
	check(t, runtime.Close())
	all := lines.String()
	if !strings.Contains(all, "INFO made a snapshot [part log end ") || strings.Contains(all, "DEBUG") {
		t.Fatal(all)
	}
}
