// Requests that retry, correct, hold and throttle batches.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/format.hpp"
#include "api/model/job_graph.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/text.hpp"
#include "master/operator/requests/deploy_requests.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/operator/requests/request_table.hpp"
#include "master/service_rules/route_claims.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster::operators {
namespace {

std::string problem_of_named_stages(const ClusterState& state, const JobRecord& job,
                                    const std::string& list,
                                    const std::vector<ChosenTasks>& chosen) {
  std::vector<std::string> named = stages_in_list(list);
  if (named.size() > 1 && state.format() < registry::format_of_safe_defaults)
    return "the masters are being upgraded; name only one stage until that is done";
  const auto risk = risk_of_retry(job, named, chosen);
  if (!risk) return {};
  named.push_back(risk->cleanup->name);
  return fmt::format(
      "the {0} {1} has run, and may have undone stages that would not run again; "
      "`cluster retry {2} --stage {3}` repeats them. If their work is intact, name the {0} too: "
      "--stage {4}",
      kind_by_condition(*risk->cleanup) == StageKind::cleanup ? "clean-up" : "handler",
      risk->cleanup->name, job.spec.id.value(), fmt::join(risk->stages, ","),
      fmt::join(named, ","));
}

// If it returns false, it has failed the request.
bool may_run_batch_again(const Call& call, const JobRecord& job, const JobSpec& spec,
                         const std::string& stages, const std::vector<ChosenTasks>& chosen) {
  if (!call.is_valid(problem_of_named_stages(call.state, job, stages, chosen))) return false;
  if (auto stored = registry::check_uploads(call.state, spec); !stored) {
    call.fail(std::move(stored).error());
    return false;
  }
  registry::ClusterSize growth = registry::growth_by_job(spec);
  if (!job.has_safe_defaults) growth.job_bytes = 0;  // It was accepted without that limit.
  return call.is_allowed(spec) && (!is_terminal(job.state) || call.may_grow(growth));
}

RequestNeeds needs_for(const Context& context, const wire::RetryJobRequest& retry) {
  return needs("retry job " + retry.job.value(), Right::run,
               registry::object_of(context.state, retry.job));
}

void started_jobs(const ClusterState& state, const wire::RetryJobRequest& request,
                  const OnStartedJob& each) {
  if (const JobRecord* job = state.find(request.job))
    each({job->spec, request.job.value(), StartedJob::Origin::retried});
}

void retry_job(const Call& call, const wire::RetryJobRequest& retry) {
  const JobRecord* job = call.state.find(retry.job);
  if (job == nullptr) return call.reply(no_job(retry.job));
  if (!may_run_batch_again(call, *job, job->spec, retry.stage, {})) return;
  call.propose("retry job " + retry.job.value(),
               RetryJob{.job = retry.job, .stage = retry.stage, .at = call.at.wall});
}

// Names what differs apart from the submitter, but no values, which may be secret.
std::set<std::string> corrected_parts(const JobSpec& stored, JobSpec spec) {
  std::set<std::string> parts;
  const auto undo = [&](const char* name, auto& given, const auto& before) {
    if (std::exchange(given, before) != before) parts.insert(name);
  };
  for (std::size_t i = 0; i < std::min(spec.stages.size(), stored.stages.size()); ++i) {
    StageSpec& stage = spec.stages[i];
    const StageSpec& was = stored.stages[i];
    stage.settings.submitter = was.settings.submitter;
    undo("resources", stage.resources, was.resources);
    undo("command", stage.command, was.command);
    undo("command", stage.commands, was.commands);
    undo("image", stage.settings.image, was.settings.image);
    undo("secrets", stage.settings.secrets, was.settings.secrets);
    undo("uploads", stage.settings.uploads, was.settings.uploads);
  }
  if (spec != stored) parts.insert("settings");
  return parts;
}

void add_defaults(const Context& context, wire::RerunJobRequest& request) {
  if (!request.spec) return;
  JobSpec& spec = *request.spec;
  complete_job(spec, context.request, context.state);
  const JobRecord* job = context.state.find(request.job);
  if (job == nullptr) return;
  // An operator who only gives a job more memory must not lend it their rights.
  std::set<std::string> parts = corrected_parts(job->spec, spec);
  parts.erase("resources");
  for (std::size_t i = 0; parts.empty() && i < spec.stages.size(); ++i)
    spec.stages[i].settings.submitter = job->spec.stages[i].settings.submitter;
}

RequestNeeds needs_for(const Context& context, const wire::RerunJobRequest& rerun) {
  RequestNeeds all = needs_for(context, wire::RetryJobRequest{.job = rerun.job});
  if (!rerun.spec) return all;
  const RequestNeeds more = needs_to_run("", *rerun.spec, rerun.job.value());
  all.needs.insert(all.needs.end(), more.needs.begin(), more.needs.end());
  return all;
}

void started_jobs(const ClusterState& state, const wire::RerunJobRequest& request,
                  const OnStartedJob& each) {
  if (!request.spec) return started_jobs(state, wire::RetryJobRequest{.job = request.job}, each);
  each({*request.spec, request.job.value(), StartedJob::Origin::given});
}

std::string audit_text_of_rerun(const JobSpec& stored, const wire::RerunJobRequest& rerun) {
  std::string text = "retry job " + rerun.job.value();
  std::size_t tasks = 0;
  for (const ChosenTasks& some : rerun.chosen) tasks += some.count;
  if (tasks > 0) text += " for " + count_of(tasks, "chosen task");
  if (!rerun.spec) return text;
  const char* separator = " with changed ";
  for (const std::string& part : corrected_parts(stored, *rerun.spec))
    text += std::exchange(separator, ", ") + part;
  return text;
}

void rerun_job(const Call& call, const wire::RerunJobRequest& rerun) {
  const JobRecord* job = call.state.find(rerun.job);
  if (job == nullptr) return call.reply(no_job(rerun.job));
  if (rerun.spec) {
    if (!call.is_valid(problem_of(*rerun.spec))) return;
    const auto taken = services::problem_of_job_claims(call.state, *rerun.spec);
    if (!taken.empty()) return call.fail(taken.as(Errc::already_exists));
  }
  if (!may_run_batch_again(call, *job, rerun.spec ? *rerun.spec : job->spec, rerun.stage,
                           rerun.chosen))
    return;
  call.propose(audit_text_of_rerun(job->spec, rerun),
               RerunJob{rerun.job, rerun.stage, rerun.chosen, rerun.spec, call.at.wall});
}

std::string audit_text_of_pace(const PaceJob& change) {
  const std::string job = "job " + change.job.value();
  if (change.action == PaceJob::Action::hold) return "hold " + job;
  if (change.action == PaceJob::Action::resume) return "resume " + job;
  return "throttle " + job + " to " + std::to_string(change.running_max) +
         (change.stage.empty() ? "" : " in stage " + change.stage);
}

RequestNeeds needs_for(const Context& context, const wire::PaceJobRequest& pace) {
  return needs(audit_text_of_pace(pace.change), Right::run,
               registry::object_of(context.state, pace.change.job));
}

void pace_job(const Call& call, const wire::PaceJobRequest& pace) {
  const PaceJob& change = pace.change;
  if (call.state.find(change.job) == nullptr) return call.reply(no_job(change.job));
  call.propose(audit_text_of_pace(change), change);
}

std::string audit_text_of_download(const NoteDownload& note) {
  return "confirm the download of the outputs of job " + note.job.value();
}

RequestNeeds needs_for(const Context& context, const wire::NoteDownloadRequest& request) {
  return needs(audit_text_of_download(request.note), Right::run,
               registry::object_of(context.state, request.note.job));
}

void note_download(const Call& call, const wire::NoteDownloadRequest& request) {
  if (call.state.find(request.note.job) == nullptr) return call.reply(no_job(request.note.job));
  call.propose(audit_text_of_download(request.note), request.note);
}

}  // namespace

RequestKind handle_with(Handler<wire::RetryJobRequest> handler) {
  return handler.starts<started_jobs>().needs<needs_for>().performs<retry_job>();
}
RequestKind handle_with(Handler<wire::RerunJobRequest> handler) {
  return handler.completes<add_defaults>()
      .starts<started_jobs>()
      .needs<needs_for>()
      .performs<rerun_job>();
}
RequestKind handle_with(Handler<wire::PaceJobRequest> handler) {
  return handler.needs<needs_for>().performs<pace_job>();
}
RequestKind handle_with(Handler<wire::NoteDownloadRequest> handler) {
  return handler.needs<needs_for>().performs<note_download>();
}

}  // namespace cluster::operators
