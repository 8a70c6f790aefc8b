package cluster

// The states are numbered as in cluster/c.h. Records use them, so this file needs no cgo.

import "fmt"

// NodeState is the state of a node.
type NodeState int32

const (
	NodeForming  NodeState = 0 // The node looks for the other founders.
	NodeJoining  NodeState = 1 // The node catches up with the others.
	NodeServing  NodeState = 2
	NodeElecting NodeState = 3
	NodeNoQuorum NodeState = 4 // Too few members are running.
	NodeFailed   NodeState = 5
	NodeClosed   NodeState = 6
)

func (s NodeState) String() string {
	names := []string{"forming", "joining", "serving", "electing", "no quorum", "failed", "closed"}
	if s < 0 || int(s) >= len(names) {
		return fmt.Sprintf("state %d", int32(s))
	}
	return names[s]
}

// TaskState is the state of a task.
type TaskState int32

const (
	TaskStarting TaskState = 0
	TaskRunning  TaskState = 1
	TaskFinished TaskState = 2 // The task exited with code 0.
	TaskFailed   TaskState = 3
	TaskKilled   TaskState = 4 // The task was told to end.
	TaskLost     TaskState = 5 // The task was lost with its agent.
	TaskStaging  TaskState = 6
	TaskError    TaskState = 7 // The task was refused before it was launched.
	TaskKilling  TaskState = 8
	// The task was never launched. Launch it again with another ID.
	TaskDropped TaskState = 9
)

func (s TaskState) String() string {
	names := []string{"starting", "running", "finished", "failed", "killed", "lost", "staging", "error",
		"killing", "dropped"}
	if s < 0 || int(s) >= len(names) {
		return fmt.Sprintf("state %d", int32(s))
	}
	return names[s]
}
