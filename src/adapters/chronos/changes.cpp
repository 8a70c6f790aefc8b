#include "adapters/chronos/changes.hpp"

#include <optional>
#include <utility>

#include "adapters/chronos/job_conversion.hpp"
#include "adapters/chronos/reading.hpp"
#include "adapters/marathon/routes.hpp"
#include "api/model/project_scope.hpp"
#include "cluster/project_names.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "node/gateway/option_names.hpp"

namespace cluster::chronos {
namespace {

using gateway::HttpRequest;
using gateway::HttpResponse;
using marathon::refusal;
using wire::ScheduleAction;

bool is_definition(const HttpRequest& request, const RequestPath& path) {
  return (path.kind == "iso8601" || path.kind == "dependency") &&
         (request.method == "POST" || request.method == "PUT");
}

std::optional<ScheduleRecord> find_schedule(const ClusterState& state, const std::string& name) {
  const auto record = documents::schedules.find(state, name);
  return record ? std::optional(*record) : std::nullopt;
}

wire::AdminBody change_of(const std::string& schedule, ScheduleAction action) {
  return wire::ChangeScheduleRequest{.name = schedule, .action = action};
}

// `follows`: the job runs after others.
Plan plan_definition(const ClusterState& state, const std::string& body, bool follows, WallTime now,
                     const std::string& project) {
  const auto definition = parse_json(body);
  if (!definition) return refusal(400, "Invalid JSON: " + definition.error().context);
  ConvertedJob converted = convert_job(*definition, now);
  if (follows && converted.parents.empty()) {
    converted.findings.push_back({"/parents", "are missing: name the jobs after which it runs"});
  } else if (!follows && !converted.parents.empty()) {
    converted.findings.push_back(
        {"/parents", "are refused; send the job to /v1/scheduler/dependency"});
  }
  for (const std::string& parent : converted.parents) {
    const std::optional<ScheduleRecord> known =
        find_schedule(state, qualified_name(project, schedule_name(parent)));
    if (!known || job_of_schedule(*known) == parent) continue;
    converted.findings.push_back({"/parents", "have '" + parent + "', which is no job"});
  }
  const std::string refusals = refusals_text(converted.findings, {.root = "the job", .step = '/'});
  if (!refusals.empty()) return refusal(400, refusals);
  const std::string job = std::exchange(converted.job.name, schedule_name(converted.job.name));
  if (!project.empty()) {
    converted.job.schedule = converted.schedule;  // It names the parents.
    converted.job = *qualified(converted.job, project);
    converted.schedule = std::exchange(converted.job.schedule, {});
  }
  const std::string& schedule = converted.job.name;
  const std::optional<ScheduleRecord> known = find_schedule(state, schedule);
  if (known && job_of_schedule(*known) != job) {
    return refusal(409, "'" + job + "' would be the schedule " + schedule + ", which is that of '" +
                            job_of_schedule(*known) + "'; choose another name");
  }
  wire::DeployRequest deploy{
      .job = std::move(converted.job), .settings = {}, .schedule = std::move(converted.schedule)};
  if (!converted.is_disabled) deploy.start_grace = converted.start_grace;
  deploy.settings.notes[job_note] = printed(*definition);
  Changes changes{.notes = std::move(converted.findings)};
  const std::string name = deploy.job.name;
  const bool was_disabled = known && known->is_paused;
  // A job that was disabled stays so until it is replaced, and one that is disabled now runs no
  // more.
  if (known && converted.is_disabled && !was_disabled) {
    changes.requests.push_back(change_of(name, ScheduleAction::pause));
  }
  changes.requests.emplace_back(std::move(deploy));
  if (!known && converted.is_disabled) {
    changes.requests.push_back(change_of(name, ScheduleAction::pause));
  }
  if (was_disabled && !converted.is_disabled) {
    changes.requests.push_back(change_of(name, ScheduleAction::resume));
  }
  return changes;
}

}  // namespace

std::string schedule_of_request(const HttpRequest& request, const RequestPath& path) {
  if (!is_definition(request, path)) return schedule_name(path.job);
  const Json name = field_in(parse_object(request.body), "name");
  return name.is_string() ? schedule_name(name.get<std::string>()) : "";
}

http::KnownParameters parameters_of_changes() {
  return {.strings = {"arguments"}, .is_option = gateway::is_option_name};
}

Plan plan_request(const ClusterState& state, const HttpRequest& request, const RequestPath& path,
                  WallTime now, const std::string& project) {
  const std::string problem = http::problem_of_parameters(request, parameters_of_changes());
  if (!problem.empty()) return refusal(400, problem);
  if (is_definition(request, path)) {
    return plan_definition(state, request.body, path.kind == "dependency", now, project);
  }
  if (path.kind == "job/success") {
    return refusal(501,
                   "A run cannot be marked as successful; use `cluster retry`, or start the jobs "
                   "that follow it");
  }
  const bool is_trigger = path.kind == "job" && request.method == "PUT";
  const bool is_removal = path.kind == "job" && request.method == "DELETE";
  const bool is_kill = path.kind == "task/kill" && request.method == "DELETE";
  if (!is_trigger && !is_removal && !is_kill) {
    static const std::map<std::string, std::string> methods{{"job", "GET, PUT, DELETE"},
                                                            {"task/kill", "DELETE"},
                                                            {"iso8601", "POST, PUT"},
                                                            {"dependency", "POST, PUT"},
                                                            {"jobs", "GET"}};
    if (methods.contains(path.kind))
      return marathon::method_refusal(request, methods.at(path.kind));
    return refusal(404, "There is no " + request.method + " " + request.path);
  }
  const std::string schedule = qualified_name(project, schedule_name(path.job));
  const auto known = find_schedule(state, schedule);
  if (!known || job_of_schedule(*known) != path.job) {
    return refusal(404, "Job '" + path.job + "' not found");
  }
  Changes changes;
  if (is_removal) changes.requests.push_back(change_of(schedule, ScheduleAction::remove));
  if (is_trigger) {
    const auto arguments = request.parameters.find("arguments");
    if (arguments != request.parameters.end() && !arguments->second.empty()) {
      return refusal(400,
                     "A run has the arguments of its job; change the job, or use a job file "
                     "with parameters");
    }
    changes.requests.push_back(change_of(schedule, ScheduleAction::run));
  }
  if (is_kill) {
    for (const std::string& run : schedules::runs_going_on(state, *known)) {
      changes.requests.emplace_back(wire::StopJobRequest{.job = JobId(run)});
    }
  }
  return changes;
}

}  // namespace cluster::chronos
