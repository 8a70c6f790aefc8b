#include "sim/paths.hpp"

namespace cluster::sim {

Paths rare_paths(WorkloadKind workload) {
  switch (workload) {
    case WorkloadKind::log:
      return {"a Forward came in a later term of its leader",
              "a Forward came twice",
              "a Forward was sent again",
              "a catch-up failed",
              "a change was said to be done",
              "a cut-off leader was deposed",
              "a deaf member",
              "a hole closed by a candidate",
              "a leader was paused",
              "a mute member",
              "a partial partition",
              "a promise told from a store",
              "a promise told in parts",
              "a read was asked of a member that is cut off",
              "a restart within one network delay",
              "a swap did not swap",
              "a swap swapped",
              "a witness was added",
              "a writer was fenced",
              "an append failed: fenced, maybe applied",
              "an append failed: fenced, not applied",
              "an append failed: overloaded, not applied",
              "an append to a second log",
              "an entry proposed again by a candidate",
              "an entry voided since terms never fall",
              "cluster_log_repaired_total",
              "cluster_log_resent_total",
              "cluster_log_rests_total",
              "gives its candidacy up: a member promised a higher ballot",
              "gives its candidacy up: no quorum promised in time",
              "learned from a store",
              "replica stopped: storage failed: the simulated disk failed",
              "steps down: a higher ballot was prepared",
              "steps down: a member promised a higher ballot",
              "steps down: a new writer starts here",
              "steps down: another member leads",
              "steps down: no quorum was heard from"};
    case WorkloadKind::proposals:
      return {"a client got a result",
              "a command is in the log twice",
              "a command was skipped",
              "a key was repeated after a crash",
              "a key was reused",
              "a query was answered",
              "sessions were loaded from a store",
              "a member got a result",
              "a proposal failed: cancelled",
              "a proposal failed: cancelled, not applied",
              "a proposal failed: result lost",
              "a session expired with unknown outcomes",
              "a session was closed",
              "a state failed",
              "a state lost unsynced transactions",
              "a state on disk was restored",
              "a state was restored"};
    case WorkloadKind::keys:
      return {"a lock was acquired",
              "a lock was given up in time",
              "a read came after its revision was forgotten",
              "a state was restored",
              "a transfer came too late",
              "a transfer was made",
              "a watch ended: overloaded",
              "a watch ended: storage failed",
              "a watch ended: truncated",
              "a watcher was told of progress",
              "an older revision was read",
              "leases that ended",
              "one was taken from the queue"};
    case WorkloadKind::tasks:
      return {"a disk failed",
              "a framework crashed",
              "a framework removed itself",
              "a framework was removed while it was away",
              "a framework's second process took over",
              "a leading master crashed",
              "a machine failed",
              "a master took over from a leader that works",
              "a partition",
              "a process was paused",
              "a task ended as dropped, agent",
              "a task ended as failed",
              "a task ended as failed, launch_failed",
              "a task ended as failed, unhealthy",
              "a task ended as finished",
              "a task ended as killed, framework",
              "a task ended as lost, agent_lost",
              "a task ended as lost, supervisor_died",
              "an agent could not start tasks",
              "an agent crashed",
              "an agent had a follower as its home",
              "an agent reached a new leader through its home",
              "an agent was declared gone",
              "an agent was drained",
              "an agent was stopped",
              "an agent's disk was full"};
    case WorkloadKind::services:
      return {"a deployment was paused",
              "a deployment was rolled_back",
              "a deployment was succeeded",
              "a deployment was waiting",
              "a leading master crashed",
              "a machine failed",
              "a service was scaled by its rules",
              "an agent crashed",
              "an agent reached a new leader through its home",
              "an agent was drained",
              "an instance was stopped"};
    case WorkloadKind::schedules:
      return {"a leader died when a run was due",
              "a run began",
              "a schedule was removed",
              "a schedule went back with its leader's clock",
              "a wall clock jumped",
              "all masters were off for a long time",
              "an operator chose to pause",
              "an operator chose to run",
              "no run: a later one was due before it could begin",
              "no run: no master led",
              "no run: the run before it went on"};
    case WorkloadKind::volumes:
      return {"a late request was refused",
              "a leading master crashed",
              "a move was failed",
              "a partition",
              "a volume has moved",
              "an agent was drained",
              "an instance began anew after its agent was gone",
              "an instance returned to its data"};
    case WorkloadKind::applications:
      return {"a leading master crashed",
              "a new group found a volume",
              "a one-time command was interrupted",
              "a restart replaced an instance",
              "a task lacked the volumes of its image",
              "an instance completed",
              "an instance failed for good"};
    case WorkloadKind::combined:
      return {"a backup was written",
              "a certificate was renewed",
              "a deployment hit a size limit",
              "a drain stopped a task at its deadline",
              "a drain with a deadline was cancelled",
              "a failure was reported",
              "a gang restarted as a whole",
              "a gang succeeded",
              "a group moved with its data",
              "a job had an upload",
              "a join token was refused",
              "a leading master crashed",
              "a migration was aborted",
              "a pool created a machine",
              "a pool deleted a machine",
              "a pool's machine joined with its token",
              "a project migrated back",
              "a project returned before its volume was destroyed",
              "a project was handed to another cluster",
              "a project was released",
              "a reserved volume was destroyed",
              "a run began",
              "a service took the last place",
              "a service was scaled by its rules",
              "a task had an address",
              "a task joined its co-location group",
              "a task ran on a pool's machine",
              "a task ran on a reserved agent",
              "a version replaced another",
              "an abandoned upload was collected",
              "an agent got a subnet",
              "an agent reached a new leader through its home",
              "an agent was evacuated",
              "an agent was revoked",
              "an evacuation was cancelled",
              "an ordered instance moved with its data",
              "the CA was rotated"};
  }
  return {};
}

Paths harder_paths(WorkloadKind workload) {
  switch (workload) {
    case WorkloadKind::log:
    case WorkloadKind::proposals:
    case WorkloadKind::keys:
      return {"a disk failed during a snapshot", "a lost directory returned after it was replaced",
              "a lost directory returned", "a link was narrow", "a wall clock jumped"};
    case WorkloadKind::tasks:
      return {"a batch was retried",
              "a disk failed during a snapshot",
              "a disk failed for a long time",
              "a disk hung",
              "a disk was slow",
              "a framework failed over while its tasks were unreachable",
              "a home crashed",
              "a home was cut off",
              "a home was paused",
              "a lost task was resumed",
              "a master was upgraded",
              "a wall clock jumped",
              "all agents were cut off",
              "an agent was cloned",
              "an uplink broke",
              "an uplink stalled",
              "the leader lost all agents",
              "the masters were restored from an old backup"};
    case WorkloadKind::services:
    case WorkloadKind::applications:
    case WorkloadKind::volumes: return {"a disk failed during a snapshot", "a wall clock jumped"};
    case WorkloadKind::combined:
      return {"a backup expired",
              "a backup was restored under another name",
              "a disk had no room for a backup or restore",
              "a lost volume was restored",
              "a machine was replaced",
              "a replacement was interrupted",
              "a replica was rebuilt",
              "a restore found its backup damaged",
              "a restore was cancelled",
              "a restore's source returned",
              "a volume was backed up to S3",
              "a volume was restored in place",
              "the masters were restored from an old backup"};
    case WorkloadKind::schedules: break;
  }
  return {};
}

}  // namespace cluster::sim
