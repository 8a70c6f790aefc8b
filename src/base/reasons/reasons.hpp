// All reasons that programs can read. `tools/docs` makes docs/reference/reasons.md from this file.
// A name and the names of its values are stable; a sentence may change.
#pragma once

#include "base/reasons/statement.hpp"

namespace cluster::reasons {

// ---- Errors ----

// The caller lacks a permission. `role`, `job` and `user` say for what, if that is known.
inline constexpr Kind<1> missing_right{"missing_right", "the right \"{right}\""};
// An agent cannot check the caller's permissions, as during a failover. Try again.
inline constexpr Name permission_unknown{"permission_unknown"};
// The access token is unknown, revoked or expired.
inline constexpr Name invalid_token{"invalid_token"};
// The token of a task has expired. Read its file again.
inline constexpr Name task_token_stale{"task_token_stale"};
// A job, task, service, schedule, agent, secret or other object does not exist, or is hidden from
// the caller.
inline constexpr Kind<2> no_such_object{"no_such_object", "no {kind} {name}"};
// Its class or priority is too high for `role`, or it does not bound a resource that has a limit.
inline constexpr Name over_role_limit{"over_role_limit"};
// A team, or a user outside teams, has used up its share of one of the cluster's limits.
inline constexpr Kind<3> share_exceeded{
    "share_exceeded", "{owner} would exceed its share of {share} for the limit {limit}"};
// The cluster has nearly reached a limit, so no team can use more of it.
inline constexpr Kind<1> limit_reserved{
    "limit_reserved", "the rest of the cluster's limit {limit} is reserved for administrators"};
// The project `project` accepts no changes, because it moves to another cluster or has moved.
inline constexpr Name project_migrating{"project_migrating"};
// Another service or job has published the port.
inline constexpr Kind<2> port_taken{"port_taken",
                                    "port {port} belongs to {owner}; choose another port"};
// The port `port` belongs to `user`, which is SSH or a part of the cluster.
inline constexpr Name port_reserved{"port_reserved"};
// The request needs all masters to run a newer version.
inline constexpr Name format_too_old{"format_too_old"};
// The program of a master or agent was built without an optional feature.
inline constexpr Kind<2> library_missing{"library_missing",
                                         "the feature \"{feature}\" (library {library})"};
// The other side has closed the connection.
inline constexpr Kind<1> session_closed{"session_closed", "{peer} closed the session"};
// An entry of the log, or a change of keys, exceeds the limit.
inline constexpr Kind<2> entry_too_large{"entry_too_large",
                                         "an entry of {size} bytes is over the limit of {limit}"};
// The directory or host has no replica of the log. Join the log, found it, or restore it.
inline constexpr Name no_replica{"no_replica"};
// A task, copy, backup or restore uses the volume `volume`.
inline constexpr Name volume_in_use{"volume_in_use"};
// A step of a snapshot, backup or restore has failed on `agent`.
inline constexpr Name volume_operation_failed{"volume_operation_failed"};
// The agent does not have the files of a restore, so they must be brought again.
inline constexpr Name restore_not_staged{"restore_not_staged"};
// The S3 server has refused a request with 403.
inline constexpr Name s3_denied{"s3_denied"};
// S3 is unreachable, or has responded with another error. This says nothing about the backup.
inline constexpr Name s3_failed{"s3_failed"};
// The agent has deleted the outputs of the task. `cluster retry` computes them again.
inline constexpr Name outputs_removed{"outputs_removed"};

// ---- Restores of volumes ----

// The volume `volume` has no backup that could be restored.
inline constexpr Name no_backup{"no_backup"};
// The backup of `volume` from `taken_at` is on `agent`, which is away. `older` is the time of the
// next usable one, if there is any.
inline constexpr Name backup_holder_away{"backup_holder_away"};
// The backup of `volume` from `taken_at` is damaged or missing. `older` is the time of the next
// usable one, if there is any.
inline constexpr Name backup_damaged{"backup_damaged"};
// The backup of `volume` from `taken_at` is older than the request allows.
inline constexpr Name backup_too_old{"backup_too_old"};
// Restored masters still wait for `agent` to report its backups. Try again.
inline constexpr Name backups_awaited{"backups_awaited"};
// Other instances of `service` may be ahead of the backup of `volume`, so a decision is needed.
inline constexpr Name replicas_ahead{"replicas_ahead"};
// The decision needs another instance of `service`, which is not available.
inline constexpr Name replica_unavailable{"replica_unavailable"};
// The lost agent `agent` has returned with its data.
inline constexpr Name source_returned{"source_returned"};
// The lost agent `agent` may not have stopped its tasks yet. Try again.
inline constexpr Name source_not_fenced{"source_not_fenced"};
// The volume `volume` has data on `agent`, which the restore may not replace.
inline constexpr Name volume_exists{"volume_exists"};
// The volume `volume` was moved, replaced or lost meanwhile.
inline constexpr Name volume_changed{"volume_changed"};
// No agent can take the volume `volume`.
inline constexpr Name no_restore_target{"no_restore_target"};
// A decided restore waits until `agent` returns or is declared gone.
inline constexpr Name restore_target_lost{"restore_target_lost"};
// An operator has cancelled the restore.
inline constexpr Name restore_cancelled{"restore_cancelled"};
// The restore is decided, and can no longer be cancelled.
inline constexpr Name restore_decided{"restore_decided"};
// The masters were restored from a backup that was taken during the restore.
inline constexpr Name restore_outdated{"restore_outdated"};

// ---- Waiting tasks ----

// It has an agent, and its launch is being committed.
inline constexpr Kind<0> launching{"launching", "launching"};
// A job in `after_jobs` has not ended.
inline constexpr Kind<1> job_pending{"job_pending", "waits for job {job}"};
// Its batch is held until `cluster jobs resume`.
inline constexpr Kind<0> job_held{"job_held", "its job is held until `cluster jobs resume`"};
// An earlier stage has not ended.
inline constexpr Kind<3> stage_pending{"stage_pending",
                                       "waits for stage {stage} ({left} of {total} tasks left)"};
// Its executor does not run yet.
inline constexpr Kind<1> executor_pending{
    "executor_pending", "waits until a task of stage {stage}, its executor, runs"};
// The other members of its gang are still stopping, or wait for their restart.
inline constexpr Name gang_restarting{"gang_restarting"};
// It has ended, and backs off before the next attempt.
inline constexpr Kind<2> restart_delay{"restart_delay", "starts again in {seconds} s after {end}"};
// Its stage runs as many tasks as it may.
inline constexpr Kind<1> running_max{
    "running_max", "waits until one of the {limit} running tasks has ended (running_max)"};
// A secret that it needs is not set.
inline constexpr Name secret_missing{"secret_missing"};
// A limit of `role` or of a parent role, or the guarantees of other roles, leave too little.
inline constexpr Name quota_exceeded{"quota_exceeded"};
// The cluster has no active agent.
inline constexpr Kind<0> no_agents{"no_agents", "no agents are registered"};
// No agent would be large enough even if it were idle.
inline constexpr Kind<2> no_agent_fits{"no_agent_fits",
                                       "needs {needs}; the largest agent has {largest}"};
// Reservations leave it too little on every agent, even on an idle one.
inline constexpr Name reservation_mismatch{"reservation_mismatch"};
// Its gang would not fit even into an idle cluster, or within its role's limit.
inline constexpr Name gang_too_large{"gang_too_large"};
// The agents that are large enough lack a feature, such as containers.
inline constexpr Kind<1> feature_missing{"feature_missing", "waits for an agent with {features}"};
// No agent has a range of ports.
inline constexpr Kind<0> no_ports{
    "no_ports", "needs a port for each of network.ports, and no agent offers ports"};
// The agent `agent` has no free address on the task network.
inline constexpr Name no_address{"no_address"};
// The agent `agent` would fit, but is disconnected, deactivated, drained or unhealthy.
inline constexpr Name agent_unavailable{"agent_unavailable"};
// Its placement rules exclude all agents.
inline constexpr Kind<1> placement_forbidden{"placement_forbidden",
                                             "its placement rules allow no agent: {rule}"};
// Other tasks, or the offers of frameworks, occupy the agents. `note` says what else keeps room
// from it.
inline constexpr Kind<0> no_free_resources{"no_free_resources", "no agent has that much"};
// The agents that its placement rules allow are occupied.
inline constexpr Kind<0> no_allowed_resources{
    "no_allowed_resources",
    "no agent that its placement rules allow has that much free at present"};
// Its gang starts only as a whole.
inline constexpr Kind<1> no_gang_resources{
    "no_gang_resources", "too little is free at present for all {members} members of its gang"};
// Other tasks are being stopped to make room for it.
inline constexpr Name preempting{"preempting"};
// Room is held for it, and becomes free when other tasks end.
inline constexpr Name room_awaited{"room_awaited"};
// The room that it could use is held for another job or role.
inline constexpr Name room_held{"room_held"};
// Its co-location group has no agent with enough room yet.
inline constexpr Name colocation_pending{"colocation_pending"};
// The agent with its volume or co-location group cannot run it at present.
inline constexpr Kind<1> volume_agent_unavailable{"volume_agent_unavailable",
                                                  "waits for agent {agent}"};
// Its volume is being moved, restored or located, or cannot be attached.
inline constexpr Name volume_unavailable{"volume_unavailable"};
// Its volumes are on different agents, or several agents have one of that name.
inline constexpr Name volumes_scattered{"volumes_scattered"};
// A newer version of the masters has stored where it must run.
inline constexpr Name upgrade_needed{"upgrade_needed"};
// A new leader is starting.
inline constexpr Kind<0> scheduler_starting{"scheduler_starting",
                                            "the job scheduler is connecting to its master"};
// The list is too long to examine each task. Ask for this job alone.
inline constexpr Kind<1> not_examined{"not_examined",
                                      "waits for a place; `cluster why {job}` examines the agents"};

// ---- Launched tasks and commands of exec ----

// The program `program` does not exist.
inline constexpr Name program_not_found{"program_not_found"};
// The program `program` may not be executed.
inline constexpr Name program_not_executable{"program_not_executable"};
// The program `program` could not start because of another `error`.
inline constexpr Name program_not_started{"program_not_started"};
// The launch needs a file or directory that does not exist.
inline constexpr Name file_not_found{"file_not_found"};
// The launch has failed because of the task's settings, its image or its files.
inline constexpr Name launch_failed{"launch_failed"};
// Its executor has not started it yet.
inline constexpr Name executor_starting{"executor_starting"};
// Its `check`, liveness or readiness, has failed `failures` times. A command check has an
// `exit_code`.
inline constexpr Name check_failed{"check_failed"};
// Its agent restarts it in place after an `exit_code`, a `signal` or a failed `check`. `restarts`
// counts them.
inline constexpr Name restarting{"restarting"};
// It runs again after so many `restarts` in place.
inline constexpr Name restarted{"restarted"};
// Its container `container` has ended the task.
inline constexpr Name container_failed{"container_failed"};
// It has exceeded a disk limit, that of `volume` if one is named.
inline constexpr Name disk_limit{"disk_limit"};
// The task has ended while a command of `exec` ran in it.
inline constexpr Name task_ended{"task_ended"};

// `sentence` replaces that of `no_such_object`.
inline Error not_found(std::string_view kind, std::string_view name, std::string sentence = {}) {
  const Error error = no_such_object(kind, name).as(Errc::not_found);
  return sentence.empty() ? error : reworded(error, std::move(sentence));
}

}  // namespace cluster::reasons
