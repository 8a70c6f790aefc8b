//go:build cgo && !cluster_pure

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// openAgent opens a cluster of one node that runs tasks. `change` may modify its options.
func openAgent(t *testing.T, runtime *Runtime, change ...func(*NodeOptions)) *Node {
	t.Helper()
	supervisor := os.Getenv("CLUSTER_SUPERVISOR")
	if supervisor == "" {
		t.Skip("CLUSTER_SUPERVISOR does not say where cluster-supervisor is")
	}
	options := nodeAlone(t)
	options.Agent = &AgentOptions{Supervisor: supervisor, Resources: "cpus:4;mem:1024", NoCgroups: true}
	for _, one := range change {
		one(&options)
	}
	return openNode(t, runtime, options)
}

func openScheduler(t *testing.T, runtime *Runtime, options SchedulerOptions) *Scheduler {
	t.Helper()
	scheduler, err := runtime.OpenScheduler(options)
	check(t, err)
	return scheduler
}

func TestASchedulerRunsTasksAndHearsOfTheirEnds(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	runtime := newRuntime(t)
	node := openAgent(t, runtime)
	scheduler := openScheduler(t, runtime, SchedulerOptions{Masters: node.Masters(), Name: "test"})
	tasks := []Task{
		{ID: "good", Arguments: []string{"/bin/sh", "-c", `test "$WORD$EMPTY" = "a b"`},
			Environment: map[string]string{"WORD": "a b", "EMPTY": ""}, Resources: "cpus:1;mem:32"},
		{ID: "bad", Shell: "exit 3", Resources: "cpus:1;mem:32"},
		{ID: "endless", Shell: "sleep 1000", Resources: "cpus:1;mem:32"},
	}
	ended := map[string]TaskUpdate{}
	for len(ended) < len(tasks) {
		select {
		case offers := <-scheduler.Offers:
			free := offers[0]
			for i := 0; i < 4; i++ {
				check(t, free.Take("cpus:1;mem:32"))
			}
			if err := free.Take("cpus:0.1"); !errors.Is(err, ErrInsufficient) || free.Resources != "mem:896" {
				t.Fatalf("of %+v is left %+v, %v", offers, free, err)
			}
			check(t, scheduler.Accept(tasks, offers...))
			check(t, scheduler.WantOffers(false))
		case update := <-scheduler.Updates:
			if update.HasEnded {
				ended[update.Task] = update
			} else if update.State == TaskRunning && update.Task == "endless" {
				check(t, scheduler.Kill(update.Task))
			}
		case problem := <-scheduler.Problems:
			t.Fatal(problem)
		case <-ctx.Done():
			t.Fatalf("ended are %+v", ended)
		}
	}
	if ended["good"].State != TaskFinished || ended["bad"].State != TaskFailed ||
		ended["bad"].ExitCode != 3 || ended["endless"].State != TaskKilled {
		t.Fatalf("ended are %+v", ended)
	}
	if why, err := scheduler.Explain(ctx); err != nil || why != "is suppressed" {
		t.Fatalf("no offers since it %q, %v", why, err)
	}
	check(t, scheduler.Stop(ctx, true))
	for range scheduler.Updates {
	}
	if !errors.Is(scheduler.Err(), ErrClosed) {
		t.Fatalf("it ended by %v", scheduler.Err())
	}
}

func TestAnAgentThatIsStoppedEndsItsTasks(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	node := openAgent(t, runtime)
	scheduler := openScheduler(t, runtime, SchedulerOptions{Masters: node.Masters(), Name: "test"})
	check(t, scheduler.Accept([]Task{{ID: "long", Shell: "sleep 1000", Resources: "cpus:1;mem:32"}},
		<-scheduler.Offers...))
	stopped := make(chan error, 1)
	for update := range scheduler.Updates {
		if update.State == TaskRunning {
			go func() { stopped <- node.StopAgent(patient(t), true) }()
		}
		if update.HasEnded {
			if update.State != TaskKilled {
				t.Errorf("it ended by %+v", update)
			}
			break
		}
	}
	check(t, <-stopped)
	if status := serving(t, node); status.Agent == "" {
		t.Fatalf("status %+v", status)
	}
}

func TestANodeRunsTasksForItsProgramAlone(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	runtime := newRuntime(t)
	node := openAgent(t, runtime)
	update, err := node.Run(ctx, Task{ID: "good", Arguments: []string{"/bin/true"}, Resources: "cpus:1;mem:32"})
	check(t, err)
	if !update.HasEnded || update.State != TaskFinished {
		t.Fatalf("it ended by %+v", update)
	}
	update, err = node.Run(ctx, Task{ID: "bad", Shell: "exit 3", Resources: "cpus:1;mem:32"})
	if !errors.Is(err, ErrFailed) || update.ExitCode != 3 {
		t.Fatalf("it ended by %+v, %v", update, err)
	}
	if _, err = node.Run(ctx, Task{ID: "nothing", Resources: "cpus:1;mem:32"}); !errors.Is(err, ErrInvalidArgument) {
		t.Fatalf("without a command: %v", err)
	}

	// A piece that runs a program. The program must be killed when its node is closed, and before
	// another copy gets the piece.
	file := filepath.Join(t.TempDir(), "runs")
	ended := make(chan error, 1)
	programs, err := openWork(t, node.Registry(), "here").Provide("program", WorkSpec{Count: 1},
		func(ctx context.Context, piece *Piece) error {
			piece.Ready()
			update, err := node.Run(ctx, Task{ID: fmt.Sprint("program-", piece.Token),
				Shell:     "trap 'rm " + file + "; exit' TERM; touch " + file + "; while :; do sleep 0.01; done",
				Resources: "cpus:1;mem:32"})
			if update.State != TaskKilled {
				t.Errorf("it ended by %+v", update)
			}
			ended <- err
			return err
		})
	check(t, err)
	until(t, programs, areSharedAmong(1))
	for _, err = os.Stat(file); err != nil && ctx.Err() == nil; _, err = os.Stat(file) {
	}
	check(t, node.Close())
	if err = <-ended; !errors.Is(err, context.Canceled) {
		t.Fatalf("it ended by %v", err)
	}
	if _, err = os.Stat(file); err == nil {
		t.Fatal("it runs on")
	}
}

func TestASchedulerIsResumedByItsId(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	runtime := newRuntime(t)
	node := openAgent(t, runtime)
	options := SchedulerOptions{Masters: node.Masters(), Name: "test", FailoverTimeout: patience}
	first := openScheduler(t, runtime, options)
	framework, err := first.Framework(ctx)
	check(t, err)
	task := Task{ID: "long", Shell: "sleep 1000", Resources: "cpus:1;mem:32"}
	check(t, first.Accept([]Task{task}, <-first.Offers...))
	for update := range first.Updates {
		if update.State == TaskRunning {
			break
		}
	}
	check(t, first.Close())

	options.Framework = framework
	second := openScheduler(t, runtime, options)
	if same, err := second.Framework(ctx); err != nil || same != framework {
		t.Fatalf("it is %q, %v", same, err)
	}
	check(t, second.Reconcile())
	if update := <-second.Updates; update.Task != "long" || update.State != TaskRunning {
		t.Fatalf("told of %+v", update)
	}
	third := openScheduler(t, runtime, options) // Takes over from the second scheduler.
	<-second.Updates
	if second.Err() == nil {
		t.Fatal("two schedule for one framework")
	}
	check(t, third.Stop(ctx, true))
	// Otherwise a task that has not been killed yet would outlive this test.
	check(t, node.StopAgent(ctx, true))
	if _, err = runtime.OpenScheduler(SchedulerOptions{Name: "test"}); !errors.Is(err, ErrInvalidArgument) {
		t.Fatalf("no masters: %v", err)
	}
}

func TestNoGoroutineOfASchedulerIsLeftBehind(t *testing.T) {
	runtime := newRuntime(t)
	before := goroutines(1 << 20)
	scheduler := openScheduler(t, runtime, SchedulerOptions{Masters: []string{freeAddress(t)}, Name: "test"})
	check(t, scheduler.Close())
	if now := goroutines(before); now > before {
		t.Fatalf("%d goroutines are left", now-before)
	}
}

func TestAnAgentThatIsNoMemberRunsTasksForTheMastersItIsGiven(t *testing.T) {
	t.Parallel()
	runtime := newRuntime(t)
	master := openNode(t, runtime, nodeAlone(t))
	serving(t, master)
	agent := openAgent(t, runtime, func(options *NodeOptions) {
		options.IsNoMember, options.Founders, options.Listen = true, 0, ""
		options.Agent.Masters = master.Masters()
	})
	if status := serving(t, agent); status.Agent == "" || status.AgentProblem != "" {
		t.Fatalf("status %+v", status)
	}
	if agent.Registry() != nil {
		t.Fatal("it has a registry")
	}
	scheduler := openScheduler(t, runtime, SchedulerOptions{Masters: master.Masters(), Name: "test"})
	check(t, scheduler.Accept([]Task{{ID: "four", Shell: "exit 4", Resources: "cpus:1;mem:32"}},
		<-scheduler.Offers...))
	for update := range scheduler.Updates {
		if update.HasEnded {
			if update.ExitCode != 4 {
				t.Errorf("it ended by %+v", update)
			}
			return
		}
	}
}

func TestSettingsOfTasksAreChecked(t *testing.T) {
	t.Parallel()
	ctx := patient(t)
	node := openAgent(t, newRuntime(t))
	task := Task{ID: "wrong", Shell: "true", Resources: "cpus:1;mem:32"}
	for _, one := range []struct {
		settings map[string]any
		problem  string
	}{
		{map[string]any{"imgae": "alpine"}, "imgae: there is no such setting; did you mean image?"},
		{map[string]any{"checks": []map[string]any{{"kind": "tcp", "interval": 0 * time.Second}}},
			"checks[0].interval must be at least 100ms"},
		{map[string]any{"user": make(chan int)}, "unsupported type"},
	} {
		task.Settings = one.settings
		_, err := node.Run(ctx, task)
		if !errors.Is(err, ErrInvalidArgument) || !strings.Contains(err.Error(), one.problem) {
			t.Errorf("%v: %v", one.settings, err)
		}
	}
}
