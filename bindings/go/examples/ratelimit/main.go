// Command ratelimit enforces one limit for each client over all copies of a service. Any copy may
// be asked; the copy that owns the client's shard counts.
//
//	export CLUSTER_SECRET=...                                       (the same on all machines)
//	ratelimit 100 1m h1:8001 h1:7001 h1:7001,h2:7001,h3:7001        (accordingly on h2 and h3)
//	curl -i h2:8001/some-client        (200, or 429 after 100 requests in this minute)
//
// Further copies take the same list of three. A shard that moves starts to count from zero. After a
// kill it moves within a few seconds, for which requests wait; after a SIGTERM, before the copy ends.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"libcluster.internal/cluster"
)

type shard struct {
	mutex  sync.Mutex
	counts map[string]int // Nil: the shard is not here.
}

type limiter struct {
	max     int
	period  time.Duration
	shards  [64]shard
	clients *cluster.WorkKind
}

func (s *shard) set(counts map[string]int) {
	s.mutex.Lock()
	s.counts = counts
	s.mutex.Unlock()
}

// hold runs for as long as this copy owns the shard.
func (l *limiter) hold(ctx context.Context, piece *cluster.Piece) error {
	shard := &l.shards[piece.Number]
	defer shard.set(nil)
	for {
		shard.set(map[string]int{})
		piece.Ready()
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(l.period):
		}
	}
}

// take runs at the owner of the client's shard. It counts a request, and says whether it is allowed.
func (l *limiter) take(_ context.Context, call *cluster.IncomingCall) ([]byte, error) {
	shard := &l.shards[call.Piece]
	shard.mutex.Lock()
	defer shard.mutex.Unlock()
	if shard.counts == nil {
		return nil, errors.New("the shard has just stopped")
	}
	shard.counts[call.Key]++
	return strconv.AppendBool(nil, shard.counts[call.Key] <= l.max), nil
}

func (l *limiter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isAllowed, err := l.clients.Call(r.Context(), r.URL.Path, "take", nil)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	} else if string(isAllowed) != "true" {
		w.WriteHeader(http.StatusTooManyRequests)
	}
}

func main() {
	max, err := strconv.Atoi(os.Args[1])
	check(err)
	period, err := time.ParseDuration(os.Args[2])
	check(err)
	address, own, peers := os.Args[3], os.Args[4], os.Args[5]
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	node, err := cluster.OpenNode(ctx, cluster.NodeOptions{Directory: "ratelimit." + own, Listen: own,
		Peers: peers, Secret: cluster.SecretFromEnvironment()})
	check(err)
	defer node.Close()
	work, err := node.OpenWork(cluster.WorkOptions{})
	check(err)
	limiter := &limiter{max: max, period: period}
	check(work.Serve("take", limiter.take))
	shards := cluster.WorkSpec{Count: len(limiter.shards)}
	limiter.clients, err = work.Provide("client", shards, limiter.hold)
	check(err)
	go func() { check(http.ListenAndServe(address, limiter)) }()

	<-ctx.Done()
	ending, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	check(work.Leave(ending)) // The others take over before this copy ends.
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
