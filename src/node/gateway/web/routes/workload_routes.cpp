// The routes of services, jobs, schedules and tasks.
#include "api/wire/exec_messages.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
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

void add_service_routes(RouteTable& table) {
  table.subject("Services");
  table.get("services", "services", "List services")
      .sends(wire::GetServices())
      .takes(project_parameter)
      .lists("ServiceRow", WebHandler::services);
  table.post("services", "deploy", "Create a service, or deploy a new version")
      .sends(wire::DeployRequest())
      .changes(deployed_job)
      .takes(dry_run_parameter)
      .takes(force_parameter)
      .returns("DeployedVersion");
  table.get("services/{name}", "service", "Describe a service with its versions")
      .sends(wire::GetServices())
      .by(WebHandler::services)
      .returns("ServiceDetails");
  table.get("services/{name}/instances", "instances", "List the addresses of a service")
      .sends(wire::GetInstances())
      .by(WebHandler::instances)
      .takes({"cursor", "string", "The cursor of the last response."})
      .takes({"wait", "string", "Waits this long for a change after `cursor`, such as 30s."})
      .returns("InstanceList");
  table.get("traffic", "traffic", "Count the connections to services")
      .sends(wire::GetNames())
      .by(WebHandler::traffic)
      .returns("Traffic");
}

void add_deployment_routes(RouteTable& table) {
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary)
        .sends(wire::ChangeServiceRequest())
        .takes(dry_run_parameter);
  };
  change("services/{name}/scale", "scale", "Set the number of instances")
      .changes(scale_of_service)
      .body(shape_of<ScaleBody>(), "instances")
      .takes({"force", "boolean", "Lets an ordered service lose most of its instances at once."});
  change("services/{name}/rollback", "rollback", "Return to an earlier version")
      .note("The default is the last version that served, never a failed one.")
      .changes(rollback_of_service)
      .body(shape_of<RollbackBody>())
      .takes(force_parameter)
      .returns("DeployedVersion");
  change("services/{name}/pause", "pause_deployment", "Pause a deployment");
  change("services/{name}/resume", "resume_deployment", "Resume a deployment");
  change("services/{name}/promote", "promote", "Promote a canary");
  change("services/{name}/cancel", "cancel_deployment", "Undo the current deployment");
  change("services/{name}/restart", "restart", "Replace all instances")
      .changes(restart_of_service)
      .takes(force_parameter)
      .returns("DeployedVersion");
  change("services/{name}/remove", "remove_service", "Remove a service");
}

void add_job_routes(RouteTable& table) {
  table.subject("Jobs");
  table.get("jobs", "jobs", "List jobs")
      .sends(wire::GetJobs())
      .takes(project_parameter)
      .lists("JobRow");
  table.post("jobs", "submit", "Submit a job, or set a schedule")
      .sends(wire::SubmitJobRequest())
      .changes(submitted_job)
      .takes(dry_run_parameter)
      .returns("Submitted");
  table.get("jobs/{id}", "job", "Describe a job with its stages")
      .sends(wire::GetJob())
      .forwards(job_query)
      .returns("JobDetails");
  table.get("jobs/{job}/results", "results", "Read the results of a batch")
      .needs(Right::output)
      .calls("stage allow_missing");
  table.post("jobs/{id}/stop", "stop_job", "Stop a job")
      .sends(wire::StopJobRequest())
      .takes(dry_run_parameter);
  table.post("jobs/{id}/retry", "retry_job", "Retry a batch that has ended")
      .note(
          "Runs again what has not succeeded, and also `stage` with all stages after it. "
          "`stage` may have several names, separated by commas. "
          "`only` (stages), `inputs` and `indexes` choose tasks. `resources`, and the text of a "
          "job "
          "`file` with its `parameters`, correct the job. These also need the permission `view`.")
      .sends(wire::RetryJobRequest())
      .changes(retry_of_job)
      .body(shape_of<RetryBody>());
  table.post("jobs/{id}/scale", "scale_job", "Scale a job of kind service")
      .sends(wire::ChangeServiceRequest())
      .changes(scale_of_service)
      .body(shape_of<ScaleBody>(), "instances");
  table.post("uploads", "upload", "Store a file for the tasks of a job")
      .note(
          "Within an hour, name it in a job file: `uploads = [{source = \"NAME\", digest = "
          "\"DIGEST\"}]`.")
      .sends(wire::PutUploadChunk())
      .guarded({})
      .by(store_upload)
      .takes(project_parameter)
      .takes({"job", "string", "A job, service or schedule that the caller may run.", true})
      .takes({"role", "string", "The role of that job."})
      .takes({"executable", "boolean", "Tasks may run the file."})
      .body("binary")
      .returns("Uploaded");
}

void add_schedule_routes(RouteTable& table) {
  table.subject("Schedules");
  table.get("schedules", "schedules", "List schedules")
      .sends(wire::GetSchedules())
      .takes(project_parameter)
      .lists("ScheduleRow");
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary)
        .sends(wire::ChangeScheduleRequest())
        .takes(dry_run_parameter);
  };
  change("schedules/{name}/pause", "pause_schedule", "Pause a schedule");
  change("schedules/{name}/resume", "resume_schedule", "Resume a schedule");
  change("schedules/{name}/run", "run_schedule", "Start a run now")
      .changes(run_of_schedule)
      .returns("Created");
  change("schedules/{name}/remove", "remove_schedule", "Remove a schedule");
}

void add_task_routes(RouteTable& table) {
  table.subject("Tasks");
  table.get("tasks", "tasks", "List tasks")
      .sends(wire::GetTasks())
      .takes(project_parameter)
      .lists("TaskRow");
  table.get("tasks/{framework}/{task}", "task", "Describe a task")
      .sends(wire::GetTask())
      .forwards(task_query)
      .returns("TaskDetails");
  table.get("tasks/{framework}/{task}/output", "task_output", "Read a part of a task's output")
      .sends(wire::ReadTaskLog())
      .by(WebHandler::output)
      .takes({"file", "=stdout,stderr", "Default: stdout."})
      .takes({"offset", "integer", "A negative offset counts from the end."})
      .takes({"size", "integer", "Reads at most this many bytes, up to 256 KiB."})
      .takes({"wait", "integer", "Waits this many seconds for new output, up to 30."})
      .takes({"container", "string", "One of the task's containers."})
      .returns("OutputPart");
  table.get("tasks/{framework}/{task}/usage", "task_usage", "Measure what a task uses")
      .sends(wire::GetUsage())
      .by(WebHandler::usage)
      .returns("UsageSample");
  table.get("tasks/{framework}/{task}/files", "files", "List a directory of a sandbox")
      .sends(wire::ListFiles())
      .by(WebHandler::files)
      .takes(sandbox_path)
      .returns("Directory");
  table.get("tasks/{framework}/{task}/download", "read_file", "Download a file of a sandbox")
      .sends(wire::ReadFile())
      .by(WebHandler::download)
      .takes(sandbox_path)
      .returns("binary");
  table.post("tasks/{framework}/{task}/kill", "kill_task", "Kill a task")
      .sends(wire::KillTaskRequest());
  table.post("exec/{task}", "exec", "Run a command in a task")
      .note(
          "`task` is an id, an instance such as db.0, or a job or service with one running task. "
          "The response comes when the command has ended; it may print up to 8 MiB.")
      .sends(wire::StartExec())
      .guarded({})
      .calls("input environment container")
      .fixes(R"({"output_size_max": 8388608})");
}

void add_exec_session_routes(RouteTable& table) {
  table.post("exec/{task}/start", "start_exec", "Start an interactive command in a task")
      .note(
          "Request its output within 30 seconds, or it is ended. Only requests with the same "
          "credentials can use the session.")
      .needs(Right::exec)
      .calls("terminal size environment container")
      .in_exec_session(ExecStep::start);
  const auto use = [&](const char* path, const char* id, const char* summary,
                       ExecStep step = ExecStep::control) -> RouteTable& {
    return table.post(path, id, summary)
        .needs(Right::exec)
        .calls()
        .spreads("session")
        .in_exec_session(step);
  };
  use("exec-sessions/{id}/output", "exec_output", "Stream the output of a command", ExecStep::read)
      .note("The last event has the exit status. Closing the response ends the command.");
  use("exec-sessions/{id}/input", "write_exec", "Write to the input of a command")
      .note("Waits while the command does not read. Cancelling the request ends the command.");
  use("exec-sessions/{id}/close-input", "close_exec_input", "End the input of a command");
  use("exec-sessions/{id}/resize", "resize_exec", "Resize the terminal of a command");
  use("exec-sessions/{id}/signal", "signal_exec", "Send a signal to a command");
}

void add_planning_routes(RouteTable& table) {
  table.subject("Planning");
  table.post("plan", "plan", "Show what a job file or a drain would change")
      .note("With `drain`, it takes no body, and needs `view` for the whole cluster instead.")
      .sends(wire::PlanRequest())
      .changes(planned_change)
      .takes({"drain", "string", "Agents or attributes, separated by commas: a-1,rack=3."})
      .takes({"show_values", "boolean", "With `exec`, shows values that look like credentials."})
      .returns("Plan");
  table.get("why/{name}", "why", "Explain why a task, job or service waits")
      .sends(wire::GetExplanation())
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
  add_exec_session_routes(table);
  add_planning_routes(table);
}

}  // namespace cluster::gateway
