// Package cluster turns copies of a program into a cluster. They share keys, hold locks, elect
// leaders, share out work, call each other and run tasks. No other service is needed.
//
//	node, err := cluster.OpenNode(ctx, cluster.NodeOptions{Directory: "data",
//		Secret: cluster.SecretFromEnvironment(), Peers: "10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400"})
//	...
//	defer node.Close()
//	_, err = node.Registry().Put(ctx, "config/limit", []byte("8"))
//	err = node.Registry().WhileLeading(ctx, "nightly", nil, cluster.LockOptions{},
//		func(ctx context.Context, term *cluster.Lock) error {
//			return nightly(ctx, term.Token) // Only one copy in the cluster runs this.
//		})
//
// Node.OpenWork shares out pieces of work. Work.Serve answers the calls that other copies make with
// Work.Call and WorkKind.Call, or with OpenCall for streams.
//
// Contexts: a call returns when its context ends. The library also gets the context's deadline, so
// that its error can say what is known about the outcome. Without a deadline, the log's
// RequestTimeout applies, or 30 seconds for a Call to a copy. A write may take effect even after
// its context has ended: MayHaveBeenApplied tells for an error whether that is possible.
//
// Errors: compare codes with errors.Is(err, cluster.ErrTimedOut). errors.As(err, &failure) with a
// *cluster.Error gives the message, which also says how to correct the call. If a context has
// ended, errors.Is(err, context.Canceled) holds too.
//
// Goroutines: each Runtime has one goroutine, which takes up to 256 events per call into the
// library and occupies no thread while it is parked. Calls need no goroutine. Each watch, follower,
// scheduler and piece of work has one, which ends when the object is closed. Each incoming call has
// one until its handler returns.
//
// Client with ConnectHTTP is pure Go. CGO_ENABLED=0 or the build tag cluster_pure leaves out
// everything else, which uses cgo with libcluster.so.1, found by pkg-config.
package cluster
