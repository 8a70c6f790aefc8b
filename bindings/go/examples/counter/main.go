// Command counter is a counter that survives crashes. Run it as "counter h1:7001
// h1:7001,h2:7001,h3:7001", and accordingly on h2 and h3, with the same CLUSTER_SECRET.
package main

import (
	"context"
	"libcluster.internal/cluster"
	"log"
	"os"
	"strconv"
	"time"
)

func main() {
	ctx := context.Background()
	node, err := cluster.OpenNode(ctx, cluster.NodeOptions{Directory: "counter." + os.Args[1],
		Listen: os.Args[1], Peers: os.Args[2], Secret: cluster.SecretFromEnvironment()})
	if err != nil {
		log.Fatal(err)
	}
	for ; ; time.Sleep(200 * time.Millisecond) {
		now, _ := node.Registry().Get(ctx, "count")
		count, _ := strconv.Atoi(string(now.Value))
		added, err := node.Registry().Transact(ctx, cluster.Transaction{
			When: []cluster.Compare{cluster.ModifiedIs("count", now.Modified)},
			Then: []cluster.Operation{cluster.Put("count", []byte(strconv.Itoa(count+1)))}})
		log.Println("count", count+1, added.Succeeded, err)
	}
}
