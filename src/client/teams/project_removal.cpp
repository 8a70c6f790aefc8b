// `ProjectApi::remove`. The masters first close the project to new work. Each later step acts
// on what is left, so a repeated call continues an interrupted one. The steps end when the project
// has been created again since it was closed, even if it was removed again too.
#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/project_scope.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/task/framework_volumes.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/tasks/task_finder.hpp"
#include "client/teams/kept_volumes.hpp"
#include "client/teams/mounts/local_mounts.hpp"
#include "client/teams/project_backups.hpp"
#include "client/teams/projects.hpp"
#include "client/teams/service_order.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

constexpr Duration project_poll_interval = std::chrono::milliseconds(250);

struct ProjectClosure {
  // The log position at which the project was closed. Receipts before format 11 lack it.
  std::optional<std::uint64_t> position{};
  bool is_repeated = false;  // An earlier call with the same idempotency key has closed it.
  bool deletes_backups = false;
};

// Fails with `conflict` if it was created again: nothing else changes a closed project's revision.
// The scope of `call` is the project, also in the following functions.
Result<ProjectInfo> closed_project(const Call& call, const ProjectClosure& closure) {
  auto project = get_project(call, call.project()).get();
  if (!project) return project;
  const bool is_closed =
      project->state == ProjectState::removed || project->state == ProjectState::removing;
  if (is_closed && (!closure.position || project->revision <= *closure.position)) return project;
  return Error{Errc::conflict, "project " + project->name + " was created again meanwhile"};
}

// Call it after listing the objects, so that none of them belongs to a later project.
Result<void> remove_if_closed(const Call& call, const ProjectClosure& closure,
                              std::vector<wire::AdminBody> requests) {
  if (requests.empty()) return {};
  if (const auto project = closed_project(call, closure); !project) return project.error();
  return send_removals(call, std::move(requests));
}

Result<void> stop_project_work(const Call& call, const ProjectClosure& closure,
                               const ProjectInfo& project, StopSequence& sequence) {
  const auto schedules = call.ask<wire::ScheduleRows>(wire::GetSchedules()).get();
  if (!schedules) return schedules.error();
  const auto services = services_of_project(call);
  if (!services) return services.error();
  const auto needed = sequence.needed(call, ServiceOrder(project.notes, *services), *services);
  if (!needed) return needed.error();
  const auto jobs = open_jobs(call).get();
  if (!jobs) return jobs.error();
  std::vector<wire::AdminBody> requests;
  for (const wire::ScheduleRow& row : schedules->rows) {
    if (!call.shows(row.record.name)) continue;
    requests.emplace_back(wire::ChangeScheduleRequest{.name = row.record.name,
                                                      .action = wire::ScheduleAction::remove});
  }
  for (const wire::ServiceRow& row : *services) {
    if (row.record.is_stopping || needed->contains(plain_service_name(row))) continue;
    requests.emplace_back(
        wire::ChangeServiceRequest{.name = row.record.name, .action = wire::ServiceAction::remove});
  }
  for (const JobRecord& job : jobs->jobs) {
    if (!call.shows(job.spec.id.value()) || job.state != JobState::active ||
        !job.spec.service.empty())
      continue;
    // A member's clean-up must not block the removal. Only a batch of several stages has one.
    if (job.stages.size() > 1) {
      requests.emplace_back(wire::AbortJobRequest{job.spec.id});
    } else {
      requests.emplace_back(wire::StopJobRequest{job.spec.id});
    }
  }
  return remove_if_closed(call, closure, std::move(requests));
}

// Covers jobs that were deployed without an application. The latest job of each name decides.
Result<void> remember_kept_volumes(const Call& call) {
  const auto jobs = jobs_in_scope(call).get();
  if (!jobs) return jobs.error();
  std::map<std::string, const JobRecord*> latest;
  for (const JobRecord& job : jobs->jobs) {
    if (!call.shows(job.spec.id.value())) continue;
    const JobRecord*& known = latest[lookup_name_of(job.spec)];
    if (known == nullptr || known->submitted_at < job.submitted_at) known = &job;
  }
  wire::ChangeProjectRequest request{.name = call.project(), .action = wire::ProjectAction::change};
  for (const auto& [name, job] : latest) {
    const auto whole = call.ask<wire::JobAnswer>(wire::GetJob{.job = job->spec.id}).get();
    if (!whole && whole.error().code != Errc::not_found) return whole.error();
    if (whole) note_kept_volumes(whole->job.spec, request.change.notes);
  }
  std::erase_if(request.change.notes, [](const auto& note) { return note.second.empty(); });
  return request.change.notes.empty() ? Result<void>() : send_removals(call, {request});
}

// Returns true if the project has no work left. Otherwise it stops that work, and pauses.
Result<bool> drain_project(StepRunner& steps, const Call& call, const ProjectClosure& closure,
                           StopSequence& sequence) {
  const auto project = closed_project(call, closure);
  if (!project) return project.error();
  if (project->state == ProjectState::removed) return true;
  if (const auto stopped = stop_project_work(call, closure, *project, sequence); !stopped)
    return stopped.error();
  return steps.wait({}, {.interval = project_poll_interval});
}

// Returns the agents that are known to have volumes of the project, or to have mounted some.
Result<std::set<std::string>> agents_with_project_data(const Call& call,
                                                       const KnownVolumes& known) {
  std::set<std::string> agents;
  for (const VolumeUser& user : known.users) {
    if (call.shows(user.service)) agents.insert(user.home.agent);
  }
  const auto jobs = jobs_in_scope(call).get();
  if (!jobs) return jobs.error();
  const auto has_volumes = [](const auto& stage) {
    return std::ranges::count(stage.settings.volumes, VolumeKind::persistent, &VolumeMount::kind) >
           0;
  };
  for (const JobRecord& job : jobs->jobs) {
    if (!call.shows(job.spec.id.value())) continue;
    const auto whole = call.ask<wire::JobAnswer>(wire::GetJob{.job = job.spec.id}).get();
    if (!whole && whole.error().code != Errc::not_found) return whole.error();
    if (!whole || std::ranges::none_of(whole->job.spec.stages, has_volumes)) continue;
    const auto tasks = select_tasks(call, wire::SearchTasks{.job = job.spec.id}).get();
    if (!tasks) return tasks.error();
    for (const wire::TaskRow& task : tasks->rows) agents.insert(task.agent.value());
  }
  return agents;
}

// Yields only the project's volumes. Fails unless every agent that is known to have some has
// responded; the other silent ones are `skipped`.
Result<KnownVolumes> project_volumes(const Call& call) {
  auto known = learn_volumes(call);
  if (!known) return known;
  const auto agents = call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return agents.error();
  known->skipped.clear();
  Result<std::set<std::string>> holders = std::set<std::string>();
  for (const wire::AgentRow& row : agents->rows) {
    const auto is_its = [&](const VolumesOfAgent& one) { return one.agent.id == row.record.id; };
    if (row.record.state == AgentRecord::State::gone || std::ranges::any_of(known->answers, is_its))
      continue;
    if (known->skipped.empty()) holders = agents_with_project_data(call, *known);
    if (!holders) return holders.error();
    known->skipped.push_back({.agent = row.record.id.value()});
    const bool has_reserved = std::ranges::any_of(row.record.volumes, [&](const Volume& volume) {
      return project_of_reserved_volume(volume.id.value()) == call.project();
    });
    if (!has_reserved && !holders->contains(row.record.id.value())) continue;
    return Error{Errc::unreachable, "agent " + row.record.id.value() + " (" + row.record.hostname +
                                        ") does not respond and may have volumes of the project; "
                                        "nothing is deleted until it returns or is removed"};
  }
  for (VolumesOfAgent& one : known->answers)
    std::erase_if(one.answer.rows,
                  [&](const wire::VolumeRow& row) { return !call.shows(row.name); });
  std::erase_if(known->users, [&](const VolumeUser& user) { return !call.shows(user.service); });
  return known;
}

Result<void> delete_project_data(StepRunner& steps, const Call& call, const ProjectClosure& closure,
                                 const KnownVolumes& known) {
  const auto secrets = call.ask<wire::SecretRows>(wire::GetSecrets()).get();
  if (!secrets) return secrets.error();
  // The volumes go first: a caller who may not delete them must not lose their passwords.
  for (const auto& [agent, volumes] : known.answers) {
    for (const wire::VolumeRow& row : volumes.rows) {
      // Measuring or deleting volumes may have taken long enough for the project to return.
      Result<bool> is_drained = false;
      StopSequence sequence;
      while (is_drained && !*is_drained) is_drained = drain_project(steps, call, closure, sequence);
      if (!is_drained) return is_drained.error();
      auto removed = remove_at(call, agent, row.name);
      if (!removed && removed.error().code != Errc::not_found) return removed;
    }
  }
  // Archives in S3 can be deleted only while the secrets exist.
  for (Result<bool> is_done = !closure.deletes_backups; !*is_done;) {
    const auto project = closed_project(call, closure);
    is_done = project ? remove_project_backups(call, *project) : project.error();
    if (is_done && !*is_done) is_done = steps.wait({}, {.interval = project_poll_interval});
    if (!is_done) return is_done.error();
  }
  std::vector<wire::AdminBody> requests;
  for (const VolumeUser& user : known.users) {
    requests.emplace_back(wire::ChangeServiceRequest{
        .name = user.service, .action = wire::ServiceAction::forget_volume, .volume = user.home});
  }
  for (const SecretRecord& secret : secrets->rows) {
    if (call.shows(secret.name)) requests.emplace_back(wire::RemoveSecretRequest{secret.name});
  }
  return remove_if_closed(call, closure, std::move(requests));
}

// Returns the requests that destroy the volumes of the project's frameworks.
std::vector<wire::AdminBody> framework_volume_removals(const Call& call,
                                                       const KnownVolumes& known) {
  std::vector<wire::AdminBody> requests;
  for (const VolumesOfAgent& one : known.answers) {
    for (const Volume& volume : one.agent.volumes) {
      if (project_of_reserved_volume(volume.id.value()) != call.project() ||
          volume.state == Volume::State::destroying)
        continue;
      requests.emplace_back(
          wire::ChangeReservationRequest{.agent = one.agent.id,
                                         .kind = OperationRecord::Kind::destroy_volume,
                                         .reservation = {},
                                         .volume = volume});
    }
  }
  return requests;
}

// Without `deletes`, it releases only a project that has no data.
Result<void> release_project(StepRunner& steps, const Call& call, const ProjectClosure& closure,
                             bool deletes, bool may_release) {
  auto known = project_volumes(call);
  if (!known) return known.error();
  std::vector<wire::AdminBody> reserved = framework_volume_removals(call, *known);
  if (!reserved.empty()) {
    if (!deletes) return {};
    const auto closed = closed_project(call, closure);
    if (!closed) return closed.error();
    // The project may be created again before a request is committed.
    for (wire::AdminBody& request : reserved)
      request.get_if<wire::ChangeReservationRequest>()->project_revision = closed->revision;
    if (auto removed = send_removals(call, std::move(reserved)); !removed) return removed;
  }
  if (deletes) {
    const auto project = closed_project(call, closure);
    if (!project) return project.error();
    std::size_t kept = std::erase_if(known->users, [&](const VolumeUser& user) {
      return is_kept_volume(project->notes, user.home.volume);
    });
    for (VolumesOfAgent& one : known->answers) {
      kept += std::erase_if(one.answer.rows, [&](const wire::VolumeRow& row) {
        return is_kept_volume(project->notes, row.name);
      });
    }
    if (auto deleted = delete_project_data(steps, call, closure, *known); !deleted) return deleted;
    if (kept > 0) return {};  // The name stays reserved for the owner of the data.
  } else if (!std::ranges::all_of(known->answers,
                                  [](const auto& one) { return one.answer.rows.empty(); })) {
    return {};
  }
  // A silent agent may have a copy of which the masters know nothing, so the name stays reserved.
  if (!may_release || !known->skipped.empty()) return {};
  return remove_if_closed(
      call, closure,
      {wire::ChangeProjectRequest{.name = call.project(), .action = wire::ProjectAction::release}});
}

// Lists omit what the caller may not see, and that data would stay unnoticed.
Result<void> check_may_delete_data(const Call& call) {
  for (const Right right : {Right::run, Right::view, Right::secrets}) {
    const wire::CheckAccess check{.right = right,
                                  .object = {.job = call.project() + project_separator}};
    const auto access = call.ask<wire::AccessAnswer>(check).get();
    if (!access) return access.error();
    if (!access->refusal.empty())
      return Error{Errc::permission, "to delete volumes, " + access->refusal};
  }
  return {};
}

Result<ProjectClosure> close_project(const Call& call, const CallKey& key,
                                     const ChangeOptions& options) {
  const wire::ChangeProjectRequest close{.name = call.project(),
                                         .action = wire::ProjectAction::remove};
  auto receipt = recall(call, key).get();
  if (!receipt) return receipt.error();
  if (!receipt->is_repeated) {
    if (auto noted = remember_kept_volumes(call); !noted) return noted.error();
  }
  if (!receipt->is_same_call) receipt = commit(call, close, options, {.call = key.call}).get();
  if (!receipt) return receipt.error();
  ProjectClosure closure{.is_repeated = receipt->is_repeated && !key.key.empty()};
  if (receipt->position != 0) closure.position = receipt->position;
  return closure;
}

Result<void> finish_removal(const Call& call, const ProjectClosure& closure, bool deletes,
                            bool may_release) {
  CallHost<> host(call);
  StepRunner steps(host);
  steps.set_begun();
  steps.advise("repeat the removal to finish it", Outcome::maybe);
  StopSequence sequence;
  Result<void> done =
      steps.run({{.round = [&] { return drain_project(steps, call, closure, sequence); }}});
  if (done && deletes && closure.is_repeated && !closure.position) {
    return Error{Errc::unsupported, "this idempotency key has removed a project " + call.project() +
                                        ", but its record does not say whether it was this "
                                        "one; use a new key to delete its data"};
  }
  if (done) revoke_local_mounts(call, call.project());
  if (done && (may_release || deletes)) {
    const auto released = steps.run(
        {{.run = [&] { return release_project(steps, call, closure, deletes, may_release); }}});
    if (deletes) done = released;  // Otherwise the name just stays reserved.
  }
  if (done) return done;

  const auto project = closed_project(call, closure);
  const Errc found = project ? Errc::ok : project.error().code;
  // Another call has released it. Other callers may just lack the right to view it.
  if (found == Errc::not_found && (may_release || deletes)) return {};
  if (found == Errc::conflict && closure.is_repeated) return {};
  if (found == Errc::conflict) return Error{found, project.error().context, Outcome::maybe};
  return done;
}

Result<void> remove_project_call(const Call& unscoped, const std::string& name,
                                 const RemoveProjectOptions& removal,
                                 const ChangeOptions& options) {
  if (removal.backups && !removal.volumes)
    return Error{Errc::invalid_argument,
                 "backups are deleted only with their volumes; add --volumes"};
  const Call call = unscoped.with_project(name);
  const CallKey key = call_key(options.idempotency_key,
                               removal.backups ? "remove_project_and_backups" : "remove_project",
                               name, removal.volumes);
  const auto finished = recall(call, key.step("result")).get();
  if (!finished) return finished.error();
  if (finished->is_same_call) return {};

  const auto access = call.ask<wire::AccessAnswer>(wire::CheckAccess{.right = Right::agents}).get();
  if (!access) return access.error();
  const bool may_release = access->refusal.empty();
  if (removal.volumes && !may_release) {
    if (auto allowed = check_may_delete_data(call); !allowed) return allowed;
  }
  auto closure = close_project(call, key, options);
  if (!closure) return closure.error();
  closure->deletes_backups = removal.backups;
  auto done = finish_removal(call, *closure, removal.volumes, may_release);
  // Without this note, a repetition is safe too, but needs the agents.
  if (done && !key.key.empty()) static_cast<void>(keep_note(call, key.step("result"), {}).get());
  return done;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<void> Client::ProjectApi::remove(std::string name, RemoveProjectOptions removal,
                                    ChangeOptions options) const {
  return calls::start_on_thread(client_, calls::remove_project_call, std::move(name), removal,
                                std::move(options));
}

}  // namespace cluster
