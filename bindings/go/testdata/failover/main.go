// The Go half of tests/system/test_http_clients.py. It uses the current context, prints "ready", and
// submits jobs until its input ends. The test kills the leader meanwhile.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"libcluster.internal/cluster"
)

func must[T any](value T, err error) T {
	expect(err == nil, err)
	return value
}

func expect(holds bool, seen any) {
	if !holds {
		panic(seen)
	}
}

func runJob(ctx context.Context, client *cluster.Client) {
	spec := must(client.ParseJob(ctx, "name = 'go-cat'\nshell = 'cat data'\ncpus = 0.1", cluster.JobFileOptions{}))
	digest := must(client.StoreUpload(ctx, []byte("\x00\xff\n"), cluster.UploadOptions{Job: spec.Name}))
	spec.Stages[0].Settings.Uploads = []cluster.Upload{{Source: "data", Digest: digest}}
	job := must(client.JobAPI().Submit(ctx, spec))
	expect(strings.HasPrefix(job.ID, "shop~"), job)
	logs, output := must(client.TaskAPI().Logs(ctx, job.ID, cluster.LogsOptions{Follow: true})), ""
	for logs.Next() {
		output += string(logs.Value().Data)
	}
	expect(logs.Err() == nil && output == "\x00\xff\n", fmt.Sprint(output, logs.Err()))
	must(client.SecretAPI().Set(ctx, "go", []byte("a")))
	_, err := client.SecretAPI().Set(ctx, "go", []byte("b"), cluster.ChangeOptions{ExpectedRevision: cluster.Ptr[uint64](0)})
	expect(errors.Is(err, cluster.ErrConflict), err)
	err = client.SecretAPI().Remove(ctx, "go")
	expect(err == nil, err)
	_, err = client.WithToken("wrong").JobAPI().List(ctx)
	expect(errors.Is(err, cluster.ErrPermission), err)
	_, err = client.MonitoringAPI().NodeStatus(ctx)
	expect(errors.Is(err, cluster.ErrUnsupported), err)
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	client := must(cluster.ConnectHTTP(cluster.HTTPOptions{Timeout: time.Minute}))
	defer client.Close()
	runJob(ctx, client)

	spec := must(client.ParseJob(ctx, "name = 'go'\nshell = 'true'\ncpus = 1000", cluster.JobFileOptions{}))
	first := must(client.JobAPI().Submit(ctx, spec))
	states := must(client.JobAPI().Watch(ctx, first.ID))
	expect(states.Next(), states.Err())
	fmt.Println("ready")
	var hasEnded atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		hasEnded.Store(true)
	}()
	for fmt.Println(first.ID); !hasEnded.Load(); {
		fmt.Println(must(client.JobAPI().Submit(ctx, spec)).ID)
	}
	must(client.JobAPI().Stop(ctx, first.ID))
	for states.Next() {
	}
	expect(states.Err() == nil && states.Value().State == cluster.JobStateStopped, fmt.Sprint(states.Value(), states.Err()))
}
