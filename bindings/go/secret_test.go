//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

func newSecret(t testing.TB) string {
	t.Helper()
	made, err := MakeSecret()
	check(t, err)
	return made
}

// copyOptions returns the options of `count` copies, of which the first `listed` are the peers.
func copyOptions(t testing.TB, listed, count int) []NodeOptions {
	var peers []string
	for range listed {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		defer listener.Close() // All ports are open at the same time, so that they differ.
		peers = append(peers, listener.Addr().String())
	}
	all, shared := make([]NodeOptions, count), newSecret(t)
	for i := range all {
		all[i] = NodeOptions{Directory: t.TempDir(), Listen: "127.0.0.1:0", Secret: shared,
			Peers: strings.Join(peers, ","), Voters: listed, OpensNoSocket: true}
		if i < listed {
			all[i].Listen = peers[i]
		}
	}
	return all
}

// openCopies opens the nodes at the same time, because founders wait for each other.
func openCopies(t testing.TB, options ...NodeOptions) []*Node {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	nodes, errs := make([]*Node, len(options)), make([]error, len(options))
	var opening sync.WaitGroup
	for i := range options {
		opening.Go(func() {
			if nodes[i], errs[i] = OpenNode(ctx, options[i]); errs[i] == nil {
				t.Cleanup(func() { nodes[i].Close() })
			}
		})
	}
	opening.Wait()
	for _, err := range errs {
		check(t, err)
	}
	return nodes
}

func TestThreeCopiesWithASecretVoteAndTheFourthOnlyWorks(t *testing.T) {
	t.Parallel()
	options := copyOptions(t, 3, 5)
	nodes := openCopies(t, options[:4]...)
	settled(t, func(ctx context.Context) (uint64, error) { return nodes[3].Registry().Put(ctx, "key", []byte("x")) })
	for i, node := range nodes {
		found := settled(t, func(ctx context.Context) (KeyValue, error) { return node.Registry().Get(ctx, "key") })
		if string(found.Value) != "x" || node.Registry().IsMember() != (i < 3) {
			t.Fatalf("copy %d has found %+v, and is a member: %v", i, found, node.Registry().IsMember())
		}
	}

	options[4].Secret = newSecret(t)
	_, err := OpenNode(patient(t), options[4])
	expectErrors(t, err, ErrPermission)
}

func TestACopyThatOnlyWorksHasItsSpaceAndNoLog(t *testing.T) {
	t.Parallel()
	ctx, options := patient(t), copyOptions(t, 1, 2)
	options[0].Enrollment = &Enrollment{Space: "shop"}
	nodes := openCopies(t, options...)
	check(t, nodes[0].Registry().SetNamespace(ctx, "shop", 0, 0))
	worker, keys := nodes[1], nodes[1].Registry()
	serving(t, worker)

	_, err := keys.Space("shop").Put(ctx, "key", nil)
	check(t, err)
	_, err = keys.Put(ctx, "key", nil)
	expectErrors(t, err, ErrPermission)
	_, err = worker.OpenWork(WorkOptions{Space: "other"})
	expectErrors(t, err, ErrPermission)
	_, err = worker.Client().JobAPI().Submit(ctx, shellJob("true"))
	expectErrors(t, err, ErrPermission)

	unsupported := func(_ any, err error) {
		t.Helper()
		expectErrors(t, err, ErrUnsupported)
	}
	unsupported(keys.Status())
	unsupported(keys.Members(ctx))
	unsupported(keys.MemberDetails(ctx))
	unsupported(nil, keys.SetPriority(1))
	unsupported(keys.AddMember(ctx, options[0].Listen, Learner))
	unsupported(keys.ReplaceMember(ctx, 1, 2))
	unsupported(keys.SetRole(ctx, 1, Learner))
	unsupported(keys.SetAddress(ctx, 1, options[0].Listen))
	unsupported(keys.RemoveMember(ctx, 1))
	unsupported(keys.TransferLeadership(ctx, 1))
	unsupported(keys.WatchLeadership(ctx))
	unsupported(keys.WatchHealth(ctx))
	if metrics := keys.Metrics(); metrics != "" {
		t.Fatalf("a log that is not there has the metrics %q", metrics)
	}
	worker.Metrics()
	worker.Masters()
	_, err = worker.OpenWork(WorkOptions{})
	check(t, err)
	check(t, worker.Leave(ctx))
}

func TestTheWaitForThePeersEndsWithTheContextOrTheRuntime(t *testing.T) {
	t.Parallel()
	options := copyOptions(t, 2, 2)
	// Returns the result of an open, during which `interrupt` is called.
	interrupted := func(ctx context.Context, runtime *Runtime, interrupt func()) error {
		go func() {
			for ctx.Err() == nil {
				if connection, err := net.Dial("tcp", options[0].Listen); err == nil { // The node waits.
					connection.Close()
					break
				}
			}
			interrupt()
		}()
		_, err := runtime.OpenNodeContext(ctx, options[0])
		return err
	}
	managed := func() *Runtime {
		runtime, err := NewRuntime(RuntimeOptions{Managed: true})
		check(t, err)
		t.Cleanup(func() { runtime.Close() })
		return runtime
	}

	short, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := OpenNode(short, options[0])
	expectErrors(t, err, ErrTimedOut, context.DeadlineExceeded)

	ctx, cancel := context.WithCancel(patient(t))
	expectErrors(t, interrupted(ctx, managed(), cancel), ErrCancelled, context.Canceled)

	runtime := managed()
	expectErrors(t, interrupted(patient(t), runtime, func() { runtime.Close() }), ErrClosed)
	runtime.Close()

	serving(t, openCopies(t, options...)[0])
}

func TestAMissingOrWeakSecretIsRefused(t *testing.T) {
	options := copyOptions(t, 1, 1)[0]
	for _, weak := range []string{"", "hunter2", strings.Repeat("password", 5)} {
		t.Setenv("CLUSTER_SECRET", weak)
		if options.Secret = SecretFromEnvironment(); options.Secret != weak {
			t.Fatalf("the environment has %q", options.Secret)
		}
		_, err := OpenNode(patient(t), options)
		expectErrors(t, err, ErrInvalidArgument)
		expectReason(t, err, "openssl rand")
		_, err = NewRuntime(RuntimeOptions{Secret: weak})
		expectErrors(t, err, ErrInvalidArgument)
	}
}

func TestARegistryOnARuntimeWithASecretAdmitsOnlyItsHolders(t *testing.T) {
	t.Parallel()
	options, shared := alone(t), newSecret(t)
	options.ServeClients = true
	with := func(secret string) *Runtime {
		runtime, err := NewRuntime(RuntimeOptions{Secret: secret})
		check(t, err)
		t.Cleanup(func() { runtime.Close() })
		return runtime
	}
	put := func(ctx context.Context, secret string) error {
		client, err := with(secret).ConnectRegistry(options.Members[1])
		check(t, err)
		_, err = client.Put(ctx, "key", nil)
		return err
	}
	_, err := with(shared).OpenRegistry(options)
	check(t, err)

	check(t, put(patient(t), shared))
	short, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if put(short, newSecret(t)) == nil {
		t.Fatal("another secret was admitted")
	}
}
