#include "master/controllers/migration/requests/installation.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/host_privileges.hpp"
#include "api/model/importance.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/text/base64.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/followers.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/size_rules.hpp"
#include "master/state/task_volumes.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {
namespace {

registry::ClusterSize growth_by(const ClusterState& state, const std::vector<Workload>& workloads) {
  registry::ClusterSize sum;
  for (const Workload& one : workloads) {
    if (one.schedule) continue;
    const auto growth = registry::growth_by_service(state, one.job.name, one.instances);
    sum.object = {.role = role_of(one.job)};
    sum.services += growth.services;
    sum.instances += growth.instances;
    sum.tasks += growth.tasks;
  }
  return sum;
}

using EditResult = Result<std::optional<ClusterCommand>>;

StateEdit command_edit(ClusterCommand command) {
  return [made = std::optional(std::move(command))](const ClusterState&) -> EditResult {
    return made;
  };
}

bool is_installed(const ClusterState& state, const Workload& workload) {
  const ServiceRecord service = registry::find_service_record(state, workload.job.name);
  const ServiceVersion* version = find_version(service, service.current);
  const JobRecord* job = version == nullptr ? nullptr : state.find(JobId(version->job));
  if (job == nullptr || job->state != JobState::active || service.is_stopping) return false;
  StageSpec stage = job->spec.stages.front();
  stage.instances = workload.job.stages.front().instances;
  return stage == workload.job.stages.front() && version->settings == workload.settings &&
         version->images == workload.pins && !is_deploying(service) &&
         services::goals_of(service) ==
             std::vector{services::Goal{service.current, workload.instances}};
}

// A service that differs is removed too, because not every version can be deployed over another.
StateEdits edits_to_clear(const ClusterState& state, const std::string& project,
                          const std::vector<Workload>& kept,
                          const std::vector<wire::MigratedSecret>& secrets, WallTime at) {
  std::map<std::string, bool> stays;  // By document.
  for (const Workload& one : kept) {
    const std::string& name = one.job.name;
    stays[one.schedule ? document_of_schedule(name) : document_of_service(name)] =
        one.schedule || is_installed(state, one);
  }
  StateEdits edits;
  for (const auto& [id, job] : state.jobs()) {
    if (job.state != JobState::active || !is_in_project(project, id.value())) continue;
    if (stays[document_of_service(job.spec.service)]) continue;
    edits.push_back(command_edit(
        StopJob{.job = id, .reason = "replaced by a migration", .at = at, .skips_cleanup = true}));
  }
  for (const std::string& prefix : {document_of_service(""), document_of_schedule("")}) {
    for (const DocumentRecord* document : project_documents(state, prefix, project)) {
      if (!stays[document->name]) edits.push_back(document_edit(document->name, std::nullopt));
    }
  }
  for (const auto& [name, secret] : state.secrets()) {
    if (is_in_project(project, name) &&
        std::ranges::count(secrets, name, &wire::MigratedSecret::name) == 0)
      edits.push_back(command_edit(RemoveSecret{name}));
  }
  return edits;
}

// The version has proven itself in the source, so it starts without a deployment.
EditResult install_service(const ClusterState& state, const Workload& workload,
                           const services::ChangeOrigin& origin) {
  const std::string document = document_of_service(workload.job.name);
  if (state.documents().contains(document)) return std::optional<ClusterCommand>();
  auto made = services::deploy(
      state, nullptr, {.job = workload.job, .settings = workload.settings, .images = workload.pins},
      origin);
  if (!made) return Error{Errc::invalid_argument, workload.job.name + ": " + made.error().context};
  made->record.instances = workload.instances;
  services::enter(made->record, DeploymentState::succeeded, origin.at);
  return std::optional<ClusterCommand>(SetDocument{.name = document,
                                                   .value = Bytes(to_json(made->record)),
                                                   .replaces = 0,
                                                   .jobs = std::move(made->jobs),
                                                   .at = origin.at});
}

// The record keeps the source's progress, so that no time gets a second run.
Result<StateEdit> schedule_edit(const ClusterState& state, const Workload& workload,
                                const services::ChangeOrigin& origin) {
  ScheduleRecord record = *workload.schedule;
  const auto refuse = [&](const std::string& why) {
    return Error{Errc::invalid_argument, record.name + ": " + why};
  };
  const auto valid = schedules::create(
      nullptr, {.job = workload.job, .settings = workload.settings, .schedule = record.settings},
      origin.by, origin.at);
  if (!valid) return refuse(valid.error().context);
  if (record.last > origin.at + std::chrono::minutes(1))
    return refuse("its last run is in the target's future; synchronize the masters' clocks");
  // Runs from the project's earlier stay in this cluster must not start followers again.
  ScheduleRecord skipped = record;
  schedules::skip_successes(state, skipped);
  for (std::size_t i = 0; i < record.followed.size(); ++i) {
    FollowedSchedule& other = record.followed[i];
    other.seen = skipped.followed[i].seen;
    if (project_of_name(other.name) != project_of_name(record.name))
      return refuse("it follows " + other.name + " of another project; change or remove it");
  }
  return document_edit(document_of_schedule(record.name), to_json(record));
}

// The time of a secret stays, because applications restart when it changes.
Result<void> add_secret_edit(const ClusterState& state, const wire::MigratedSecret& secret,
                             const std::string& by, SecretBox* box, StateEdits& edits) {
  const auto value = from_base64(secret.value);
  if (!value) return Error{Errc::invalid_argument, "secret " + secret.name + " is no Base64"};
  Result<SealedValue> sealed = SealedValue{.key = "plan", .data = Bytes("plan")};
  if (box != nullptr) {
    const SecretRecord* known = state.secrets().get(secret.name);
    if (known != nullptr && known->set_at == secret.set_at) {
      const auto present = box->open(secret.name, known->value);
      if (present && present->view() == *value) return {};
    }
    sealed = box->seal(secret.name, *value);
    if (!sealed) return sealed.error();
  }
  edits.push_back(
      command_edit(SetSecret{.secret = {.name = secret.name,
                                        .value = *std::move(sealed),
                                        .size = static_cast<std::uint32_t>(value->size()),
                                        .set_at = secret.set_at,
                                        .set_by = by}}));
  return {};
}

// Returns the highest generation that this cluster knows of the volume.
std::uint64_t newest_generation(const ClusterState& state,
                                const master::VolumeReports::ByAgent& reports,
                                const MigratedVolume& volume) {
  std::uint64_t newest = volume.generation;
  for (const auto& [agent, report] : reports) {
    const auto copy = report->copies.find(volume.name);
    if (copy == report->copies.end()) continue;
    newest =
        std::max({newest, copy->second.identity.generation, copy->second.identity.superseded_by});
  }
  for (const VolumeBinding& binding : volume.bindings) {
    const ServiceVolumes stored = registry::find_service_volumes(state, binding.name);
    if (const VolumeHome* home = find_home(stored, binding.instance, volume.name))
      newest = std::max(newest, home->generation);
  }
  return newest;
}

}  // namespace

StateEdit document_edit(std::string name, std::optional<std::string> value) {
  return
      [key = std::move(name), wanted = std::move(value)](const ClusterState& state) -> EditResult {
        const DocumentRecord* known = state.documents().get(key);
        if (known == nullptr ? !wanted : wanted == known->value.view())
          return std::optional<ClusterCommand>();
        const std::uint64_t revision = known == nullptr ? 0 : known->revision;
        if (!wanted)
          return std::optional<ClusterCommand>(RemoveDocument{.name = key, .replaces = revision});
        return std::optional<ClusterCommand>(SetDocument{.name = key,
                                                         .value = Bytes(ByteView(*wanted)),
                                                         .replaces = revision,
                                                         .jobs = {},
                                                         .at = {}});
      };
}

Result<ProjectWorkloads> arriving_workloads(const ClusterState& state, const std::string& project,
                                            const wire::ProjectContents& contents) {
  auto workloads = decode_workloads(project, contents);
  if (!workloads) return workloads;
  if (auto problem = registry::problem_of_removed_team(state, workloads->project.role);
      !problem.empty())
    return Error{Errc::invalid_argument, "in the target, " + problem};
  if (!registry::is_shared_cluster(state)) return workloads;
  for (Workload& one : workloads->all) {
    confine_job(one.job);
    if (!one.schedule) continue;
    one.schedule->job.clear();
    append_base64(wire::encode(one.job).view(), one.schedule->job);
  }
  return workloads;
}

Result<StateEdits> edits_to_install(const ClusterState& state, const std::string& project,
                                    const wire::ProjectContents& contents,
                                    const services::ChangeOrigin& origin, SecretBox* secrets) {
  const auto workloads = arriving_workloads(state, project, contents);
  if (!workloads) return workloads.error();
  if (auto fits = registry::check_growth(state, growth_by(state, workloads->all)); !fits)
    return fits.error();
  StateEdits edits = edits_to_clear(state, project, workloads->all, contents.secrets, origin.at);
  edits.push_back(document_edit(document_of_project(project), to_json(workloads->project)));
  for (const wire::MigratedSecret& secret : contents.secrets) {
    if (auto added = add_secret_edit(state, secret, origin.by, secrets, edits); !added)
      return added.error();
  }
  for (const Workload& one : workloads->all) {
    std::string problem = problem_of_importance(one.job, state.roles());
    if (problem.empty()) problem = registry::problem_of_quota(state, one.job);
    if (!problem.empty()) return registry::role_limit_error(one.job, one.job.name + ": " + problem);
    if (!one.schedule) {
      edits.emplace_back(
          [one, origin](const ClusterState& now) { return install_service(now, one, origin); });
      continue;
    }
    auto edit = schedule_edit(state, one, origin);
    if (!edit) return edit.error();
    edits.push_back(*std::move(edit));
  }
  return edits;
}

StateEdits edits_to_purge(const ClusterState& state, const std::string& project, WallTime at) {
  StateEdits edits = edits_to_clear(state, project, {}, {}, at);
  edits.push_back(document_edit(document_of_project(project), std::nullopt));
  return edits;
}

StateEdits edits_to_bind(const ClusterState& state, const master::VolumeReports::ByAgent& reports,
                         const std::string& project, const std::vector<MigratedVolume>& volumes) {
  std::map<std::string, ServiceVolumes> services;
  for (const auto* document : project_documents(state, document_of_volumes(""), project))
    services.try_emplace(*service_of_volumes(document->name));
  ColocationRecord groups;
  for (const MigratedVolume& volume : volumes) {
    VolumeHome home{.volume = volume.name,
                    .agent = volume.to,
                    .generation = newest_generation(state, reports, volume),
                    .role = volume.role};
    begin_generation(home, VolumeOrigin::chosen);
    for (const VolumeBinding& binding : volume.bindings) {
      home.instance = binding.instance;
      if (binding.kind == VolumeBinding::Kind::instance) set_home(services[binding.name], home);
      if (binding.kind != VolumeBinding::Kind::group) continue;
      if (binding.name.empty()) {
        groups.followed[volume.name] = {.agent = volume.to, .role = volume.role};
      } else {
        groups.groups[binding.name] = groups.volumes[volume.name] = volume.to;
      }
    }
  }
  StateEdits edits;
  for (auto& [name, stored] : services) {
    stored.service = name;
    edits.push_back(document_edit(document_of_volumes(name), stored.homes.empty()
                                                                 ? std::nullopt
                                                                 : std::optional(to_json(stored))));
  }
  for (const DocumentRecord* page : documents::colocations.rows(state, project + '/'))
    edits.push_back(document_edit(page->name, std::nullopt));
  edits.push_back(
      document_edit(colocation_documents + project,
                    groups == ColocationRecord() ? std::nullopt : std::optional(to_json(groups))));
  return edits;
}

StateEdits edits_to_revive(const ClusterState& state, const std::string& project) {
  StateEdits edits;
  for (const auto* document : project_documents(state, document_of_volumes(""), project)) {
    auto stored = documents::volumes.read(document).result();
    if (!stored) continue;
    for (VolumeHome& home : stored->homes) {
      const bool has_data = !home.id.empty() || home.origin == VolumeOrigin::chosen;
      if (has_data && !home.agent.empty()) begin_generation(home, VolumeOrigin::chosen);
    }
    edits.push_back(document_edit(document->name, to_json(*stored)));
  }
  return edits;
}

Result<void> check_can_receive(const ClusterState& state, const std::string& project,
                               const std::string& lineage) {
  const auto known = find_migration(state, project);
  if (!known) return known.error();
  const MigrationRecord& record = known->record;
  const bool is_fenced = gate_of(record) == ProjectGate::fenced;
  if (!is_fenced && !state.documents().contains(document_of_project(project))) return {};
  if (is_fenced && record.lineage == lineage && record.info.state != MigrationState::stopping)
    return {};
  // Masters that were restored from an older backup have forgotten the migration.
  const MigrationState now = record.info.state;
  if (now == MigrationState::starting || now == MigrationState::arrived ||
      (!record.arrived_by.empty() && now != MigrationState::migrated)) {
    return Error{
        Errc::invalid_argument,
        "project " + project +
            " has arrived in the target by an earlier migration, so its "
            "current data is there; if the source's masters were restored, remove the project "
            "in the source, and keep the target's"};
  }
  if (now == MigrationState::receiving) {
    return Error{Errc::invalid_argument,
                 "the target holds an unfinished migration of project " + project +
                     " from cluster " + record.info.peer +
                     ", which the source does not know; `cluster doctor` in the "
                     "target says how to end it"};
  }
  return Error{Errc::invalid_argument, "the target has a project " + project +
                                           " of its own; `cluster projects remove --volumes " +
                                           project + "` there deletes it with its data"};
}

}  // namespace cluster::operators
