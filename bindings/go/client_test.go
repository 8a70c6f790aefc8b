//go:build cgo && !cluster_pure

package cluster

import (
	"bytes"
	"context"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
)

func shellJob(shell string) JobSpec {
	return JobSpec{Name: "job", Stages: []StageSpec{{Command: Command{Shell: shell}}}}
}

func expectErrors(t *testing.T, err error, wanted ...error) {
	t.Helper()
	for _, one := range wanted {
		if !errors.Is(err, one) {
			t.Fatalf("%v is not %v", err, one)
		}
	}
}

func TestClientSpecsTellZeroFromTheDefault(t *testing.T) {
	spec := shellJob("true")
	spec.Stages[0].KillGrace = Ptr(time.Duration(0))
	spec.Stages[0].Resources = Resources{"cpus": 0.5, "mem": 64}
	spec.Stages[0].Settings = TaskSettings{TimeMax: 1500 * time.Millisecond,
		Limits: map[string]ProcessLimit{"core": {Hard: math.MaxInt64 - 1}}}
	spec, err := NormalizeJobSpec(spec)
	check(t, err)
	if stage := spec.Stages[0]; *stage.KillGrace != 0 || *stage.Instances != 1 || stage.Resources.Amount("mem") != 64 ||
		stage.Settings.TimeMax != 1500*time.Millisecond || stage.Settings.Limits["core"].Hard != math.MaxInt64-1 {
		t.Fatalf("%+v", stage)
	}
	text, err := FormatJobSpec(spec)
	check(t, err)
	if parsed, err := ParseJobSpec(text); err != nil || !reflect.DeepEqual(parsed.Stages, spec.Stages) {
		t.Fatalf("%v: %s gives %+v", err, text, parsed)
	}
	_, err = ParseJobSpec("shel = 1", JobFileOptions{FileName: "a.toml"})
	if !errors.Is(err, ErrInvalidArgument) || !strings.Contains(err.Error(), "a.toml:1:") {
		t.Fatal(err)
	}
}

func TestClientSecretsAndTemplatesAreComparable(t *testing.T) {
	var _ map[ConfigTemplate]bool
	var _ map[RestartPolicy]bool
	secret := SecretUse{Name: "password", Variable: "PASSWORD"}
	spec := shellJob("true")
	spec.Stages[0].Settings.Secrets = []SecretUse{secret}
	spec, err := NormalizeJobSpec(spec)
	check(t, err)
	if read := spec.Stages[0].Settings.Secrets[0]; read != secret {
		t.Fatalf("%+v", read)
	}
}

func TestClientRunsAJobAndReadsItsBinaryOutput(t *testing.T) {
	t.Parallel()
	ctx, node := patient(t), openAgent(t, newRuntime(t))
	client := node.Client()
	job, err := client.JobAPI().Submit(ctx, shellJob(`printf '\0\377'; exit 3`))
	check(t, err)
	logs, err := client.TaskAPI().Logs(ctx, job.ID, LogsOptions{Follow: true, StandardError: Ptr(false)})
	check(t, err)
	var output []byte
	for logs.Next() {
		output = append(output, logs.Value().Data...)
	}
	check(t, logs.Err())
	ended, err := client.JobAPI().Wait(ctx, job)
	check(t, err)
	if !bytes.Equal(output, []byte{0, 255}) || ended.State != JobStateFailed || *ended.ExitCode != 3 ||
		time.Since(ended.EndedAt).Abs() > time.Hour || !ended.RetriedAt.IsZero() {
		t.Fatalf("%q from %+v", output, ended)
	}
	tasks, err := client.TaskAPI().List(ctx)
	check(t, err)
	if task, err := client.TaskAPI().Wait(ctx, tasks[0]); err != nil || task.State != TaskFailed {
		t.Fatalf("%v: %+v", err, task)
	}
	_, err = client.JobAPI().Retry(ctx, job.ID, StageOptions{Stage: "main"}, ChangeOptions{ExpectedRevision: Ptr[uint64](0)})
	expectErrors(t, err, ErrConflict)
	check(t, node.Close())
	_, err = client.JobAPI().List(ctx)
	expectErrors(t, err, ErrClosed)
}

func TestClientCallsAndStreamsEndWithTheirContextOrClient(t *testing.T) {
	t.Parallel()
	ctx, runtime := patient(t), newRuntime(t)
	node := openNode(t, runtime, nodeAlone(t))
	job, err := node.Client().JobAPI().Submit(ctx, shellJob("true")) // It waits, because there is no agent.
	check(t, err)
	client, err := runtime.Connect(ClientOptions{Masters: node.Masters()})
	check(t, err)
	_, err = client.WithToken("").JobAPI().List(ctx)
	expectErrors(t, err, ErrPermission)
	_, err = client.ServiceAPI().Get(ctx, "absent")
	if reason := err.(*Error).Reason; reason == nil || reason.Name != "no_such_object" || reason.Values["name"] != "absent" {
		t.Fatalf("%v has the reason %v", err, reason)
	}
	if jobs, err := client.WithProject("shop").JobAPI().List(ctx); err != nil || len(jobs) != 0 {
		t.Fatalf("another project has the jobs %v: %v", jobs, err)
	}

	soon, stop := context.WithTimeout(ctx, 50*time.Millisecond)
	defer stop()
	_, err = client.JobAPI().Wait(soon, job)
	expectErrors(t, err, ErrTimedOut, context.DeadlineExceeded)

	cancelled, cancel := context.WithCancel(ctx)
	first, err := client.JobAPI().Watch(cancelled, job.ID)
	check(t, err)
	second, err := client.JobAPI().Watch(ctx, job.ID)
	check(t, err)
	time.AfterFunc(50*time.Millisecond, cancel)
	_, err = client.JobAPI().Wait(cancelled, job)
	expectErrors(t, err, ErrCancelled, context.Canceled)
	for first.Next() {
	}
	expectErrors(t, first.Err(), context.Canceled)
	if MayHaveBeenApplied(err) || MayHaveBeenApplied(first.Err()) {
		t.Fatalf("reads apply nothing: %v; %v", err, first.Err())
	}
	for second.Next() {
		go client.Close()
	}
	expectErrors(t, second.Err(), ErrClosed)
}
