// Command cronleader runs a job exactly once per tick, on whichever copy leads:
//
//	export CLUSTER_SECRET=...                                (the same on all machines)
//	cronleader PERIOD h1:7001 h1:7001,h2:7001,h3:7001        (accordingly on h2 and h3)
//
// Copies may be killed at any moment. A leader that was paused may also wake up while another one
// leads, and may then start a job again. The result of a tick is therefore stored by a transaction
// that requires the tick before it to be the last one. So each tick has exactly one result.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"libcluster.internal/cluster"
)

// job is the program's own work. In this example it returns the time.
func job(ctx context.Context, tick time.Time) string {
	return tick.UTC().Format(time.RFC3339Nano)
}

func lead(ctx context.Context, registry *cluster.Registry, me string, period time.Duration) error {
	for {
		last, err := registry.Get(ctx, "last")
		if err != nil {
			return err
		}
		number, err := strconv.ParseInt(string(last.Value), 10, 64)
		if err != nil { // There was no tick before.
			number = time.Now().UnixNano()/int64(period) - 1
		}
		number++
		tick := time.Unix(0, number*int64(period))
		select {
		case <-ctx.Done(): // Another copy may lead by now.
			return ctx.Err()
		case <-time.After(time.Until(tick)):
		}
		text := strconv.FormatInt(number, 10)
		_, err = registry.Transact(ctx, cluster.Transaction{
			When: []cluster.Compare{cluster.ModifiedIs("last", last.Modified)},
			Then: []cluster.Operation{cluster.Put("last", []byte(text)),
				cluster.Put("tick/"+text, []byte(job(ctx, tick)+" by copy "+me))}})
		if err != nil {
			return err
		}
	}
}

// tell prints on every copy what was done, in order, from the beginning.
func tell(ctx context.Context, registry *cluster.Registry) {
	ticks := registry.Follow(ctx, cluster.Prefix("tick/"))
	for change := range ticks.C {
		fmt.Printf("%s: %s\n", change.Now.Key, change.Now.Value)
	}
	log.Fatal(ticks.Err())
}

func main() {
	period, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	me := os.Args[2]
	node, err := cluster.OpenNode(context.Background(), cluster.NodeOptions{Directory: "cronleader." + me,
		Listen: me, Peers: os.Args[3], Secret: cluster.SecretFromEnvironment()})
	if err != nil {
		log.Fatal(err)
	}
	registry := node.Registry()
	go tell(context.Background(), registry)
	for {
		err := registry.WhileLeading(context.Background(), "cron", []byte(me),
			cluster.LockOptions{TTL: 2 * time.Second},
			func(ctx context.Context, term *cluster.Lock) error {
				return lead(ctx, registry, me, period)
			})
		log.Println("leads no more:", err)
	}
}
