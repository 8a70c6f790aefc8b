// Requests that submit and stop jobs, or wait for them.
#include <algorithm>
#include <memory>
#include <utility>

#include "api/model/failure_hook.hpp"
#include "api/model/hidden_values.hpp"
#include "api/model/job_network.hpp"
#include "api/model/job_settings.hpp"
#include "api/wire/spec_codec.hpp"
#include "api/wire/task_messages.hpp"
#include "master/operator/requests/deploy_requests.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/operator/requests/request_table.hpp"
#include "master/service_rules/image_mounts.hpp"
#include "master/service_rules/route_claims.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/task_inputs.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::operators {
namespace {

wire::AdminBody other_job(const JobId& job) {
  return failure(Errc::already_exists, "job " + job.value() + " exists with another spec");
}

RequestNeeds needs_for(const Context& context, const wire::GetJob& get) {
  return needs("see job " + get.job.value(), Right::view,
               registry::object_of(context.state, get.job));
}

bool is_awaited_change(const JobRecord& job, const wire::GetJob& get) {
  return job.revision > get.after && (!get.until_end || is_terminal(job.state));
}

void get_job(const Call& call, const wire::GetJob& get) {
  const JobRecord* job = call.state.find(get.job);
  if (!job) return call.reply(no_job(get.job));
  const Duration wait = std::min(get.wait, call.backlog.limits.job_wait_max);
  if (wait > Duration::zero()) call.backlog.abandoned.on_wait(get.job, call.at.now + wait);
  if (is_awaited_change(*job, get)) return call.query();
  call.query_when(get.wait, [&state = call.state, get](const ClusterEvent& event) {
    if (event.job != get.job) return false;
    const JobRecord* now = state.find(get.job);
    return now == nullptr || is_awaited_change(*now, get);
  });
}

RequestNeeds needs_for(const Context& context, const wire::SubmitJobRequest& submit) {
  const std::string& id = submit.job.id.value();
  RequestNeeds all = needs_to_run("submit job " + id, submit.job, id);
  // The job shows how those have ended.
  for (const std::string& text : submit.job.settings.after_jobs) {
    const auto other = parse_job_dependency(text);
    if (other) all.needs.push_back({Right::view, registry::object_of(context.state, other->job)});
  }
  return all;
}

// Returns the valid job that the request stores. If its image could not be looked up and has a
// VOLUME, agents refuse its tasks rather than lose their data.
Result<JobSpec> job_to_store(const ClusterState& state, const wire::SubmitJobRequest& submit) {
  const auto checked = [](Result<JobSpec> job) -> Result<JobSpec> {
    const std::string problem = job ? problem_of(*job) : "";
    return problem.empty() ? std::move(job) : Error{Errc::invalid_argument, problem};
  };
  auto job = checked(with_inherited_hook(submit.job));
  if (!job || !job->stages.front().settings.image_volumes) return job;
  return checked(services::with_image_mounts(
      {.job = *job, .settings = {}, .image_volumes = submit.image_volumes},
      registry::find_service_volumes(state, job->name), nullptr));
}

void submit_job(const Call& call, const wire::SubmitJobRequest& submit) {
  auto job = job_to_store(call.state, submit);
  if (!job) return call.reply(wire::Failure{job.error()});
  const JobSpec& spec = *job;
  if (const JobRecord* known = call.state.find(spec.id)) {
    return call.reply(known->spec == spec || known->spec == submit.job ? wire::Done{}
                                                                       : other_job(spec.id));
  }
  if (!call.is_allowed(spec)) return;
  if (!spec.service.empty()) {
    return call.fail(Errc::invalid_argument,
                     "a version of a service is made with `cluster deploy`");
  }
  if (spec.stages.front().settings.ordered) {
    return call.fail(Errc::invalid_argument,
                     "an ordered service has versions; use `cluster deploy`");
  }
  if (const auto taken = services::problem_of_job_claims(call.state, spec); !taken.empty())
    return call.fail(taken.as(Errc::already_exists));
  if (auto stored = registry::check_uploads(call.state, spec); !stored) {
    return call.reply(wire::Failure{std::move(stored).error()});
  }
  if (!call.may_grow(registry::growth_by_job(spec))) return;
  const auto sent = std::make_shared<const JobSpec>(*std::move(job));  // It may take many MiB.
  call.propose("submit job " + sent->id.value(), SubmitJob{.job = *sent, .at = call.at.wall},
               [&state = call.state, sent](const std::string& why) -> wire::AdminBody {
                 // A tool that lost its connection may have sent the same request twice.
                 const JobRecord* known = state.find(sent->id);
                 if (!known) return failure(Errc::invalid_argument, why);
                 return known->spec == *sent ? wire::Done{} : other_job(sent->id);
               });
}

RequestNeeds needs_for(const Context& context, const wire::StopJobRequest& stop) {
  return needs("stop job " + stop.job.value(), Right::run,
               registry::object_of(context.state, stop.job));
}

RequestNeeds needs_for(const Context& context, const wire::AbortJobRequest& request) {
  return needs_for(context, wire::StopJobRequest{request.job});
}

void propose_job_stop(const Call& call, const wire::StopJobRequest& stop, bool skips_cleanup) {
  const JobRecord* job = call.state.find(stop.job);
  if (!job && call.state.documents().contains(document_of_service(stop.job.value()))) {
    if (!call.has_feature(FeatureId::services)) return;
    return call.table.change_service(
        call, wire::ChangeServiceRequest{.name = stop.job.value(),
                                         .action = wire::ServiceAction::remove});
  }
  if (!job) return call.reply(no_job(stop.job));
  if (!job->spec.service.empty() &&
      call.state.documents().contains(document_of_service(job->spec.service))) {
    if (!call.has_feature(FeatureId::services)) return;
    return call.fail(Errc::invalid_argument, "job " + stop.job.value() +
                                                 " is a version of service " + job->spec.service +
                                                 "; stop or roll back the service");
  }
  if (job->state != JobState::active || (job->is_stopped && !skips_cleanup))
    return call.reply(wire::Done{});
  const std::string how = skips_cleanup ? " without clean-up" : "";
  call.propose("stop job " + stop.job.value() + how,
               StopJob{.job = stop.job,
                       .reason = "stopped by an operator" + how,
                       .at = call.at.wall,
                       .skips_cleanup = skips_cleanup},
               // The job has ended in the meantime.
               refusal_is_done);
}

void stop_job(const Call& call, const wire::StopJobRequest& stop) {
  propose_job_stop(call, stop, false);
}

void abort_job(const Call& call, const wire::AbortJobRequest& request) {
  propose_job_stop(call, {request.job}, true);
}

RequestNeeds needs_for(const Context& context, const wire::SetJobNetwork& set) {
  return needs("change the network of job " + set.job.value(), Right::run,
               registry::object_of(context.state, set.job));
}

std::string problem_of_job_network(const ClusterState& state, const JobRecord& job,
                                   const JobNetwork& wanted) {
  JobSpec spec = job.spec;
  NetworkSettings& network = spec.stages.front().settings.network;
  if (job.state != JobState::active || spec.kind != JobKind::batch || spec.stages.size() != 1 ||
      network.mode != NetworkMode::cluster)
    return "only an active batch with one stage and the network mode cluster can change its "
           "network";
  const auto has_address = [&](const JobTask& one) {
    const TaskRecord* task = state.find(TaskKey{jobs_framework(), one.task});
    return task != nullptr && task->details->address != 0;
  };
  if (wanted.internal && !network.internal && !std::ranges::all_of(job.tasks.front(), has_address))
    return "only running tasks with an address can be isolated, and agents without root give none";
  network = with_job_network(network, wanted);
  network.publish.clear();  // The job has claimed these already.
  const std::string problem = problem_of(spec);
  return problem.empty() ? services::problem_of_job_claims(state, spec).text : problem;
}

// A stored job may be retried, so its document stays.
void remove_stale_job_networks(const Call& call) {
  for (const DocumentRecord* row : documents::job_networks.rows(call.state)) {
    if (call.state.find(job_of_network_document(row->name)) == nullptr)
      call.effects.propose(RemoveDocument{.name = row->name, .replaces = row->revision});
  }
}

void set_job_network(const Call& call, const wire::SetJobNetwork& set) {
  const JobRecord* job = call.state.find(set.job);
  if (job == nullptr) return call.reply(no_job(set.job));
  const auto given = parse_job_network(set.network);
  if (!call.is_valid(given ? problem_of_job_network(call.state, *job, given->network)
                           : given.error().context) ||
      !call.has_room())
    return;
  remove_stale_job_networks(call);
  const Bytes value(to_json(JobNetworkRecord{given->network, submission_stamp(*job)}));
  call.change_document(document_of_job_network(set.job),
                       "change the network of job " + set.job.value(),
                       [value](const DocumentRecord*) { return ChangedDocument{value}; });
}

wire::AdminBody job_row(const View& view, const wire::GetJob& request,
                        const registry::CallerRights& rights) {
  const JobRecord* record = view.state.jobs.get(request.job);
  if (record == nullptr) return no_job(request.job);
  wire::JobAnswer response{*record};
  if (!rights.allows(Right::exec, registry::object_of(record->spec)))
    hide_values(response.job.spec);
  if (rights.allows(Right::output, registry::object_of(record->spec))) return response;
  for (JobTasks& tasks : response.job.tasks) {
    JobTasks without_results;
    tasks.for_each_run([&](std::size_t, std::size_t count, JobTask task) {
      task.output = StageOutput{.agent = task.output->agent, .result = {}};
      without_results.append(count, task);
    });
    tasks = std::move(without_results);
  }
  return response;
}

void add_defaults(const Context& context, wire::SubmitJobRequest& request) {
  complete_job(request.job, context.request, context.state);
}

void started_jobs(const ClusterState&, const wire::SubmitJobRequest& request,
                  const OnStartedJob& each) {
  each({request.job, request.job.id.value(), StartedJob::Origin::given});
}

}  // namespace

RequestNeeds needs_to_run(std::string what, const JobSpec& job, const std::string& name) {
  const AccessObject object{.role = role_of(job), .job = name, .is_job = true};
  RequestNeeds all = needs(std::move(what), Right::run, object);
  for (const StageSpec& stage : job.stages) {
    std::ranges::copy(registry::needs_of(stage.settings, object), std::back_inserter(all.needs));
  }
  return all;
}

RequestKind handle_with(Handler<wire::GetJob> handler) {
  return handler.needs<needs_for>().performs<get_job>().answers<job_row>();
}
RequestKind handle_with(Handler<wire::SubmitJobRequest> handler) {
  return handler.completes<add_defaults>()
      .starts<started_jobs>()
      .needs<needs_for>()
      .performs<submit_job>();
}
RequestKind handle_with(Handler<wire::AbortJobRequest> handler) {
  return handler.needs<needs_for>().performs<abort_job>();
}
RequestKind handle_with(Handler<wire::StopJobRequest> handler) {
  return handler.needs<needs_for>().performs<stop_job>();
}
RequestKind handle_with(Handler<wire::SetJobNetwork> handler) {
  return handler.needs<needs_for>().performs<set_job_network>();
}

}  // namespace cluster::operators
