//go:build cgo && !cluster_pure

package cluster_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"

	"libcluster.internal/cluster"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

// One copy founds a cluster alone, serves two handlers, and calls them at the owner of a key.
func ExampleWork_Serve() {
	ctx, directory := context.Background(), must(os.MkdirTemp("", "greeter"))
	defer os.RemoveAll(directory)
	free := must(net.Listen("tcp", "127.0.0.1:0"))
	address := free.Addr().String()
	free.Close()
	node := must(cluster.OpenNode(ctx, cluster.NodeOptions{Directory: directory, Listen: address,
		Peers: address, Secret: must(cluster.MakeSecret())}))
	defer node.Close()

	work := must(node.OpenWork(cluster.WorkOptions{}))
	work.Serve("greet", func(ctx context.Context, call *cluster.IncomingCall) ([]byte, error) {
		return fmt.Appendf(nil, "hello, %s", call.Body), nil
	})
	work.Serve("count", func(ctx context.Context, call *cluster.IncomingCall) ([]byte, error) {
		size, err := io.Copy(io.Discard, call)
		return fmt.Append(nil, size), err
	})
	shards := must(work.Provide("shard", cluster.WorkSpec{Count: 64},
		func(ctx context.Context, piece *cluster.Piece) error {
			piece.Ready()
			<-ctx.Done()
			return nil
		}))

	fmt.Printf("%s\n", must(shards.Call(ctx, "user/7", "greet", []byte("Ada"))))

	upload := must(shards.OpenCall(ctx, "film/7", "count", nil))
	defer upload.Close()
	must(io.Copy(upload, strings.NewReader("a long film")))
	fmt.Printf("%s bytes\n", must(upload.Response()))
	// Output:
	// hello, Ada
	// 11 bytes
}
