// Three copies of command deploy form a cluster, deploy two versions of a service, scale it, and run
// a scheduled batch. Idempotency keys apply each step once, so any copy may be killed. Enter ends it.
// Run it as "deploy 127.0.0.1:7001 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003", with CLUSTER_SECRET set.
package main

import (
	"context"
	"fmt"
	"libcluster.internal/cluster"
	"log"
	"os"
)

const webFile = `name = "web"
kind = "service"
instances = 2
shell = "echo serving version $VERSION; exec sleep 600"
deployment = { healthy_for = "1s" }`

func main() {
	ctx := context.Background()
	node := must(cluster.OpenNode(ctx, cluster.NodeOptions{Directory: "deploy." + os.Args[1], Listen: os.Args[1],
		Peers: os.Args[2], Secret: cluster.SecretFromEnvironment(), Agent: &cluster.AgentOptions{}}))
	defer node.Close()
	client := node.Client()
	defer node.StopAgent(ctx, true) // Without this, the tasks would continue.

	web := must(cluster.ParseJobSpec(webFile))
	for _, version := range []string{"1", "2"} {
		web.Stages[0].Command.Environment["VERSION"] = version
		deployment := must(client.ServiceAPI().Deploy(ctx, web, once("web-"+version)))
		role := "follower"
		if must(node.Status(ctx)).IsLeader {
			role = "leader"
		}
		fmt.Printf("%s: deploying version %d\n", role, deployment.Version)
		must(client.ServiceAPI().Wait(ctx, deployment))
	}
	scaled := must(client.ServiceAPI().Scale(ctx, "web", 5, once("scale")))
	fmt.Println(must(client.ServiceAPI().Wait(ctx, scaled)).Service.Ready, "instances ready")

	report := cluster.JobSpec{Name: "report", Schedule: cluster.ScheduleSettings{Times: "0 2 * * *"},
		Stages: []cluster.StageSpec{{Command: cluster.Command{Shell: "echo report of $CLUSTER_JOB"}}}}
	must(client.ScheduleAPI().Set(ctx, report, once("schedule")))
	run := must(client.ScheduleAPI().Run(ctx, "report", once("first run")))
	logs := must(client.TaskAPI().Logs(ctx, run.ID, cluster.LogsOptions{Follow: true}))
	for logs.Next() {
		os.Stdout.Write(logs.Value().Data)
	}
	fmt.Println(must("done", logs.Err()))
	fmt.Scanln()
}

func once(key string) cluster.ChangeOptions { return cluster.ChangeOptions{IdempotencyKey: key} }

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}
