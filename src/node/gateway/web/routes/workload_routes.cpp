// The routes of services, jobs, schedules and tasks.
#include "api/wire/schedule_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/shape.hpp"
#include "node/gateway/web/calls/transfers.hpp"
#include "node/gateway/web/routes/bodies.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

constexpr RouteParameter force_parameter{"force", "boolean", "Skips the capacity check."};
constexpr RouteParameter sandbox_path{"path", "string", "A path within the task's sandbox."};

wire::AdminBody task_query(const WebCall& call) {
  return wire::GetTask{{FrameworkId(call.path[1]), TaskId(call.path[2])}};
}
wire::AdminBody job_query(const WebCall& call) { return wire::GetJob{.job = JobId(call.path[1])}; }
wire::AdminBody explanation_query(const WebCall& call) {
  return wire::GetExplanation{.name = call.path[1]};
}

wire::AdminBody job_stop(const WebCall& call) { return wire::StopJobRequest{JobId(call.path[1])}; }
wire::AdminBody task_kill(const WebCall& call) {
  return wire::KillTaskRequest{FrameworkId(call.path[1]), TaskId(call.path[2])};
}
template <wire::ServiceAction action>
wire::AdminBody service_action(const WebCall& call) {
  return wire::ChangeServiceRequest{.name = call.path[1], .action = action};
}
template <wire::ScheduleAction action>
wire::AdminBody schedule_action(const WebCall& call) {
  return wire::ChangeScheduleRequest{
      .name = call.path[1], .action = action, .wants_run = action == wire::ScheduleAction::run};
}

void add_service_routes(RouteTable& table) {
  table.subject("Services");
  table.get("services", "services", "List services")
      .needs(Right::view)
      .offers("getServices")
      .takes(project_parameter)
      .lists("ServiceRow", WebHandler::services);
  table.post("services", "deploy", "Create a service, or deploy a new version")
      .needs(Right::run)
      .offers("deploy")
      .changes(deployed_job)
      .takes(dry_run_parameter)
      .takes(force_parameter)
      .guarded(key_and_revision)
      .returns("DeployedVersion");
  table.get("services/{name}", "service", "Describe a service with its versions")
      .needs(Right::view)
      .by(WebHandler::services)
      .returns("ServiceDetails");
  table.get("routes", "routes", "List ingress routes")
      .needs(Right::view)
      .takes(project_parameter)
      .calls("service");
  table.get("services/{name}/instances", "instances", "List the addresses of a service")
      .needs(Right::view)
      .offers("getInstances")
      .by(WebHandler::instances)
      .takes({"cursor", "string", "The cursor of the last response."})
      .takes({"wait", "string", "Waits this long for a change after `cursor`, such as 30s."})
      .returns("InstanceList");
  table.get("services/{name}/scaling", "scaling", "Describe the autoscaling of a service")
      .needs(Right::view)
      .calls();
  table.get("services/{name}/diff", "diff_versions", "Compare two versions of a service")
      .needs(Right::view)
      .offers("getVersionDiff")
      .calls("from to");
  table.get("services/{service}/wait", "wait_deployment", "Wait for a deployment")
      .note(
          "`goal=version` waits for the `version` that a change has returned, and `goal=instances` "
          "until all instances are ready. A failed deployment has status 409.")
      .needs(Right::view)
      .calls("goal version instances")
      .spreads("deployment", "goal");
  table.get("services/{service}/watch", "watch_deployment", "Follow a deployment")
      .note("Sends each step. The last one has an `outcome` other than `open`.")
      .needs(Right::view)
      .calls("goal version instances")
      .spreads("deployment", "goal");
  table.get("traffic", "traffic", "Count the connections to services")
      .needs(Right::view)
      .offers("getNames")
      .by(WebHandler::traffic)
      .returns("Traffic");
}

void add_deployment_routes(RouteTable& table) {
  using Action = wire::ServiceAction;
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary)
        .needs(Right::run)
        .offers("changeService")
        .takes(dry_run_parameter)
        .guarded(key_and_revision);
  };
  change("services/{name}/scale", "scale", "Set the number of instances")
      .changes(scale_of_service)
      .body(shape_of<ScaleBody>(), "instances");
  change("services/{name}/rollback", "rollback", "Return to an earlier version")
      .note("The default is the version before the current one.")
      .changes(rollback_of_service)
      .body(shape_of<RollbackBody>())
      .takes(force_parameter)
      .returns("DeployedVersion");
  change("services/{name}/pause", "pause_deployment", "Pause a deployment")
      .changes(service_action<Action::pause>);
  change("services/{name}/resume", "resume_deployment", "Resume a deployment")
      .changes(service_action<Action::resume>);
  change("services/{name}/promote", "promote", "Promote a canary")
      .changes(service_action<Action::promote>);
  change("services/{name}/cancel", "cancel_deployment", "Undo the current deployment")
      .changes(service_action<Action::cancel>);
  change("services/{name}/restart", "restart", "Replace all instances")
      .changes(restart_of_service)
      .takes(force_parameter)
      .returns("DeployedVersion");
  change("services/{name}/remove", "remove_service", "Remove a service")
      .changes(service_action<Action::remove>);
}

void add_job_routes(RouteTable& table) {
  table.subject("Jobs");
  table.get("jobs", "jobs", "List jobs")
      .needs(Right::view)
      .offers("getJobs")
      .takes(project_parameter)
      .lists("JobRow");
  table.post("jobs", "submit", "Submit a job, or set a schedule")
      .needs(Right::run)
      .offers("submitJob")
      .changes(submitted_job)
      .takes(dry_run_parameter)
      .guarded(key_and_revision)
      .returns("Submitted");
  table.get("jobs/{id}", "job", "Describe a job with its stages")
      .needs(Right::view)
      .offers("getJob")
      .forwards(job_query)
      .returns("JobDetails");
  table.get("jobs/{id}/wait", "wait_job", "Wait for the end of a job")
      .note("`state` and `exit_code` say how it has ended.")
      .needs(Right::view)
      .calls()
      .spreads("job");
  table.get("jobs/{job}/results", "results", "Read the results of a batch")
      .needs(Right::output)
      .calls("stage");
  table.post("jobs/{id}/stop", "stop_job", "Stop a job")
      .needs(Right::run)
      .offers("stopJob")
      .changes(job_stop)
      .takes(dry_run_parameter)
      .guarded(key_and_revision);
  table.post("jobs/{id}/retry", "retry_job", "Retry a batch that has ended")
      .note("Runs again what has not succeeded, and also `stage` with all stages after it.")
      .needs(Right::run)
      .offers("retryJob")
      .changes(retry_of_job)
      .body(shape_of<RetryBody>())
      .guarded(key_and_revision);
  table.post("jobs/{id}/network", "change_job_network", "Change the network of a running batch")
      .needs(Right::run)
      .offers("setJobNetwork")
      .calls("segments aliases links internal")
      .spreads("network");
  table.post("jobs/{id}/scale", "scale_job", "Scale a job of kind service")
      .needs(Right::run)
      .changes(scale_of_service)
      .body(shape_of<ScaleBody>(), "instances")
      .guarded(key_and_revision);
  table.post("uploads", "upload", "Store a file for the tasks of a job")
      .note(
          "Within an hour, name it in a job file: `uploads = [{source = \"NAME\", digest = "
          "\"DIGEST\"}]`.")
      .needs(Right::run)
      .offers("putUploadChunk")
      .by(store_upload)
      .takes(project_parameter)
      .takes({"job", "string", "A job, service or schedule that the caller may run.", true})
      .takes({"role", "string", "The role of that job."})
      .takes({"executable", "boolean", "Tasks may run the file."})
      .body("binary")
      .returns("Uploaded");
}

void add_schedule_routes(RouteTable& table) {
  using Action = wire::ScheduleAction;
  table.subject("Schedules");
  table.get("schedules", "schedules", "List schedules")
      .needs(Right::view)
      .offers("getSchedules")
      .takes(project_parameter)
      .lists("ScheduleRow");
  table.get("schedules/{name}", "schedule", "Describe a schedule").needs(Right::view).calls();
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary)
        .needs(Right::run)
        .offers("changeSchedule")
        .takes(dry_run_parameter)
        .guarded(key_and_revision);
  };
  change("schedules/{name}/pause", "pause_schedule", "Pause a schedule")
      .changes(schedule_action<Action::pause>);
  change("schedules/{name}/resume", "resume_schedule", "Resume a schedule")
      .changes(schedule_action<Action::resume>);
  change("schedules/{name}/run", "run_schedule", "Start a run now")
      .changes(schedule_action<Action::run>)
      .returns("Created");
  change("schedules/{name}/remove", "remove_schedule", "Remove a schedule")
      .changes(schedule_action<Action::remove>);
}

void add_task_routes(RouteTable& table) {
  table.subject("Tasks");
  table.get("tasks", "tasks", "List tasks")
      .needs(Right::view)
      .offers("getTasks")
      .takes(project_parameter)
      .lists("TaskRow");
  table.get("tasks/{framework}/{task}", "task", "Describe a task")
      .needs(Right::view)
      .offers("getTask")
      .forwards(task_query)
      .returns("TaskDetails");
  table.get("tasks/{framework}/{task}/output", "task_output", "Read a part of a task's output")
      .needs(Right::output)
      .offers("readTaskLog")
      .by(WebHandler::output)
      .takes({"file", "=stdout,stderr", "Default: stdout."})
      .takes({"offset", "integer", "A negative offset counts from the end."})
      .takes({"size", "integer", "Reads at most this many bytes, up to 256 KiB."})
      .takes({"wait", "integer", "Waits this many seconds for new output, up to 30."})
      .takes({"container", "string", "One of the task's containers."})
      .returns("OutputPart");
  table.get("tasks/{framework}/{task}/usage", "task_usage", "Measure what a task uses")
      .needs(Right::view)
      .offers("getUsage")
      .by(WebHandler::usage)
      .returns("UsageSample");
  table.get("tasks/{framework}/{task}/files", "files", "List a directory of a sandbox")
      .needs(Right::output)
      .offers("listFiles")
      .by(WebHandler::files)
      .takes(sandbox_path)
      .returns("Directory");
  table.get("tasks/{framework}/{task}/download", "read_file", "Download a file of a sandbox")
      .needs(Right::output)
      .offers("readFile")
      .by(WebHandler::download)
      .takes(sandbox_path)
      .returns("binary");
  table.post("tasks/{framework}/{task}/kill", "kill_task", "Kill a task")
      .needs(Right::kill)
      .offers("killTask")
      .changes(task_kill)
      .guarded(only_key);
  table.get("logs/{name}", "logs", "Stream the output of a task, job or service")
      .note("With `follow`, it includes tasks that start later.")
      .needs(Right::output)
      .calls(
          "follow standard_output standard_error tail since timestamps all_attempts stage "
          "container");
  table.get("log-search", "search_logs", "Search the output of a service, job or project")
      .note(
          "It includes ended tasks, merges the lines by time, and names agents that do not "
          "respond.")
      .needs(Right::output)
      .offers("listLoggedTasks searchLogs")
      .takes(project_parameter)
      .calls(
          "name pattern ignore_case since until tail follow standard_output standard_error "
          "container");
  table.get("usage-history", "usage_history", "Show what tasks have used over time")
      .needs(Right::view)
      .offers("getUsageHistory")
      .takes(project_parameter)
      .calls("job agent since until step");
  table.post("exec/{task}", "exec", "Run a command in a task")
      .note(
          "`task` is an id, an instance such as db.0, or a job or service with one running task. "
          "The response comes when the command has ended; it may print up to 8 MiB.")
      .needs(Right::exec)
      .offers("startExec writeExec readExec controlExec")
      .calls("input environment container")
      .fixes(R"({"output_size_max": 8388608})");
  table.get("usage", "usage", "Measure what all running tasks use").needs(Right::view).calls("job");
}

void add_planning_routes(RouteTable& table) {
  table.subject("Planning");
  table.post("plan", "plan", "Show what a job file or a drain would change")
      .note("With `drain`, it takes no body, and needs `view` for the whole cluster instead.")
      .needs(Right::run)
      .offers("plan")
      .changes(planned_change)
      .takes({"drain", "string", "Agents or attributes, separated by commas: a-1,rack=3."})
      .returns("Plan");
  table.get("why/{name}", "why", "Explain why a task, job or service waits")
      .needs(Right::view)
      .offers("explain")
      .forwards(explanation_query)
      .returns("Reasons");
  table.get("demand", "demand", "List waiting tasks and idle agents")
      .needs(Right::view)
      .by(WebHandler::demand)
      .returns("DemandReport");
}

}  // namespace

void add_workload_routes(RouteTable& table) {
  add_service_routes(table);
  add_deployment_routes(table);
  add_job_routes(table);
  add_schedule_routes(table);
  add_task_routes(table);
  add_planning_routes(table);
}

}  // namespace cluster::gateway
