// `Client` manages a cluster: it deploys services, runs jobs, reads their logs, and does whatever
// else the command line does. docs/library/client.md is its guide.
//
//   auto client = node.client();  // Or `Client::connect`, in a program that is no member.
//   auto services = client.service_api();
//   auto deployment = services.deploy(JobSpec::parse(text).value()).get().value();
//   services.wait(deployment).get().value();
//   services.scale("web", 5).get().value();
//
// cluster/client/groups.hpp lists the groups of calls, such as `job_api()` and `agent_api()`. This
// file declares the same calls by their flat names: `job_api().stop(id)` is `stop_job(id)`.
//
// Calls find the leader and continue after a failover. A change takes effect at most once.
//
// Threads: every method may be called from any thread, and returns at once. Continuations run where
// the runtime delivers. Copies share their connections. When the last copy and its groups and
// streams are destroyed, open calls fail with `closed`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cluster/client/defaults.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/records.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"

namespace cluster {

class Client : public cluster_groups::ClientGroups<Client> {
 public:
  // Returns without waiting for the network. The runtime's `security` applies. Without `masters`
  // and `socket`, a task that has an identity uses its masters, token and project, and its CA
  // unless the runtime has a `security`.
  static Result<Client> connect(Runtime&, ClientOptions);

  // Returns a copy whose calls fail with `timed_out` after `timeout` as a whole, and with
  // `cancelled` when `cancel` is requested. For a stream, the timeout applies to each `next`.
  Client with(CallOptions) const;
  // Returns a copy that has only the permissions of this access token.
  Client with_token(std::string token) const;
  // Returns a copy for which names and specs without a project mean this one, and whose lists have
  // only its objects. Other clients list all projects, and their plain names mean the default one.
  // Results always have qualified names such as "shop~web", which every client accepts.
  Client with_project(std::string project) const;

  // Projects.

  // Creates a project, or activates a removed one of the same role again with the data that it has
  // kept. Fails with `already_exists` otherwise.
  Op<ProjectInfo> create_project(std::string name,
                                 ProjectOptions settings = defaults_of<ProjectOptions>(),
                                 ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Creates the project `name`, sets the quota of its role, grants the members their rights in it,
  // and invites those who cannot log in yet. Repeat it after an interruption, to add members or to
  // change the amounts. It needs the rights of "admin".
  Op<TeamInfo> create_team(std::string name,
                           TeamOptions settings = defaults_of<TeamOptions>()) const;
  // Lists the teams by name, including removed ones that have kept data.
  Op<std::vector<TeamStatus>> teams() const;
  // Describes a team, or fails with `not_found`.
  Op<TeamStatus> team(std::string name) const;
  // Ends the team's grants, invitations and tokens, stops its work, waits for its end, and removes
  // its quota. Its data stays by default. An interrupted call can be repeated. It needs the rights
  // of "admin".
  Op<void> remove_team(std::string name,
                       RemoveTeamOptions removal = defaults_of<RemoveTeamOptions>()) const;
  // Lists the projects by name, including "default" and removed ones that have kept data.
  Op<std::vector<ProjectInfo>> projects() const;
  // Yields one of the `projects`, or fails with `not_found`.
  Op<ProjectInfo> project(std::string name) const;
  // Changes which projects may connect to this one, or its notes.
  Op<ProjectInfo> change_project(std::string name, ProjectChange change,
                                 ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Pauses the project's schedules, stops its services with dependents first, and waits for their
  // end. Batches continue. An interrupted call can be repeated.
  Op<ProjectTransition> stop_project(
      std::string name,
      ProjectTransitionOptions options = defaults_of<ProjectTransitionOptions>()) const;
  // Undoes `stop_project` in the order of the dependencies, and runs exited services again. If a
  // service fails, its dependents stay stopped, and the call fails with `failed`.
  Op<ProjectTransition> start_project(
      std::string name,
      ProjectTransitionOptions options = defaults_of<ProjectTransitionOptions>()) const;
  // Removes the project's schedules and services, stops its jobs, and waits for their end. Its
  // volumes and secrets stay by default. An interrupted call can be repeated.
  Op<void> remove_project(std::string name,
                          RemoveProjectOptions removal = defaults_of<RemoveProjectOptions>(),
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Yields the qualified name of the service, job, schedule or task that a person means by `name`:
  // that in this client's project. A client without one prefers the default project, and else takes
  // the only project that has one; it fails if several have. Never use it to choose what to change.
  Op<std::string> resolve_name(std::string name) const;
  // Yields job files that deploy the project's services and schedules as they are now.
  Op<ProjectExport> export_project(
      std::string name, ProjectExportOptions options = defaults_of<ProjectExportOptions>()) const;
  // Moves a project with its data to the cluster of the saved context `to`, while the stream is
  // read. The same call continues an interrupted migration, also on another machine.
  Stream<MigrationEvent> migrate(std::string name, std::string to,
                                 MigrationOptions options = defaults_of<MigrationOptions>()) const;
  // Lets the project of an unfinished migration run here again. If the target has started it, it
  // migrates back with the target's data.
  Stream<MigrationEvent> abort_migration(
      std::string name, std::string to,
      AbortMigrationOptions options = defaults_of<AbortMigrationOptions>()) const;
  // Starts a project that has been copied to this cluster completely, without asking its source.
  // The caller guarantees that the source is lost, and runs nothing of the project.
  Stream<MigrationEvent> take_over_migration(std::string name) const;
  // Lists the latest migration of each project from or to this cluster.
  Op<std::vector<MigrationInfo>> migrations() const;

  // Jobs and schedules.

  // Sends the spec's uploads and starts a job. Without `spec.id`, each call starts a new one.
  Op<JobHandle> submit(JobSpec spec, ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Builds an image on this machine with buildah, and stores it on three agents, from which the
  // others get it. While buildah keeps its cache, an unchanged context yields the same image.
  Op<BuiltImage> build_image(ImageBuild build,
                             ImageBuildOptions options = defaults_of<ImageBuildOptions>()) const;
  // Stores the image with this manifest digest from an OCI layout on this machine. The agents keep
  // it for this client's project until `release_image`, even if no job uses it.
  Op<BuiltImage> store_image(std::string name, std::string layout, std::string digest) const;
  // Lets the agents delete an image of `store_image` once no job or other project needs it.
  Op<void> release_image(std::string image) const;
  // Replaces these network settings of an active batch with one stage and the mode `cluster`. Its
  // tasks keep running, and their agents apply the change shortly after the call.
  Op<void> change_job_network(std::string id, JobNetwork network) const;
  // Lists the jobs that the masters store, the oldest first.
  Op<std::vector<JobInfo>> jobs() const;
  // Lists the jobs that match all filters. The leader sends only these.
  Op<JobSearch> search_jobs(JobSearchOptions options = defaults_of<JobSearchOptions>()) const;
  // Lists the job with this id, or else those with this name, the oldest first. Fails with
  // `not_found` if there is none.
  Op<std::vector<JobInfo>> find_jobs(std::string name) const;
  // Yields the job with this id, or else the latest one with this name.
  Op<JobInfo> job(std::string name, JobOptions options = defaults_of<JobOptions>()) const;
  // Yields the spec of a job, of a version of a service ("web.2") or of a schedule, without an id
  // and with its service and schedule settings, so that it can be used again.
  Op<JobSpec> job_spec(std::string name) const;
  // Yields the job when it has ended; `state` and `exit_code` say how. A job of kind `service` is
  // also yielded once all its instances are launched. It keeps waiting while no master leads.
  Op<JobInfo> wait(JobHandle job) const;
  // Yields the job now and after changes, up to the state that `wait` yields.
  Stream<JobInfo> watch_job(std::string name) const;
  // Like `stop_job`, but skips the clean-up, or kills it if it runs. `id` may be a name.
  Op<JobHandle> abort_job(std::string id,
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Kills the tasks of a job, unless it has ended. A name must not match several active jobs.
  // A batch that has begun then runs its clean-up: the stages with `when = "ended"`.
  Op<JobHandle> stop_job(std::string name,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Runs again what has not succeeded of an ended batch, and also `stage` with all stages after it.
  Op<JobHandle> retry_job(std::string name, StageOptions from = defaults_of<StageOptions>(),
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Like `retry_job`, with corrections and a choice of tasks. The stages after the chosen tasks run
  // again too; all other results stay. A changed spec needs the permissions of `submit`.
  Op<JobHandle> rerun_job(std::string name, RerunOptions rerun = defaults_of<RerunOptions>(),
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Starts no more tasks of an active batch. Running tasks and time limits continue.
  Op<JobHandle> hold_job(std::string name,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lets a held batch start tasks again.
  Op<JobHandle> resume_job(std::string name,
                           ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Sets `running_max` for one stage of an active batch, or for each that is no gang. 0 removes the
  // limit. Running tasks continue.
  Op<JobHandle> throttle_job(std::string name, std::uint32_t running_max,
                             StageOptions of = defaults_of<StageOptions>(),
                             ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Yields the skipped jobs that come after this one, also indirectly, and could still run because
  // it was retried. They are in the order of their submission.
  Op<std::vector<JobHandle>> skipped_followers(std::string name) const;
  // Retries each of `skipped_followers`, so that it waits for its turn. It may be repeated.
  Op<std::vector<FollowerRetry>> retry_followers(std::string name) const;
  // Yields the results of a batch's tasks: of one stage, or of all but those that handle failures.
  // Fails with `not_found` unless all of these tasks have succeeded.
  Op<JobResults> results(std::string job,
                         ResultsOptions options = defaults_of<ResultsOptions>()) const;
  // Downloads the outputs of a batch to `directory`/STAGE, which must not exist and appears only
  // when it is complete. An empty `directory` means the job's id.
  Op<std::vector<StageDownload>> download_outputs(
      std::string job, std::string directory,
      OutputsOptions options = defaults_of<OutputsOptions>()) const;

  // Creates or replaces the schedule `spec.name`, which runs the batch at `spec.schedule.times`.
  Op<ScheduleInfo> set_schedule(JobSpec spec,
                                ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the schedules by name.
  Op<std::vector<ScheduleInfo>> schedules() const;
  // Yields a schedule with its spec, or fails with `not_found`.
  Op<ScheduleInfo> schedule(std::string name) const;
  // Starts no further runs. Those that have begun continue.
  Op<ScheduleInfo> pause_schedule(std::string name,
                                  ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Starts runs again, but not those that were due during the pause.
  Op<ScheduleInfo> resume_schedule(std::string name,
                                   ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Starts a run now. If one that began in the same second is still active, it yields that one.
  Op<JobHandle> run_schedule(std::string name,
                             ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Removes a schedule. Runs that have begun continue.
  Op<void> remove_schedule(std::string name,
                           ChangeOptions options = defaults_of<ChangeOptions>()) const;

  // Says which tasks would start, stop or move if the spec were submitted or deployed.
  Op<ChangePlan> plan(JobSpec spec, PlanOptions options = defaults_of<PlanOptions>()) const;
  // Says what draining these agents would do. "rack=3" names all agents with that attribute.
  Op<ChangePlan> plan_drain(std::vector<std::string> agents) const;
  // Explains why a task, a job or a service does not run, and how clients reach a service.
  Op<Explanation> why(std::string name, WhyOptions options = defaults_of<WhyOptions>()) const;
  // Yields the failed tasks of a batch with their last lines, first those without attempts left.
  // For a service, it yields the latest failure of each current version. `name` may also be a task.
  Op<std::vector<FailedTask>> failures(
      std::string name, FailureOptions options = defaults_of<FailureOptions>()) const;

  // Services and deployments.

  // Sends the spec's uploads, and creates the service `spec.name` or deploys a new version. The
  // same spec again changes nothing. `force` stops instances even for a version that cannot fit.
  Op<Deployment> deploy(JobSpec spec, ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Completes when the goal is reached, or the deployment waits for `promote` or is paused. Fails
  // with `failed` and the reasons otherwise. It keeps waiting while no master leads.
  Op<DeploymentProgress> wait(Deployment deployment) const;
  // Yields each step of that wait. The last one has an outcome other than `open`.
  Stream<DeploymentProgress> watch_deployment(Deployment deployment) const;
  // Creates the project, stores the secrets, and deploys the jobs in the order of their
  // dependencies, while the stream is read. It changes only what differs, so an interrupted call
  // can be repeated. If a job fails, the others continue, and the stream finally fails with
  // `failed`.
  Stream<ApplicationEvent> deploy_application(
      ApplicationSpec application,
      ApplicationOptions options = defaults_of<ApplicationOptions>()) const;
  // Lists the services by name.
  Op<std::vector<ServiceInfo>> services() const;
  // Yields a service with its versions, or fails with `not_found`.
  Op<ServiceInfo> service(std::string name) const;
  // Yields the spec of the version that serves or is being deployed, with the present number of
  // instances, so that it can be changed and deployed.
  Op<JobSpec> service_spec(std::string name) const;
  // Lists the fields that differ between two versions of a service.
  Op<VersionDiff> diff_versions(
      std::string name, VersionDiffOptions versions = defaults_of<VersionDiffOptions>()) const;
  // Sets the number of instances. `force` lets an ordered service lose its majority at once.
  Op<Deployment> scale(std::string name, std::uint32_t instances,
                       ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Returns to an earlier version. `force` is as for `deploy`.
  Op<Deployment> rollback(std::string name, RollbackOptions to = defaults_of<RollbackOptions>(),
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Replaces all instances by new ones with the same spec. `force` is as for `deploy`.
  Op<Deployment> restart(std::string name,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Continues a deployment that waits for a manual promotion.
  Op<Deployment> promote(std::string name,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Holds the deployment of a service at its present instances.
  Op<Deployment> pause_deployment(std::string name,
                                  ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Continues a paused deployment.
  Op<Deployment> resume_deployment(std::string name,
                                   ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Returns to the version before the current deployment.
  Op<Deployment> cancel_deployment(std::string name,
                                   ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Stops all instances, and then removes the service. Its volumes stay.
  Op<Deployment> remove_service(std::string name,
                                ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the addresses of running instances.
  Op<std::vector<InstanceInfo>> instances(
      InstancesOptions options = defaults_of<InstancesOptions>()) const;
  // Yields that list now and after each change, without end.
  Stream<std::vector<InstanceInfo>> watch_instances(
      InstancesOptions options = defaults_of<InstancesOptions>()) const;
  // Lists the hosts, paths and TCP ports at which ingresses publish services.
  Op<std::vector<IngressRouteInfo>> routes(
      IngressRoutesOptions options = defaults_of<IngressRoutesOptions>()) const;
  // Yields the scaling rules of a service with their latest values and decisions.
  Op<ScalingInfo> scaling(std::string name) const;
  // Says which tasks lack room and which agents are idle, for programs that add or remove machines.
  Op<Demand> demand() const;

  // Tasks. A `task` is an id, "FRAMEWORK/ID", an instance ("db.0"), or a job or service that has
  // one running task. Calls that only read take its latest task if none runs.

  // Lists the tasks that wait, run or have ended. Fails with `truncated` if more are waiting than
  // the masters list: 10,000 in all, or about 2,000 of one array.
  Op<std::vector<TaskInfo>> tasks(TaskListOptions options = defaults_of<TaskListOptions>()) const;
  // Describes one task, with its specification and the times of its launch.
  Op<TaskDescription> task(std::string task) const;
  // Asks the task with this id to end, and kills it after its grace period. A service replaces it.
  // A task of an array is cancelled, and the others continue. In other batches, it is a failed
  // attempt.
  Op<TaskInfo> kill_task(std::string id,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Sends the signal with this number to the command of a running task.
  Op<void> signal_task(std::string task, std::uint32_t signal) const;
  // Suspends all processes of a running task. It keeps its resources, and its checks continue.
  Op<void> pause_task(std::string task) const;
  // Lets the processes of a paused task continue.
  Op<void> resume_task(std::string task) const;
  // Lists the processes of a running task that has an image.
  Op<std::vector<ProcessInfo>> processes(std::string task) const;
  // Lists the files outside volumes in which a running task differs from its image.
  Op<std::vector<FileChange>> file_changes(std::string task) const;
  // Waits until the task has ended, in whatever state.
  Op<TaskInfo> wait(TaskInfo task) const;
  // Measures what running tasks use. Fails if agents are connected and none of them responds.
  Op<UsageReport> usage(UsageOptions options = defaults_of<UsageOptions>()) const;
  // Yields what tasks have used and reserved over time, for up to a week. Agents that do not
  // respond within 3 seconds are left out and named.
  Op<UsageHistory> usage_history(
      UsageHistoryOptions options = defaults_of<UsageHistoryOptions>()) const;

  // Reads the output of a task, of all tasks of a job or service, or of a schedule's latest run.
  // With `follow` it waits for the first run, and continues after failovers, retries and
  // deployments. If output was rotated away, or that of a last attempt cannot be read, it delivers
  // the rest and then fails.
  Stream<LogEvent> logs(std::string name, LogsOptions options = defaults_of<LogsOptions>()) const;
  // Searches the output of running and ended tasks on their agents, and merges the lines by time.
  // If output is missing, or an agent does not respond within 3 seconds, it delivers the rest and
  // then fails.
  Stream<LogBatch> search_logs(LogSearchOptions options = defaults_of<LogSearchOptions>()) const;

  // Runs a command in a running task, and waits for its end. A nonzero exit code is no error, but a
  // command that cannot start is. Cancelling the call ends the command.
  Op<ExecResult> exec(std::string task, std::vector<std::string> command,
                      ExecOptions options = defaults_of<ExecOptions>()) const;
  // Starts an interactive command in a running task. The session lasts until its last event is
  // read, `close_exec` is called, or the connection to the agent ends.
  Op<ExecSession> start_exec(std::string task, std::vector<std::string> command,
                             StartExecOptions options = defaults_of<StartExecOptions>()) const;
  // Connects to the command of a task that has the setting `standard_input`, and thereby starts
  // it. Waits for the task's launch. The session outlasts a lost connection for a minute. Its
  // events have only the output of a terminal; `logs` has all other output. With an open input
  // the command runs already, `logs` has all its output, and `close_exec` only detaches.
  Op<ExecSession> attach(std::string task,
                         AttachOptions options = defaults_of<AttachOptions>()) const;
  // Starts a session whose output is a tar archive of a path in a running task, or that extracts
  // one there. It acts as the root of the task's image. Its exit code is 2 if the path is missing.
  Op<ExecSession> start_archive(
      std::string task, std::string path,
      TaskArchiveOptions options = defaults_of<TaskArchiveOptions>()) const;
  // Reads the session's output, and finally its exit status. Unread output blocks the command.
  Stream<ExecEvent> exec_output(ExecSession session) const;
  // Appends to the command's input, in the order of the calls. Waits while the command does not
  // read. After a timeout or cancellation, the data is still sent.
  Op<void> write_exec(ExecSession session, Bytes data) const;
  // Ends the command's input after what has been written.
  Op<void> close_exec_input(ExecSession session) const;
  // Sends the signal with this number to the command.
  Op<void> signal_exec(ExecSession session, std::uint32_t signal) const;
  // Changes the size of the command's terminal.
  Op<void> resize_exec(ExecSession session, TerminalSize size) const;
  // Ends the command if it still runs. Does nothing if the session has ended.
  Op<void> close_exec(ExecSession session) const;

  // Lists a directory of the task's sandbox, sorted by name. An empty path is the sandbox itself.
  Op<std::vector<FileInfo>> files(std::string task, std::string path) const;
  // Reads a file of the task's sandbox in parts.
  Stream<Bytes> read_file(std::string task, std::string path,
                          ReadFileOptions options = defaults_of<ReadFileOptions>()) const;
  // Copies a file or directory of this machine into a running task. If `destination` is a
  // directory, the copy is created in it. If files are left out, the call copies the others and
  // fails.
  Op<void> copy_to_task(std::string task, std::string source, std::string destination,
                        CopyFilesOptions options = defaults_of<CopyFilesOptions>()) const;
  // Copies a file or directory of a task to this machine, by the rules of `copy_to_task`. Of an
  // ended task, only the sandbox is left.
  Op<void> copy_from_task(std::string task, std::string source, std::string destination,
                          CopyFilesOptions options = defaults_of<CopyFilesOptions>()) const;

  // Volumes and backups. An expected revision is that of the volume's service.

  // Lists persistent volumes. Fails instead of returning an empty list if no agent responds.
  Op<VolumeList> volumes(VolumeLookupOptions options = defaults_of<VolumeLookupOptions>()) const;
  // Deletes a volume with its data. Fails while a task uses it or an instance needs it.
  Op<std::vector<VolumeRef>> remove_volume(
      std::string volume, VolumeLookupOptions options = defaults_of<VolumeLookupOptions>()) const;
  // Lets only tasks of this role mount the volume. Running tasks keep their mounts.
  Op<std::vector<VolumeRef>> assign_volume(
      std::string volume, std::string role,
      VolumeLookupOptions options = defaults_of<VolumeLookupOptions>()) const;
  // Lets tasks of all roles mount the volume.
  Op<std::vector<VolumeRef>> share_volume(
      std::string volume, VolumeLookupOptions options = defaults_of<VolumeLookupOptions>()) const;
  // Restarts the volume's instance on the chosen copy. No other copy is deleted.
  Op<VolumeRef> use_volume(std::string volume,
                           UseVolumeOptions choice = defaults_of<UseVolumeOptions>(),
                           ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Deploys a version of the volume's service in which this volume of each instance is larger.
  Op<Deployment> grow_volume(std::string volume, std::uint64_t bytes,
                             VolumeLookupOptions lookup = defaults_of<VolumeLookupOptions>(),
                             ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Begins to move an instance ("db.0"), or the one that has this volume, to another agent.
  Op<VolumeMoveInfo> move_volume(std::string volume,
                                 MoveVolumeOptions target = defaults_of<MoveVolumeOptions>(),
                                 ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Stops a move. The instance stays where it is.
  Op<void> cancel_volume_move(std::string volume,
                              ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Waits until the move is done. Fails if the instance stays where it was.
  Op<VolumeMoveInfo> wait(VolumeMoveInfo move) const;
  // Yields the states of a move as it proceeds. Fails if the instance stays where it was.
  Stream<VolumeMoveInfo> watch_volume_move(VolumeMoveInfo move) const;

  // Copies a volume, or all of a service or instance, as they are at one moment. The snapshots are
  // volumes on the same agents.
  Op<VolumeResult> snapshot_volumes(
      std::string source,
      SnapshotVolumeOptions options = defaults_of<SnapshotVolumeOptions>()) const;
  // Copies a volume to another name or agent. A plain name means the volume's own project.
  Op<VolumeResult> copy_volume(std::string volume, std::string copy,
                               CopyVolumeOptions options = defaults_of<CopyVolumeOptions>()) const;
  // Backs up a volume, or all of a service or instance. `place` is a new file or a directory on
  // this machine, "s3://BUCKET/PATH/", or "-" for the standard output. A backup that fails or is
  // cancelled leaves no incomplete file.
  Op<VolumeResult> back_up_volumes(
      std::string name, std::string place,
      VolumeBackupOptions options = defaults_of<VolumeBackupOptions>()) const;
  // Lists the latest files that `back_up_volumes` has written, the newest first. The masters record
  // them, but cannot check that they still exist.
  Op<std::vector<VolumeBackupInfo>> volume_backups(
      VolumeBackupListOptions options = defaults_of<VolumeBackupListOptions>()) const;
  // Removes one of the `volume_backups` from that list. Its file stays.
  Op<void> forget_volume_backup(std::string name, std::string place) const;
  // Lists the volumes that jobs mount or that have scheduled backups, also those of lost agents.
  Op<VolumeProtectionList> volume_protection(
      VolumeBackupListOptions options = defaults_of<VolumeBackupListOptions>()) const;
  // Restores the scheduled backups of a volume, an instance or a service; with an empty name, of
  // all volumes of `options.agent`. If their agent is not connected, they and their tasks get
  // another one, and its copies become stale. The masters continue a restore that has begun, unless
  // it is cancelled or that agent returns.
  Op<VolumeResult> recover_volumes(
      std::string name, RecoverVolumeOptions options = defaults_of<RecoverVolumeOptions>()) const;
  // Lists the restores of scheduled backups that are under way, or have ended in the last hour.
  Op<VolumeRestoreList> volume_restores(
      VolumeBackupListOptions options = defaults_of<VolumeBackupListOptions>()) const;
  // Cancels the restores of a volume, an instance or a service; with an empty name, those of
  // `options.agent`. Yields them. Fails with the reason `restore_decided` if it is too late for
  // one.
  Op<VolumeRestoreList> cancel_volume_restore(
      std::string name, CancelRestoreOptions options = defaults_of<CancelRestoreOptions>()) const;
  // Deletes all scheduled backups of a volume, an instance or a service.
  Op<void> remove_recovery_points(
      std::string name,
      RemoveRecoveryPointsOptions options = defaults_of<RemoveRecoveryPointsOptions>()) const;
  // Restores a backup of `back_up_volumes`; "-" is the standard input. All files are verified
  // before a task is stopped. An error's outcome is `maybe` if data may have changed.
  Op<VolumeResult> restore_volumes(
      std::string name, std::string place,
      VolumeRestoreOptions options = defaults_of<VolumeRestoreOptions>()) const;
  // Runs `back_up_volumes` while the stream is read, and yields its result in parts.
  Stream<VolumeResult> back_up_volumes_with_progress(
      std::string name, std::string place,
      VolumeBackupOptions options = defaults_of<VolumeBackupOptions>()) const;
  // Runs `restore_volumes` while the stream is read, and yields its result in parts.
  Stream<VolumeResult> restore_volumes_with_progress(
      std::string name, std::string place,
      VolumeRestoreOptions options = defaults_of<VolumeRestoreOptions>()) const;

  // Agents, frameworks and roles.

  // Lists the agents, including those that are unreachable or gone.
  Op<std::vector<AgentInfo>> agents() const;
  // Finds an agent by its id, or by its HOST:PORT or host name if only one agent has that; gone
  // agents make no name ambiguous. All calls accept these names for an agent.
  Op<AgentInfo> agent(std::string agent) const;
  // Starts no more tasks on the agent and ends its running ones, which jobs replace elsewhere.
  Op<AgentInfo> drain_agent(std::string agent,
                            ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Drains the agent, but lets tasks of batches run for up to `deadline`. Each further call
  // replaces the deadline.
  Op<AgentInfo> drain_agent_within(std::string agent, Duration deadline,
                                   ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Says which tasks, volumes and outputs still depend on the agent.
  Op<DrainStatus> drain_status(std::string agent) const;
  // Waits until nothing depends on the agent. Fails with `failed` if it is not being drained, or
  // if no other agent can take its `job_files`.
  Op<DrainStatus> wait_until_drained(std::string agent) const;
  // Starts no more tasks on the agent. Running tasks continue.
  Op<AgentInfo> deactivate_agent(std::string agent,
                                 ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Starts tasks on a drained or deactivated agent again, or cancels its drain.
  Op<AgentInfo> activate_agent(std::string agent,
                               ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Changes the agent's labels, which placement rules compare like attributes. They outlast its
  // restarts.
  Op<AgentInfo> label_agent(std::string agent, AgentLabelChange change,
                            ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Drains the agent when the window begins, and activates it when it ends.
  Op<AgentInfo> schedule_maintenance(std::string agent, MaintenanceWindow window,
                                     ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Removes the agent's maintenance window. If it has begun, the agent stays out of service.
  // If its machine is in Mesos' maintenance schedule, that leaves it and returns to service.
  Op<AgentInfo> cancel_maintenance(std::string agent,
                                   ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Declares the agent permanently gone: its tasks are lost, and it cannot return. Fails if it is
  // connected and not drained, or has volumes that work needs: see `replace_machine`. `force` gives
  // those up, so that the work starts empty. It waits until fencing has stopped the agent's tasks.
  Op<AgentInfo> remove_agent(std::string agent,
                             ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Restores the volumes of a lost machine from their backups, removes its master and its agent,
  // and waits for its services. `machine` is its host name, or the id of its agent or member. Fails
  // if it responds or returns. It checks all volumes first, and an interrupted call can be
  // repeated.
  Op<MachineReplacement> replace_machine(
      std::string machine,
      ReplaceMachineOptions options = defaults_of<ReplaceMachineOptions>()) const;
  // Tells the agent to exit. An agent that is named by HOST:PORT is reached without the masters.
  Op<void> stop_agent(std::string agent,
                      StopAgentOptions stop = defaults_of<StopAgentOptions>()) const;
  // Reserves a part of one agent's resources for a role, in addition to what it has there.
  Op<AgentInfo> reserve_resources(std::string agent, Reservation reservation,
                                  ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Releases all or a part of one of the agent's `reservations`.
  Op<AgentInfo> unreserve_resources(std::string agent, Reservation reservation,
                                    ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the frameworks with the resources that they use.
  Op<std::vector<FrameworkInfo>> frameworks() const;
  // Kills the framework's tasks and rejects its scheduler from now on.
  Op<void> remove_framework(std::string framework,
                            ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Waits until the framework has no open tasks, or is no longer listed.
  Op<void> wait_for_framework_tasks(std::string framework) const;
  // Lists the roles that have a weight, a quota, a framework or tasks.
  Op<std::vector<RoleInfo>> roles(RoleListOptions filter = defaults_of<RoleListOptions>()) const;
  // Yields one of the `roles`, or fails with `not_found`.
  Op<RoleInfo> role(std::string role) const;
  // Sets the role's share relative to other roles, whose default is 1. Yields the role, or only
  // what was set if the caller may not view it.
  Op<RoleInfo> set_weight(std::string role, double weight,
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Changes the role's quota, and yields the role like `set_weight`. With `force`, it may be
  // guaranteed more than the registered agents have.
  Op<RoleInfo> set_quota(std::string role, QuotaChange quota,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Removes the guarantee and all limits of the role. Its weight stays.
  Op<void> remove_quota(std::string role,
                        ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Removes the role's quota, and then resets its weight. Its jobs and tasks stay.
  Op<void> remove_role(std::string role,
                       ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the reservations of whole agents.
  Op<std::vector<AgentReservation>> reservations(
      RoleListOptions filter = defaults_of<RoleListOptions>()) const;
  // Reserves whole agents for a role. The leader chooses those on which the fewest tasks must end.
  Op<AgentReservation> reserve_agents(AgentReservationSpec spec,
                                      ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Releases the agents of one of the `reservations`.
  Op<void> remove_reservation(std::string name,
                              ChangeOptions options = defaults_of<ChangeOptions>()) const;

  // Node pools and sites.

  // Creates or replaces a node pool. Machines that exist keep their type and settings.
  Op<PoolInfo> set_pool(PoolSpec pool, ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the node pools by name, with their machines.
  Op<std::vector<PoolInfo>> pools() const;
  // Yields one of the `pools`, or fails with `not_found`.
  Op<PoolInfo> pool(std::string name) const;
  // Stops the pool from adding and removing machines.
  Op<PoolInfo> pause_pool(std::string name,
                          ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Continues a pool that an operator or a restore of the masters has paused.
  Op<PoolInfo> resume_pool(std::string name,
                           ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Begins to drain and delete all machines; the pool ends with the last one. `force` forgets the
  // pool at once, and leaves its machines running.
  Op<void> remove_pool(std::string name,
                       ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Begins to drain and delete a machine. `force` deletes it at once, with its tasks and volumes.
  Op<void> remove_pool_machine(std::string name, std::string machine,
                               ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Waits until the pool `is_settled` or does not exist. Fails with `failed` if it then has
  // problems, or if it is paused before.
  Op<void> wait_for_pool(std::string name) const;
  // Begins to drain all agents with an attribute ("cloud=a"), and keeps pools from adding such
  // agents. Instances run until they are replaced, and volumes move with the tasks that use them.
  // An interrupted call can be repeated.
  Op<std::vector<AgentInfo>> drain_agents(
      std::string attribute, DrainAgentsOptions options = defaults_of<DrainAgentsOptions>()) const;
  // Undoes `drain_agents`, also before the drain is complete.
  Op<std::vector<AgentInfo>> activate_agents(std::string attribute) const;

  // Secrets and permissions.

  // Lists the secrets, without their values.
  Op<std::vector<SecretInfo>> secrets() const;
  // Yields one of the `secrets`, or fails with `not_found`.
  Op<SecretInfo> secret(std::string name) const;
  // Stores a secret or replaces its value. Fails if `connect` has named remote masters without TLS.
  Op<SecretInfo> set_secret(std::string name, Bytes value,
                            ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Removes a secret. Running tasks keep its value, but cannot start again.
  Op<void> remove_secret(std::string name,
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Yields the ids of the active jobs that use the secret, as far as the caller may see them.
  Op<std::vector<std::string>> jobs_using_secret(std::string name) const;
  // Encrypts all secrets again with the masters' newest key, and yields them.
  Op<std::vector<SecretInfo>> reseal_secrets() const;
  // Lists the grants. A caller without the right "permissions" sees only its own.
  Op<std::vector<GrantRecord>> grants() const;
  // Adds rights to those that the principal has in this scope. The first grant also stores the
  // owner as "admin". A client's project limits the scope to that project.
  Op<GrantRecord> grant(std::string principal, std::vector<std::string> rights,
                        GrantOptions scope = defaults_of<GrantOptions>(),
                        ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Like `grant`, but replaces the rights and users that the principal has in this scope.
  Op<GrantRecord> set_grant(std::string principal, std::vector<std::string> rights,
                            GrantOptions scope = defaults_of<GrantOptions>(),
                            ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Takes rights from a grant, or all if `rights` is empty, and yields what remains. Fails with
  // `not_found` if the grant does not name one of them. The last grant turns permissions off.
  Op<GrantRecord> revoke(std::string principal, std::vector<std::string> rights,
                         GrantOptions scope = defaults_of<GrantOptions>(),
                         ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Removes the grant that has this `id` in `grants`.
  Op<void> remove_grant(std::string id, ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the access tokens, without their secret parts.
  Op<std::vector<TokenInfo>> tokens() const;
  // Creates an access token. One for another principal needs the right "permissions".
  Op<NewToken> create_token(TokenOptions settings = defaults_of<TokenOptions>(),
                            ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Revokes the access token with this id at once.
  Op<void> remove_token(std::string id, ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Creates a link that logs a browser in to the web UI, once and within five minutes. It needs the
  // same permission as `create_token`.
  Op<LoginLink> create_login_link(LoginLinkOptions options = defaults_of<LoginLinkOptions>()) const;
  // Says as whom the masters have authenticated this client.
  Op<CallerInfo> who_am_i() const;
  // Says whether the caller has one right, such as "kill", and why not.
  Op<PermissionCheck> check_permission(
      std::string right, PermissionOptions scope = defaults_of<PermissionOptions>()) const;
  // Lists the workloads whose identity depends on a user who is revoked or has lost their rights.
  Op<std::vector<LapsedWorkload>> lapsed_workloads() const;
  // Lists the workloads that have host privileges, and the grants that lack the right "host".
  Op<HostPrivilegeReport> host_privileges() const;
  // Lists who changed what, and what was refused, from the oldest record to the newest. Fails with
  // `truncated` if records after `after` or `since` were evicted.
  Op<std::vector<AuditEntry>> audit(AuditOptions filter = defaults_of<AuditOptions>()) const;

  // The cluster's own CA. These calls fail with `not_found` if it has none.

  // Creates a token with which machines join or a user logs in. One for agents needs the right
  // "agents", and all others "permissions".
  Op<NewJoinToken> create_join_token(
      JoinTokenOptions settings = defaults_of<JoinTokenOptions>()) const;
  // Lists the join tokens, without their secret parts.
  Op<std::vector<JoinTokenInfo>> join_tokens() const;
  // Invalidates a join token. Those who have joined with it stay.
  Op<void> remove_join_token(std::string id,
                             ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the machines and users that have certificates from the CA.
  Op<std::vector<IdentityInfo>> identities() const;
  // Revokes the identity with this id, all those of a user, or an agent by its id or host name.
  // Their connections are closed, an agent is gone, and a user's tokens are removed. A master is
  // revoked by removing it from the members.
  Op<std::vector<IdentityInfo>> revoke_identity(std::string name) const;
  // Describes the CA, and the progress of its rotation.
  Op<AuthorityInfo> authority() const;
  // Changes the lifetime of certificates, or how long expired ones can be renewed.
  Op<AuthorityInfo> configure_authority(AuthoritySettings settings,
                                        ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Begins to replace the CA, unless that is under way. `force` locks out agents whose certificates
  // the cluster does not manage.
  Op<AuthorityInfo> rotate_authority(
      RotateAuthorityOptions rotation = defaults_of<RotateAuthorityOptions>(),
      ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Waits until no rotation of the CA is under way.
  Op<AuthorityInfo> wait_until_rotated() const;
  // Makes an existing CA the cluster's own. `certificates` has all trusted CAs, and `key` the
  // private key of one of them, both as PEM text. Fails with `already_exists` if it has another.
  Op<AuthorityInfo> import_authority(std::string certificates, std::string key,
                                     ChangeOptions options = defaults_of<ChangeOptions>()) const;

  // Masters and monitoring.

  // Summarizes the cluster. Without a leader it fails with `no_leader` if a majority of the masters
  // responds, and otherwise with `unreachable`.
  Op<ClusterStatus> status(ClusterStatusOptions query = defaults_of<ClusterStatusOptions>()) const;
  // Asks each master about itself. It needs no leader, and lists masters that are down as such.
  Op<std::vector<MasterInfo>> masters(
      MasterListOptions query = defaults_of<MasterListOptions>()) const;
  // Asks the node of `ClientOptions::socket` about itself, even before its cluster has formed.
  Op<NodeStatus> node_status() const;
  // Lists the members of the masters' log. It needs no leader.
  Op<MembershipInfo> members() const;
  // Adds a master as a learner, which `change_members` can promote. Fails if a member has this
  // endpoint already, so a repeated call never adds two.
  Op<NewMember> add_member(Endpoint endpoint,
                           NewMemberOptions settings = defaults_of<NewMemberOptions>()) const;
  // Promotes, removes and moves members in one step. Fails if no majority would be up afterwards.
  Op<MembershipInfo> change_members(MemberChange change) const;
  // Makes the stopped master in this directory the only member, with its agent and certificates.
  // Changes that it has not received are lost. Fails if this client reaches enough of the members
  // that the directory names. An interrupted call can be repeated.
  Op<QuorumRecovery> recover_quorum(
      std::string directory,
      RecoverQuorumOptions options = defaults_of<RecoverQuorumOptions>()) const;
  // Makes another voter the leader, without the pause of an election.
  Op<void> transfer_leadership(NodeId member) const;
  // Writes the masters' state, with every change that was confirmed before this call, to a new file
  // on this machine. The file appears only when it is complete; `cluster restore` reads it.
  Op<MasterBackup> back_up_masters(std::string path) const;
  // Lets the leading master write such backups regularly, and one at once. `place` is an existing
  // directory on every master, or "s3://BUCKET/PATH/". It replaces an earlier schedule.
  Op<BackupSchedule> set_backup_schedule(
      std::string place, BackupScheduleOptions settings = defaults_of<BackupScheduleOptions>(),
      ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Yields that schedule with its latest result, or fails with `not_found`.
  Op<BackupSchedule> backup_schedule() const;
  // Waits for the next scheduled backup after this state of the schedule. Fails if that does.
  Op<BackupSchedule> wait(BackupSchedule backup) const;
  // Ends the scheduled backups. Their files stay.
  Op<void> remove_backup_schedule(ChangeOptions options = defaults_of<ChangeOptions>()) const;
  // Lists the optional APIs that the masters can serve, such as Docker's, with their addresses.
  Op<std::vector<OptionalApiInfo>> apis() const;
  // Lets every master serve "docker", "ecs" or "dcos", and waits until the API responds. If no
  // master can serve it, the call fails and restores the previous port.
  Op<OptionalApiInfo> enable_api(
      std::string name, OptionalApiOptions settings = defaults_of<OptionalApiOptions>()) const;
  // Closes the API's port and connections. Its records and all workloads stay.
  Op<OptionalApiInfo> disable_api(std::string name) const;
  // Collects the metrics of all masters and connected agents.
  Op<ClusterMetrics> metrics() const;
  // Follows the cluster's state, as cluster/events.hpp describes. The first batch comes at once,
  // even if it is empty; after it, the stream waits while there is no leader.
  Stream<EventBatch> events(EventOptions query = defaults_of<EventOptions>()) const;
  // Lists past deployments, failures, preemptions, drains, absences of agents and elections.
  Op<EventHistory> event_history(
      EventHistoryOptions filter = defaults_of<EventHistoryOptions>()) const;
  // Yields that list, and then the events that are new or have repeated, without end.
  Stream<EventHistory> watch_event_history(
      EventHistoryOptions filter = defaults_of<EventHistoryOptions>()) const;
  // Finds problems and says how to fix them, the most urgent first. An outage is a finding, not an
  // error.
  Op<std::vector<Finding>> diagnose(DiagnoseOptions query = defaults_of<DiagnoseOptions>()) const;
  // Lists the cluster's limits, and how much of their shares the visible teams use.
  Op<LimitList> limits(LimitListOptions filter = defaults_of<LimitListOptions>()) const;
  // Changes how much of these limits a team may use. A lower share refuses only growth.
  Op<void> set_shares(ShareChange change,
                      ChangeOptions options = defaults_of<ChangeOptions>()) const;

 private:
  friend struct ClientAccess;
  struct Impl;
  explicit Client(std::shared_ptr<Impl> impl);

  std::shared_ptr<Impl> impl_;
  CallOptions options_;
  std::string token_;
  std::string project_;
};

class Node;
Client client_of_node(Node&);  // Implements `Node::client`.

}  // namespace cluster
