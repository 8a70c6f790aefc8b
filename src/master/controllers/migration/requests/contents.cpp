#include "master/controllers/migration/requests/contents.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/restart_policy.hpp"
#include "api/model/volume_backups.hpp"
#include "api/model/volume_set.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/external_volumes.hpp"
#include "base/text/base64.hpp"
#include "master/controllers/schedules/followers.hpp"
#include "master/jobs/colocation_pages.hpp"
#include "master/service_rules/changes.hpp"
#include "master/state/framework_teams.hpp"
#include "master/state/projects.hpp"

namespace cluster::operators {
namespace {

class ProjectReader {
 public:
  ProjectReader(const ClusterState& state, const MigrationFacts& facts, std::string project)
      : state_(state), facts_(facts), project_(std::move(project)) {}

  Result<wire::ProjectReport> read() {
    auto project = registry::find_project(state_.tables(), project_);
    if (!project && project_ == default_project) project = ProjectRecord{.name = project_};
    if (!project || project->is_removed) return reasons::not_found("project", project_);
    auto migration = find_migration(state_, project_);
    if (!migration) return migration.error();
    report_.migration = *std::move(migration);
    wire::ProjectContents& contents = report_.contents;
    contents.project = to_json(*project);
    if (auto done = read_services(); !done) return done.error();
    if (auto done = read_schedules(); !done) return done.error();
    for (const auto& [name, secret] : state_.secrets()) {
      if (owns(name)) contents.secrets.push_back({.name = name, .set_at = secret.set_at});
    }
    auto workloads = decode_workloads(project_, contents);
    if (!workloads) return workloads.error();
    workloads_ = std::move(workloads->all);
    for (const Workload& one : workloads_) check_portability(one);
    check_backup_place("the project", project->backup);
    if (is_planned()) check_dependents();
    read_jobs();
    check_frameworks();
    read_agents();
    check_recoveries();
    bind_instances();
    bind_groups();
    choose_volumes();
    contents.checksum = sha256_hex(wire::to_json(wire::ProjectReport{.contents = contents}));
    return std::move(report_);
  }

 private:
  using Binding = VolumeBinding::Kind;

  bool owns(const std::string& name) const { return is_in_project(project_, name); }
  ProjectGate gate() const { return gate_of(report_.migration.record); }
  bool is_planned() const {
    return gate() == ProjectGate::open &&
           report_.migration.record.info.state != MigrationState::copying;
  }

  Result<void> read_services() {
    for (const auto* document : project_documents(state_, document_of_service(""), project_)) {
      const auto stored = services::find_service(state_, *service_of_document(document->name));
      if (!stored) return stored.error();
      const ServiceRecord& service = stored->record;
      if (service.is_stopping) continue;
      const ServiceVersion* version = find_version(service, intended_version(service));
      const JobRecord* job = version == nullptr ? nullptr : state_.find(JobId(version->job));
      if (job == nullptr)
        return Error{Errc::failed, service.name + " has no version; deploy or remove it"};
      if (is_deploying(service) && gate() == ProjectGate::open)
        report_.problems.push_back(service.name + " is being deployed; finish or cancel that");
      // The target must not repeat one-time commands.
      std::uint32_t completed = 0;
      for (const JobTask& task : job->tasks.front())
        completed += effective_state(job->spec, task) == JobTask::State::succeeded ? 1U : 0U;
      const ServiceRecord portable{
          .name = service.name,
          .instances =
              completed > 0 && completed == job->tasks.front().size() ? 0 : service.instances,
          .versions = {{.settings = version->settings, .images = version->images}}};
      wire::MigratedService& added = report_.contents.services.emplace_back();
      added.record = to_json(portable);
      append_base64(wire::encode(job->spec).view(), added.job);
    }
    return {};
  }

  Result<void> read_schedules() {
    for (const auto* document : project_documents(state_, document_of_schedule(""), project_)) {
      auto schedule = documents::schedules.read(document).result();
      if (!schedule) return schedule.error();
      // Ended runs stay here, so the runs that they make due have to travel in the record.
      if (!schedule->is_paused) {
        for (const WallTime due : schedules::take_successes(state_, *schedule))
          schedule->waiting.push_back(due);
      }
      schedule->runs.clear();
      // The target may be of a version that does not know these.
      schedule->skipped = 0;
      schedule->skipped_at = schedule->succeeded_at = {};
      report_.contents.schedules.push_back(to_json(*schedule));
    }
    return {};
  }

  void check_portability(const Workload& workload) {
    const std::string& name = workload.job.name;
    for (const StageSpec& stage : workload.job.stages) {
      for (const VolumeMount& mount : stage.settings.volumes) {
        check_backup_place("volume " + mount.source, mount.backup);
        const bool is_time_zone =
            mount.source == "/etc/localtime" || mount.source == "/etc/timezone";
        if (mount.kind == VolumeKind::host && !is_time_zone) {
          report_.risks.push_back(name + " mounts the host path " + mount.source +
                                  ", which the target's agents must have and allow");
        } else if (is_external(mount)) {
          report_.risks.push_back(name + " has the external volume " + mount.source +
                                  ", whose data is not copied");
        }
      }
    }
  }

  void check_backup_place(const std::string& owner, const VolumeBackupPolicy& policy) {
    if (policy.to.empty() || policy.to.starts_with("s3://") || !is_planned()) return;
    report_.warnings.push_back(owner + " is backed up to agent " + policy.to +
                               "; change that unless the target has an agent of this name");
  }

  // The user may not be allowed to see the dependents, so they are not named.
  void check_dependents() {
    std::set<std::string> needed;
    for (const auto& service : documents::services.all(state_)) {
      if (owns(service.key()) || service->versions.empty()) continue;
      for (const std::string& other : service->versions.back().settings.depends_on)
        needed.insert(other);
    }
    for (const auto& schedule : documents::schedules.all(state_)) {
      if (owns(schedule.key())) continue;
      for (const FollowedSchedule& other : schedule->followed) needed.insert(other.name);
    }
    for (const std::string& name : needed) {
      if (owns(name))
        report_.warnings.push_back("another project of the source depends on " + name);
    }
  }

  void read_jobs() {
    constexpr std::size_t warnings_max = 100;
    for (const auto& [id, job] : state_.jobs()) {
      if (is_terminal(job.state) || !owns(id.value())) continue;
      if (job.spec.service.empty()) {
        report_.batch = id.value();
        if (job.spec.kind == JobKind::service && gate() == ProjectGate::open) {
          report_.problems.push_back(id.value() +
                                     " never ends and is no deployed service; deploy or stop it");
        } else if (is_planned() && report_.warnings.size() < warnings_max) {
          report_.warnings.push_back("job " + id.value() +
                                     " does not move; the migration waits for its end");
        }
      }
      if (gate() != ProjectGate::fenced) continue;
      for (const JobTasks& stage : job.tasks) {
        for (const JobTask& task : stage) {
          if (task.state == JobTask::State::launched) report_.task = task.task.value();
        }
      }
    }
  }

  // A framework cannot move, and its tasks may write to the volumes.
  void check_frameworks() {
    const auto* framework = registry::find_working_framework(state_.tables(), project_);
    if (framework == nullptr) return;
    report_.batch = framework->id.value();
    if (gate() == ProjectGate::fenced) report_.task = report_.batch;
    if (gate() != ProjectGate::open) return;
    report_.problems.push_back(
        "a framework does not move; end it, or run `cluster frameworks remove " + report_.batch +
        "`");
  }

  // The state forgets tasks that were lost with an agent, so every silent agent may run a writer.
  void read_agents() {
    for (const auto& [id, agent] : state_.agents()) {
      if (agent.state == AgentRecord::State::gone) continue;
      if (facts_.may_have_strays(id) && is_needed(id)) report_.absent = id.value();
      check_evacuation(id);
      const auto reported = facts_.volumes.find(id);
      if (reported == facts_.volumes.end()) continue;
      for (const auto& [name, copy] : reported->second->copies) {
        const bool is_leftover =
            copy.identity.superseded_by != 0 || name.find(".replaced-") != std::string::npos;
        if (!owns(name) || is_leftover || !copy.csi.driver.empty()) continue;
        if (!copy.problem.empty())
          report_.problems.push_back("volume " + name + ": " + copy.problem);
        copies_[name][id.value()] = {.name = name, .from = id.value(), .role = copy.identity.role};
      }
    }
  }

  // No task starts behind the fence, so once all have ended, only the agents with volumes matter.
  bool is_needed(const AgentId& agent) const {
    const MigrationRecord& record = report_.migration.record;
    return !record.has_stopped ||
           std::ranges::count(record.volumes, agent.value(), &MigratedVolume::from) > 0;
  }

  // While a drain switches a volume to another agent, both copies may look current.
  void check_evacuation(const AgentId& agent) {
    const auto record = documents::evacuations.find(state_, agent.value());
    if (!record) return;
    for (const VolumeSet& set : record->sets) {
      for (const std::string& name : set.volumes) {
        if (set.is_committed() && owns(name))
          report_.problems.push_back("volume " + name +
                                     " is moving to another agent; try again soon");
      }
    }
  }

  // None begins once the gate has closed, and the step `drain` checks this again.
  void check_recoveries() {
    for (const auto& recovery : documents::volume_recoveries.all(state_)) {
      const std::string volume = recovery.key().substr(0, recovery.key().find('/'));
      if (recovery->is_active() && owns(volume))
        report_.problems.push_back("volume " + volume + " is being restored; try again soon");
    }
  }

  MigratedVolume* find_copy(const std::string& name, const std::string& agent) {
    const auto found = copies_[name].find(agent);
    return found == copies_[name].end() ? nullptr : &found->second;
  }

  void bind_instances() {
    for (const auto* document : project_documents(state_, document_of_volumes(""), project_)) {
      const auto stored = documents::volumes.read(document);
      if (stored.is_foreign()) {
        report_.problems.push_back("a newer version manages " + document->name);
        continue;
      }
      for (const VolumeHome& home : stored->homes) {
        if (home.csi.driver.empty()) bind_instance(stored->service, home);
      }
    }
  }

  void bind_instance(const std::string& service, const VolumeHome& home) {
    tied_.insert(home.volume);
    MigratedVolume* copy = find_copy(home.volume, home.agent);
    if (!home.problem.empty()) {
      report_.problems.push_back("volume " + home.volume + ": " + home.problem);
    } else if (copy == nullptr && (!home.id.empty() || home.origin == VolumeOrigin::chosen)) {
      report_.risks.push_back("no agent has the current data of the volume " + home.volume);
    }
    if (copy == nullptr || home.origin == VolumeOrigin::empty) return;
    if (copy->role.empty()) copy->role = home.role;
    // A restore raises the generation on the agent first.
    const VolumeCopy& reported = facts_.volumes.at(AgentId(home.agent))->copies.at(home.volume);
    copy->generation = std::max<std::uint64_t>(
        {copy->generation, home.generation, reported.identity.generation, 1});
    copy->bindings.push_back({.name = service, .instance = home.instance});
    for (const Workload& one : workloads_) {
      const std::string& group = one.job.stages.front().settings.colocate;
      if (one.job.service == service && !group.empty())
        copy->bindings.push_back({.kind = Binding::group, .name = group});
    }
  }

  void bind_groups() {
    const ColocationRecord stored = jobs::ColocationPages(state_, project_).merged();
    // A group without a name stands for all tasks that mount the volume.
    for (const auto& [name, place] : stored.followed) {
      if (MigratedVolume* copy = find_copy(name, place.agent))
        copy->bindings.push_back({.kind = Binding::group});
    }
    for (const auto& [name, agent] : stored.volumes) {
      MigratedVolume* copy = find_copy(name, agent);
      if (copy == nullptr) continue;
      tied_.insert(name);
      for (const auto& [group, home] : stored.groups) {
        if (home == agent) copy->bindings.push_back({.kind = Binding::group, .name = group});
      }
    }
  }

  void choose_volumes() {
    for (auto& [name, by_agent] : copies_) {
      for (auto& [agent, copy] : by_agent) {
        if (tied_.contains(name) && copy.bindings.empty()) continue;
        for (const Workload& one : workloads_) {
          const auto mounts = [&volume = name](const StageSpec& stage) {
            return std::ranges::count(stage.settings.volumes, volume, &VolumeMount::source) > 0;
          };
          if (std::ranges::any_of(one.job.stages, mounts))
            copy.bindings.push_back({.kind = Binding::mount, .name = one.job.name});
        }
        report_.contents.volumes.push_back(std::move(copy));
      }
    }
  }

  const ClusterState& state_;
  const MigrationFacts& facts_;
  const std::string project_;
  wire::ProjectReport report_;
  std::vector<Workload> workloads_;
  std::map<std::string, std::map<std::string, MigratedVolume>> copies_;  // By name and agent.
  std::set<std::string> tied_;  // The masters record which copies of these volumes count.
};

}  // namespace

Result<wire::ProjectReport> describe_project(const ClusterState& state, const MigrationFacts& facts,
                                             const std::string& project) {
  return ProjectReader(state, facts, project).read();
}

std::vector<const DocumentRecord*> project_documents(const ClusterState& state,
                                                     const std::string& prefix,
                                                     const std::string& project) {
  const std::string first =
      project == default_project ? prefix : prefix + project + project_separator;
  std::vector<const DocumentRecord*> found;
  for (auto one = state.documents().lower_bound(first);
       one != state.documents().end() && one->first.starts_with(first); ++one) {
    if (is_in_project(project, one->first.substr(prefix.size()))) found.push_back(&one->second);
  }
  return found;
}

}  // namespace cluster::operators
