// Command main runs a cluster of one node that stores a key. Its arguments are the directory and
// the address.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"libcluster.internal/cluster"
)

func main() {
	secret, err := cluster.MakeSecret()
	if err != nil {
		log.Fatal(err)
	}
	node, err := cluster.OpenNode(context.Background(), cluster.NodeOptions{Directory: os.Args[1],
		Listen: os.Args[2], Peers: os.Args[2], Secret: secret})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	if _, err := node.Registry().Put(context.Background(), "greeting", []byte("hello from Go")); err != nil {
		log.Fatal(err)
	}
	found, err := node.Registry().Get(context.Background(), "greeting")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(found.Value))
}
