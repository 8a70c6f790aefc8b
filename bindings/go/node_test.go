//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const secret = "of one's own, and secret"

// nodeAlone returns the options of a cluster with one node.
func nodeAlone(t testing.TB) NodeOptions {
	return NodeOptions{Directory: filepath.Join(t.TempDir(), "node"), Listen: freeAddress(t), Founders: 1}
}

func openNode(t testing.TB, runtime *Runtime, options NodeOptions) *Node {
	t.Helper()
	node, err := runtime.OpenNode(options)
	check(t, err)
	return node
}

func serving(t *testing.T, node *Node) NodeStatus {
	t.Helper()
	status, err := node.WaitUntilServing(patient(t))
	check(t, err)
	return status
}

func TestNodesFormAClusterByThemselvesAndGoOnWithoutOne(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	addresses := []string{freeAddress(t), freeAddress(t), freeAddress(t)}
	var nodes [3]*Node
	for i, address := range addresses {
		nodes[i] = openNode(t, runtime, NodeOptions{Directory: filepath.Join(t.TempDir(), "node"),
			Listen: address, Founders: 3, Discovery: strings.Join(addresses, ","), Secret: secret})
	}
	cluster := uint64(0)
	for i, node := range nodes {
		status := serving(t, node)
		if status.Voters != 3 || len(status.Others) != 2 || status.Address != addresses[i] {
			t.Fatalf("status %+v", status)
		}
		if cluster != 0 && cluster != status.Cluster {
			t.Fatal("they have formed two clusters")
		}
		cluster = status.Cluster
	}
	settled(t, func(ctx context.Context) (uint64, error) {
		return nodes[0].Registry().Put(ctx, "key", []byte("x"))
	})
	check(t, nodes[0].Close())
	found := settled(t, func(ctx context.Context) (KeyValue, error) {
		return nodes[1].Registry().Get(ctx, "key")
	})
	if string(found.Value) != "x" {
		t.Fatalf("found %+v", found)
	}
	if _, err := nodes[0].Registry().Get(patient(t), "key"); !errors.Is(err, ErrClosed) {
		t.Fatalf("of a closed node: %v", err)
	}
}

func TestANodeThatIsClosedComesBackByItsDirectory(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	runtime := newRuntime(t)
	options := nodeAlone(t)
	node := openNode(t, runtime, options)
	before := serving(t, node)
	if before.State != NodeServing || !before.IsLeader || before.String() != "serving" {
		t.Fatalf("status %v %+v", before, before)
	}
	if masters := node.Masters(); len(masters) != 1 || masters[0] != options.Listen {
		t.Fatalf("masters %q", masters)
	}
	if !strings.Contains(node.Metrics(), "cluster_log_appends_total") {
		t.Fatal("no metrics")
	}
	_, err := node.Registry().Put(ctx, "key", []byte("x"))
	check(t, err)
	check(t, node.Close())
	check(t, node.Close())

	node = openNode(t, runtime, NodeOptions{Directory: options.Directory})
	after := serving(t, node)
	if after.Cluster != before.Cluster || after.Self != before.Self {
		t.Fatalf("it is another one: %+v", after)
	}
	found, err := node.Registry().Get(ctx, "key")
	check(t, err)
	if string(found.Value) != "x" {
		t.Fatalf("found %+v", found)
	}
	if node.Err() != nil {
		t.Fatalf("it has failed: %v", node.Err())
	}
}

func TestANodeSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	options := nodeAlone(t)
	options.Founders = 0
	if _, err := runtime.OpenNode(options); !errors.Is(err, ErrInvalidArgument) {
		t.Fatalf("no way to form: %v", err)
	}
	missing := freeAddress(t)
	options.Founders, options.Discovery, options.Secret = 2, missing, secret
	node := openNode(t, runtime, options)
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	status, err := node.WaitUntilServing(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrTimedOut) {
		t.Fatalf("alone of two: %v", err)
	}
	if !strings.Contains(err.Error(), missing) || status.State != NodeForming {
		t.Fatalf("it says %q, %+v", err, status)
	}
	waiting := make(chan error, 1)
	go func() {
		_, err := node.WaitUntilServing(context.Background())
		waiting <- err
	}()
	check(t, node.Close())
	if err := <-waiting; !errors.Is(err, ErrClosed) {
		t.Fatalf("it waits for a closed one: %v", err)
	}
}

func TestAMemberThatLeavesIsNone(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	first := nodeAlone(t)
	staying := openNode(t, runtime, first)
	serving(t, staying)
	address := freeAddress(t)
	token := settled(t, func(ctx context.Context) (string, error) {
		return staying.Registry().AddMember(ctx, address, Learner)
	})
	leaving := openNode(t, runtime, NodeOptions{Directory: filepath.Join(t.TempDir(), "node"),
		Listen: address, Join: token})
	serving(t, leaving)
	check(t, leaving.Leave(patient(t)))
	members := settled(t, staying.Registry().Members)
	if len(members) != 1 {
		t.Fatalf("members %+v", members)
	}
}

func TestANodeThatWasRemovedSaysThatItHasFailed(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	staying := openNode(t, runtime, nodeAlone(t))
	serving(t, staying)
	address := freeAddress(t)
	token := settled(t, func(ctx context.Context) (string, error) {
		return staying.Registry().AddMember(ctx, address, Learner)
	})
	removed := openNode(t, runtime, NodeOptions{Directory: filepath.Join(t.TempDir(), "node"),
		Listen: address, Join: token})
	self := serving(t, removed).Self
	if removed.Err() != nil {
		t.Fatalf("it has failed already: %v", removed.Err())
	}
	settled(t, func(ctx context.Context) ([]Member, error) {
		return staying.Registry().RemoveMember(ctx, self)
	})
	<-removed.Failed()
	if removed.Err() == nil {
		t.Fatal("it does not say why")
	}
}
