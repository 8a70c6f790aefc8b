//go:build cgo && !cluster_pure

package cluster

import (
	"os"
	"testing"
	"time"
)

// TestExecutorProgram is the executor of the next test, which launches this program once more.
func TestExecutorProgram(t *testing.T) {
	if os.Getenv("CLUSTER_TEST_EXECUTOR") == "" {
		t.Skip("the next test launches it")
	}
	executor, err := newRuntime(t).OpenExecutor(ExecutorHandlers{
		Launch: func(e *Executor, task Task) {
			check(t, e.Update(TaskReport{Task: task.ID, State: TaskRunning, Data: task.Data}))
		},
		Kill: func(e *Executor, task string, grace time.Duration) {
			check(t, e.Update(TaskReport{Task: task, State: TaskKilled, Message: grace.String()}))
		},
		Message: func(e *Executor, message []byte) { check(t, e.Send(append(message, '!'))) },
	})
	check(t, err)
	check(t, executor.Wait(patient(t)))
}

func TestAnExecutorRunsTasksAndExchangesMessages(t *testing.T) {
	t.Parallel()
	if _, err := newRuntime(t).OpenExecutor(ExecutorHandlers{}); err == nil {
		t.Fatal("this program is no executor")
	}
	ctx := patient(t)
	runtime := newRuntime(t)
	node := openAgent(t, runtime)
	scheduler := openScheduler(t, runtime, SchedulerOptions{Masters: node.Masters(), Name: "test"})
	check(t, scheduler.Accept([]Task{
		{ID: "e", Arguments: []string{os.Args[0], "-test.run=^TestExecutorProgram$"}, Resources: "cpus:1;mem:256",
			Environment: map[string]string{"CLUSTER_TEST_EXECUTOR": "1"},
			Settings:    map[string]any{"is_executor": true}},
		{ID: "t", Resources: "cpus:1;mem:32", Data: []byte("\x00\xff"), KillGrace: 7 * time.Second,
			Settings: map[string]any{"executor": "e"}},
	}, <-scheduler.Offers...))
	for ended := false; !ended; {
		select {
		case update := <-scheduler.Updates:
			switch {
			case update.Task == "t" && update.State == TaskRunning:
				if string(update.Data) != "\x00\xff" {
					t.Fatalf("the executor got %q", update.Data)
				}
				check(t, scheduler.Send("e", []byte("hello")))
			case update.HasEnded:
				if update.Task != "t" || update.State != TaskKilled || update.Message != "7s" {
					t.Fatalf("%+v", update)
				}
				ended = true
			}
		case message := <-scheduler.Messages:
			if message.Executor != "e" || string(message.Data) != "hello!" {
				t.Fatalf("%+v", message)
			}
			check(t, scheduler.Kill("t"))
		case <-ctx.Done():
			t.Fatal(ctx.Err())
		}
	}
	check(t, scheduler.Stop(ctx, true))
}
