#include "operator/requests.hpp"

#include <algorithm>
#include <utility>

#include "base/task/secret_name.hpp"
#include "base/task/task_settings_json.hpp"
#include "master/saturating.hpp"
#include "operator/access.hpp"
#include "operator/queries/queries.hpp"
#include "operator/queries/task_query.hpp"
#include "operator/simple_changes.hpp"
#include "registry/state/format.hpp"
#include "registry/state/holdings.hpp"
#include "wire/admin_messages.hpp"
#include "wire/spec_codec.hpp"

namespace cluster::operators {
namespace {

wire::AdminBody other_job(const JobId& job) {
  return failure(Errc::already_exists, "job " + job.value() + " exists with another spec");
}

}  // namespace

void Requests::on(master::Timestamp at, master::Core& core, Request request, Reply reply,
                  master::Effects& effects) {
  if (find_query(request.body) != nullptr &&
      !request.body.is<wire::GetJob, wire::GetTask, wire::GetServices>()) {
    return queries_.push_back(
        {.body = std::move(request.body),
         .reply = std::move(reply),
         .rights = registry::AccessControl(state_).rights_of(request.caller)});
  }
  const Call call{at, core, request, reply, effects};
  request.body.visit([&](const auto& body) { on(call, body); });
}

template <class Other>
void Requests::on(const Call& call, const Other& request) {
  if constexpr (IsSimpleChange<Other>) {
    return on(call, change_of(request, state_, call.at.wall));
  }
  constexpr bool is_for_agent = In<Other, wire::AgentRequests>;
  call.reply(is_for_agent ? failure(Errc::invalid_argument,
                                    "this is a request for an agent; here is a master")
                          : failure(Errc::protocol, "this is no request that a master answers"));
}

void Requests::on(const Call& call, SimpleChange change) {
  if (!change.problem.empty()) {
    return call.reply(failure(Errc::invalid_argument, std::move(change.problem)));
  }
  if (change.answer) return call.reply(*std::move(change.answer));
  if (!has_format(call, change.format)) return;
  propose(call, std::move(change.what), std::move(change.command), std::move(change.on_refused));
}

void Requests::on(const Call& call, const wire::GetJob& get) {
  const JobRecord* job = state_.find(get.job);
  if (!job) return call.reply(no_job(get.job));
  const Duration wait = std::min(get.wait, limits_.job_wait_max);
  if (job->revision > get.after || wait <= Duration::zero()) {
    return queries_.push_back({get, call.reply, {}});
  }
  if (!has_room(call)) return;
  jobs_.push_back({.request = get,
                   .until = master::saturating_add(call.at.now, wait),
                   .reply = call.reply,
                   .cancel = call.request.cancel});
}

void Requests::on(const Call& call, const wire::GetTask& get) {
  registry::CallerRights rights = registry::AccessControl(state_).rights_of(call.request.caller);
  const auto key = find_task(state_, rights, get.task);
  if (!key && key.error().code == Errc::not_found) {  // Perhaps it waits for its launch.
    return queries_.push_back({get, call.reply, std::move(rights)});
  }
  if (!key) return call.reply(wire::Failure{key.error()});
  call.reply(answer(state_, call.core, rights, *key));
}

void Requests::on(const Call& call, const wire::SubmitJobRequest& submit) {
  const JobSpec& spec = submit.job;
  if (std::string problem = problem_of(spec); !problem.empty()) {
    return call.reply(failure(Errc::invalid_argument, std::move(problem)));
  }
  if (const JobRecord* known = state_.find(spec.id)) {
    return call.reply(known->spec == spec ? wire::Done{} : other_job(spec.id));
  }
  if (!has_format(call, format_for(spec)) || !is_allowed(call, spec)) return;
  if (!spec.service.empty()) {
    return call.reply(
        failure(Errc::invalid_argument, "a version of a service is made with `cluster deploy`"));
  }
  if (spec.stages.front().settings.ordered) {
    return call.reply(
        failure(Errc::invalid_argument, "an ordered service has versions; use `cluster deploy`"));
  }
  propose(call, "submit job " + spec.id.value(), SubmitJob{.job = spec, .at = call.at.wall},
          [this_state = &state_, spec](const std::string& why) -> wire::AdminBody {
            // A tool that lost its connection may have sent the same request twice.
            const JobRecord* known = this_state->find(spec.id);
            if (!known) return failure(Errc::invalid_argument, why);
            return known->spec == spec ? wire::Done{} : other_job(spec.id);
          });
}

void Requests::on(const Call& call, const wire::StopJobRequest& stop) {
  const JobRecord* job = state_.find(stop.job);
  if (!job && state_.documents().contains(document_of_service(stop.job.value()))) {
    return on(call, wire::ChangeServiceRequest{.name = stop.job.value(),
                                               .action = wire::ServiceAction::remove});
  }
  if (!job) return call.reply(no_job(stop.job));
  if (!job->spec.service.empty() &&
      state_.documents().contains(document_of_service(job->spec.service))) {
    return call.reply(
        failure(Errc::invalid_argument, "job " + stop.job.value() + " is a version of service " +
                                            job->spec.service + "; stop or roll back the service"));
  }
  if (job->state != JobState::active) return call.reply(wire::Done{});
  propose(call, "stop job " + stop.job.value(),
          StopJob{.job = stop.job, .reason = "stopped by an operator", .at = call.at.wall},
          // The job has ended in the meantime.
          [](const std::string&) { return wire::Done{}; });
}

void Requests::on(const Call& call, const wire::KillTaskRequest& kill) {
  const registry::AccessControl access(state_);
  const Caller& caller = call.request.caller;
  std::vector<TaskKey> found;
  std::string refusal;  // For a task that the caller may see, but not kill.
  for (const auto& [framework, record] : state_.frameworks()) {
    const TaskKey key{framework, kill.task};
    const bool is_named = kill.framework.empty() || kill.framework == framework;
    if (!is_named || !call.core.is_alive(key)) continue;
    // Until its launch is committed, nobody knows the job of a task.
    const AccessObject object =
        state_.find(key) ? registry::object_of(state_, key) : registry::object_of(record);
    if (access.allows(caller, Right::kill, object)) {
      found.push_back(key);
    } else if (access.allows(caller, Right::view, object)) {
      refusal = access.refusal(caller, Right::kill, object);
    }
  }
  if (found.empty() && !refusal.empty()) {
    return call.reply(failure(Errc::permission, std::move(refusal)));
  }
  if (found.empty()) {
    return call.reply(
        failure(Errc::not_found, "no task " + kill.task.value() + " is running or about to"));
  }
  if (found.size() > 1) {
    std::string frameworks;
    for (const TaskKey& key : found) frameworks += " " + key.framework.value();
    return call.reply(failure(
        Errc::invalid_argument,
        "several frameworks have a task " + kill.task.value() + "; name one of" + frameworks));
  }
  const TaskKey& key = found.front();
  if (const TaskRecord* record = state_.find(key); record && record->kill_requested) {
    call.core.repeat_kill(key, call.effects);
    return call.reply(wire::Done{});
  }
  // If the task is just being launched, its launch is applied before this command.
  propose(call, "kill task " + key.framework.value() + "/" + key.task.value(), KillTask{key},
          // The task has ended in the meantime, or could not be launched.
          [](const std::string&) { return wire::Done{}; });
}

void Requests::on(const Call& call, const wire::RemoveFrameworkRequest& remove) {
  const FrameworkId& id = remove.framework;
  if (id == jobs_framework()) {
    return call.reply(
        failure(Errc::permission, "the cluster's own framework can't be removed; stop its jobs"));
  }
  const FrameworkRecord* framework = state_.find(id);
  const bool is_found = framework != nullptr &&
                        framework->state != FrameworkRecord::State::removed &&
                        registry::AccessControl(state_).allows(
                            call.request.caller, Right::framework, registry::object_of(*framework));
  if (!is_found) {
    return call.reply(failure(Errc::not_found, "no framework " + id.value()));
  }
  propose(call, "remove framework " + id.value(),
          RemoveFramework{.framework = id, .at = call.at.wall},
          // It was removed in the meantime.
          [](const std::string&) { return wire::Done{}; });
}

bool Requests::has_secrets(const Call& call) const {
  if (!has_format(call, registry::format_of_secrets)) return false;
  if (secrets_) return true;
  call.reply(failure(Errc::failed,
                     "the leading master has no key for secrets; start all masters with "
                     "--secrets-key FILE"));
  return false;
}

void Requests::on(const Call& call, const wire::SetSecretRequest& set) {
  if (!has_secrets(call)) return;
  std::string problem = rules::problem_of_secret_name("the secret's name", set.name);
  if (problem.empty() && set.value.size() > rules::secret_size_max) {
    problem = "the value has " + std::to_string(set.value.size()) + " bytes; the most is " +
              std::to_string(rules::secret_size_max);
  }
  if (!problem.empty()) return call.reply(failure(Errc::invalid_argument, std::move(problem)));
  auto value = secrets_->seal(set.name, set.value.view());
  if (!value) return call.reply(wire::Failure{std::move(value).error()});
  propose(call, "set secret " + set.name,
          SetSecret{.secret = {.name = set.name,
                               .value = *std::move(value),
                               .size = static_cast<std::uint32_t>(set.value.size()),
                               .set_at = call.at.wall,
                               .set_by = call.request.who}},
          [](const std::string& why) { return failure(Errc::failed, why); });
}

void Requests::on(const Call& call, const wire::ResealSecretRequest& reseal) {
  if (!has_secrets(call)) return;
  const SecretRecord* secret = state_.secrets().get(reseal.name);
  if (!secret) return call.reply(failure(Errc::not_found, "no secret " + reseal.name));
  auto value = secrets_->open(reseal.name, secret->value);
  if (!value) return call.reply(wire::Failure{std::move(value).error()});
  auto sealed = secrets_->seal(reseal.name, value->view());
  if (!sealed) return call.reply(wire::Failure{std::move(sealed).error()});
  if (sealed->key == secret->value.key) return call.reply(wire::Done{});
  SecretRecord next = *secret;
  next.value = *std::move(sealed);
  propose(call, "encrypt secret " + reseal.name + " with key " + next.value.key,
          SetSecret{.secret = std::move(next), .is_resealed = true},
          // An operator has set or removed it in the meantime. A new value has the newest key.
          [](const std::string&) { return wire::Done{}; });
}

void Requests::propose(const Call& call, std::string what, ClusterCommand command,
                       OnRefused on_refused, wire::AdminBody done) {
  if (!has_room(call)) return;
  command = audited(call.request.who, std::move(what), call.at.wall, std::move(command),
                    call.request.caller.from);
  ++*changes_;
  call.effects.propose(
      std::move(command),
      [changes = changes_, reply = call.reply, on_refused = std::move(on_refused),
       done = std::move(done)](master::Timestamp, const Result<void>& result, master::Effects&) {
        --*changes;
        if (result) return reply(done);
        if (result.error().outcome == Outcome::maybe) return reply(wire::Failure{result.error()});
        reply(on_refused(result.error().context));
      });
}

bool Requests::has_format(const Call& call, std::uint32_t format) const {
  if (state_.format() >= format) return true;
  call.reply(failure(Errc::unsupported,
                     "the cluster's state can't hold this yet: it can some seconds after all "
                     "masters have been started with this version"));
  return false;
}

bool Requests::has_room(const Call& call) {
  if (pending() >= limits_.pending_max) {
    std::erase_if(jobs_, [](const JobWait& wait) { return wait.cancel.stop_requested(); });
    std::erase_if(services_, [](const ServiceWait& wait) { return wait.cancel.stop_requested(); });
  }
  if (pending() < limits_.pending_max) return true;
  ++refused_;
  call.reply(failure(Errc::overloaded, "too many requests wait for an answer; try again later"));
  return false;
}

void Requests::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (!event.document.empty() && !services_.empty()) {
      answer_services([&](const ServiceWait& wait) {
        return document_of_service(wait.request.name) == event.document;
      });
    }
    if (jobs_.empty()) continue;
    if (!event.job) continue;
    const JobRecord* job = state_.find(event.job);
    std::erase_if(jobs_, [&](JobWait& wait) {
      if (wait.request.job != event.job) return false;
      if (job && job->revision <= wait.request.after) return false;
      queries_.push_back({wait.request, std::move(wait.reply), {}});
      return true;
    });
  }
}

void Requests::on_time(Time now) {
  answer_services([now](const ServiceWait& wait) { return wait.until <= now; });
  std::erase_if(jobs_, [&](JobWait& wait) {
    if (wait.until > now) return false;
    queries_.push_back({wait.request, std::move(wait.reply), {}});
    return true;
  });
}

Time Requests::deadline() const {
  Time next = time_never;
  for (const JobWait& wait : jobs_) next = std::min(next, wait.until);
  for (const ServiceWait& wait : services_) next = std::min(next, wait.until);
  return next;
}

void Requests::stop(const std::optional<Endpoint>& leader) {
  for (const JobWait& wait : std::exchange(jobs_, {})) wait.reply(wire::AdminRedirect{leader});
  for (const ServiceWait& wait : std::exchange(services_, {})) {
    wait.reply(wire::AdminRedirect{leader});
  }
  for (const Query& query : take_queries()) query.reply(wire::AdminRedirect{leader});
}

}  // namespace cluster::operators
