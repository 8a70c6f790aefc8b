#include "master/controllers/volume_backups/recovery_plan.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/volume_backups/backup_choice.hpp"
#include "master/controllers/volume_backups/restore_checks.hpp"
#include "master/controllers/volume_backups/restore_replicas.hpp"
#include "master/controllers/volume_backups/restore_targets.hpp"
#include "master/jobs/colocations.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/task_volumes.hpp"
#include "master/volume_generations.hpp"

namespace cluster::protection {
namespace {

template <class T>
void add_once(std::vector<T>& list, const T& item) {
  if (std::ranges::count(list, item) == 0) list.push_back(item);
}

class RecoveryPlanner {
 public:
  RecoveryPlanner(const services::EvacuationFacts& cluster,
                  const wire::RecoverVolumeRequest& request)
      : cluster_(cluster),
        state_(cluster.state),
        facts_{cluster.state, *cluster.news.volumes},
        request_(request),
        first_(history_to_restore(facts_, request.volume, request.id)),
        wish_{.at = request.at, .allow_older = request.allow_older} {}

  Result<VolumeRecovery> run() {
    plan_.role = first_.identity.role;
    Result<void> done = check_restore_request(cluster_, request_, first_);
    if (done) done = request_.new_name.empty() ? plan_replacement() : plan_new_volume();
    if (done) done = check_loss_bound(state_, plan_, request_);
    if (done) done = check_restore_obstacles(cluster_, plan_);
    if (!done) return done.error();
    plan_.step = RestoreStep::staging;
    plan_.started_at = cluster_.at.wall;
    plan_.is_target_fixed = !request_.to.empty();
    plan_.number = number_of_restore(to_json(plan_));
    return plan_;
  }

 private:
  using History = VolumeBackupHistory;

  Result<void> plan_new_volume() {
    const auto backup = choose_backup(facts_, first_, wish_);
    if (!backup) return backup.error();
    plan_.has_new_name = true;
    History created{.volume = request_.new_name,
                    .identity = {.role = plan_.role, .created_at = cluster_.at.wall}};
    add(plan_, created, *backup);
    plan_.volumes.back().origin = first_.volume;
    plan_.volumes.back().origin_id = first_.identity.id;
    const Result<void> is_free = check_volumes_unchanged(cluster_, plan_);
    return is_free ? choose_target() : is_free;
  }

  Result<void> plan_replacement() {
    plan_.from = present_agent();
    const bool is_lost = !cluster_.is_connected(AgentId(plan_.from));
    const AgentId source(is_lost ? plan_.from : first_.agent);
    const AgentRecord* record = state_.find(source);
    if (!cluster_.is_connected(source) &&
        (record == nullptr || record->state != AgentRecord::State::gone))
      plan_.absent = source.value();
    if (is_lost) wish_.lost = plan_.from;
    Result<void> done = add_volume(first_);
    if (done) done = is_lost ? add_lost_set() : plan_in_place();
    if (done) done = consider_replicas(is_lost);
    return done && is_lost ? choose_target() : done;
  }

  // Returns the agent on which the tasks expect the volume. They may have begun anew there.
  std::string present_agent() const {
    const VolumeHome* home = home_of(state_, first_);
    if (home != nullptr && !home->agent.empty()) return home->agent;
    if (const AgentId agent = jobs::find_volume_agent(state_, first_.volume)) return agent.value();
    if (home != nullptr || first_.backups.empty() || cluster_.is_connected(AgentId(first_.agent)))
      return first_.agent;
    std::vector<LiveVolume> successors = live_volumes(state_, facts_.reports, first_.volume);
    std::erase_if(successors, [&](const LiveVolume& one) {
      return one.identity.role != first_.identity.role ||
             one.identity.created_at < first_.backups.front().taken_at;
    });
    return successors.size() == 1 ? successors.front().agent.value() : first_.agent;
  }

  static bool has_volume(const VolumeRecovery& part, const std::string& volume) {
    return std::ranges::count(registry::changed_volumes(part), volume) > 0;
  }

  bool follows_survivor(const History& history) const {
    return (request_.replicas == ReplicaRestore::rebuild ||
            request_.replicas == ReplicaRestore::copy) &&
           !replicas_of(state_, history).empty();
  }

  Result<void> add_volume(const History& history) {
    if (!follows_survivor(history)) return add_backup(plan_, history, wish_);
    // All volumes of the instance come from the same survivor.
    wire::RecoverVolumeRequest wanted = request_;
    for (const VolumeHome& home : registry::find_service_volumes(state_, history.service).homes) {
      if (home.instance != history.instance || uses_of(state_, home.volume, home.role).empty())
        continue;
      const History own = home.volume == history.volume
                              ? history
                              : history_to_restore(facts_, home.volume, home.id);
      const auto survivor = find_survivor(cluster_, own, wanted);
      if (!survivor) return survivor.error();
      wanted.copy_from = (*survivor)->instance;
      add_once(plan_.instances, {history.service, home.instance});
      if (request_.replicas == ReplicaRestore::copy) {
        add_snapshot(own, **survivor);
      } else {
        add_once(plan_.emptied, home.volume);
        add_once(plan_.expendable, home.volume);
      }
    }
    if (has_volume(plan_, history.volume)) return {};
    return replica_error(history, "its service no longer mounts it; use --replicas alone");
  }

  void add_snapshot(const History& history, const VolumeHome& survivor) {
    const auto now = std::chrono::floor<std::chrono::milliseconds>(cluster_.at.wall);
    if (!add(plan_, history,
             {.number = static_cast<std::uint64_t>(now.time_since_epoch().count()),
              .taken_at = now,
              .holder = survivor.agent,
              .bytes = history.backups.empty() ? 0 : history.backups.front().bytes}))
      return;
    plan_.volumes.back().origin = survivor.volume;
    plan_.volumes.back().origin_id = survivor.id;
    plan_.volumes.back().is_snapshot = true;
  }

  // Adds the volume with all others of the same snapshot.
  Result<void> add_backup(VolumeRecovery& part, const History& history, BackupWish wish) const {
    if (request_.replicas == ReplicaRestore::all)
      wish.at = moment_of_replicas(facts_, history, wish);
    const auto backup = choose_backup(facts_, history, wish);
    if (!backup) return backup.error();
    add(part, history, *backup);
    for (const std::string& key : backup->with) {
      const auto known = documents::volume_backups.find(state_, key);
      if (!known) continue;
      const History other = history_to_restore(facts_, known->volume, known->identity.id);
      const bool has_left =
          !other.agent.empty() && other.agent != history.agent && other.agent != part.from;
      if (const StoredVolumeBackup* same = find_backup(other, backup->number);
          same != nullptr && !has_left && !follows_survivor(other))
        add(part, other, *same);
    }
    return {};
  }

  // Returns false if the part has the volume already.
  bool add(VolumeRecovery& part, const History& history, StoredVolumeBackup backup) const {
    if (has_volume(part, history.volume)) return false;
    VolumeIdentity identity = history.identity;
    // A copy without a generation counts as the first one.
    std::uint64_t newest = std::max<std::uint64_t>({identity.generation, history.restored, 1});
    newest = std::max(
        newest, master::saved_generation(state_, facts_.reports, history.volume, identity.id));
    for (const auto& [agent, copy] : facts_.reports.known_copies_of(history.volume))
      newest = std::max({newest, copy->identity.generation, copy->identity.superseded_by});
    if (const VolumeHome* home = home_of(state_, history)) {
      newest = std::max(newest, highest_generation(*home));
      add_once(part.instances, {history.service, home->instance});
    }
    identity.generation = newest + 1;
    if (identity.id.empty())
      identity.id = sha256_hex(history.volume + to_json(first_) +
                               std::to_string(cluster_.at.wall.time_since_epoch().count()))
                        .substr(0, 16);
    part.volumes.push_back({history.volume, std::move(identity), std::move(backup)});
    return true;
  }

  // Lets a volume start empty that cannot be restored because of `error`, if that is allowed.
  Result<void> add_empty(VolumeRecovery& part, const std::string& volume,
                         const Error& error) const {
    if (error.reason == reasons::backups_awaited) return error;
    const bool has_none = error.reason == reasons::no_backup;
    const bool needs_none =
        policy_of(state_, uses_of(state_, volume, plan_.role)).settings.disabled;
    const bool is_lost = part.from == wish_.lost;
    if (!(has_none && is_lost && request_.allow_empty) &&
        std::ranges::count(request_.allow_empty_for, volume) == 0) {
      if (!has_none) return error;
      return reasons::no_backup
          .of("the restore of " + first_.volume + " also needs the volume " + volume +
              ", which has no " +
              (is_lost ? "available backup" : "backup from before the first instance's") +
              "; --allow-empty-for " + volume + " lets it start empty")
          .with("volume", volume)
          .as(Errc::failed);
    }
    add_once(part.emptied, volume);
    if (needs_none) add_once(part.expendable, volume);
    return {};
  }

  Result<void> plan_in_place() {
    plan_.to = plan_.from;
    const bool moves = !request_.to.empty() && request_.to != plan_.from;
    if (!moves && request_.force) return {};
    return volume_exists_error(
        first_.volume, plan_.from,
        moves ? ", which is connected; leave out --to, and move it afterwards"
              : ", which is connected; --force ends its tasks, and sets its present data aside");
  }

  Result<void> add_lost_set() {
    set_.volumes = registry::changed_volumes(plan_);
    for (std::size_t before = 0; before != size();) {
      before = size();
      add_ties();
    }
    if (!set_.external.empty() && !plan_.from.empty() && !facts_.is_gone(AgentId(plan_.from))) {
      return reasons::volume_in_use
          .of("the external volume " + set_.external.front() +
              " may still be attached; switch its machine off, and run `cluster agents gone "
              "--allow-empty " +
              plan_.from + "` first")
          .with("volume", set_.external.front())
          .with("agent", plan_.from)
          .as(Errc::failed);
    }
    plan_.groups = set_.groups;
    for (const std::string& volume : set_.volumes) {
      if (has_volume(plan_, volume)) continue;
      problems_.try_emplace(volume, reasons::no_backup.of(volume).as(Errc::failed));
      if (auto added = add_empty(plan_, volume, problems_.at(volume)); !added) return added;
    }
    return {};
  }

  Result<void> consider_replicas(bool is_lost) {
    const bool asks = request_.replicas == ReplicaRestore::ask &&
                      (is_lost || request_.source != wire::ExpectedSource::any);
    if (!asks && request_.replicas != ReplicaRestore::all) return {};
    std::map<std::string, VolumeRecovery> others;  // By agent.
    for (const RecoveredVolume& one : std::vector(plan_.volumes)) {
      const History history = history_to_restore(facts_, one.volume, one.identity.id);
      for (const VolumeHome* home : replicas_of(state_, history)) {
        if (std::ranges::count(plan_.instances,
                               RecoveredInstance{history.service, home->instance}) > 0 &&
            (asks || has_volume(plan_, home->volume)))
          continue;
        if (asks) return replicas_ahead_error(history, *home);
        VolumeRecovery& part = home->agent == plan_.from ? plan_ : others[home->agent];
        part.from = home->agent;
        if (auto added = rewind(part, history, *home); !added) return added;
      }
    }
    for (const auto& [agent, part] : others)
      plan_.replicas.push_back({agent, part.volumes, part.emptied, part.instances});
    return {};
  }

  Result<void> rewind(VolumeRecovery& part, const History& restored, const VolumeHome& home) {
    if (has_volume(part, home.volume)) return {};
    if (home.agent != plan_.from && !cluster_.is_connected(AgentId(home.agent))) {
      return replica_error(restored, "the agent " + home.agent + " of " + home.volume +
                                         " is away too; start it, or restore one instance with "
                                         "--replicas alone and rebuild the others");
    }
    add_once(part.instances, {restored.service, home.instance});
    const auto added = add_backup(part, history_to_restore(facts_, home.volume, home.id), wish_);
    return added ? added : add_empty(part, home.volume, added.error());
  }

  std::size_t size() const { return set_.volumes.size() + set_.groups.size() + seen_.size(); }

  // Adds the tasks that use a part of the set, and their other parts.
  void add_ties() {
    for (const std::string& volume : std::vector(set_.volumes)) {
      for (const auto& stored : registry::backup_histories_of(state_, volume)) {
        const History other = history_to_restore(facts_, volume, stored->identity.id);
        if (has_volume(plan_, volume) || other.agent != first_.agent) continue;
        if (auto added = add_volume(other); !added) problems_.emplace(volume, added.error());
      }
      for (const VolumeUse& use : uses_of(state_, volume, first_.identity.role))
        add_tasks(*use.job, use.stage);
    }
    for (const std::string& volume : registry::changed_volumes(plan_))
      add_once(set_.volumes, volume);
    for (const std::string& group : std::vector(set_.groups)) {
      for (const JobRecord* job : jobs::jobs_in_group(state_, std::string(project_of_name(group)),
                                                      std::string(unqualified_name(group)))) {
        for (std::size_t stage = 0; stage < job->spec.stages.size(); ++stage)
          add_tasks(*job, stage);
      }
    }
  }

  void add_tasks(const JobRecord& record, std::size_t stage) {
    const JobSpec& job = record.spec;
    if (!is_intended(state_, record) || (job.service.empty() && is_terminal(record.state))) return;
    const ServiceVolumes& homes = registry::find_service_volumes(state_, job.service);
    const std::uint32_t wanted =
        job.service.empty() ? 1 : registry::find_service_record(state_, job.service).instances;
    const std::uint32_t known = homes.homes.empty() ? 0 : homes.homes.back().instance + 1;
    for (std::uint32_t i = 0; i < std::max(wanted, known); ++i) {
      const jobs::TaskTies ties = jobs::ties_of(job, stage, i);
      const AgentId home = services::home_agent(homes, i);
      const bool follows =
          !ties.group.empty() || (i == 0 && known == 0) ||
          std::ranges::count(plan_.instances, RecoveredInstance{job.service, i}) > 0;
      const bool is_here = home.empty() ? follows : home.value() == plan_.from;
      if (!is_here || !ties.touches(set_) || !seen_.emplace(job.id, stage, i).second) continue;
      if (!job.service.empty()) add_once(plan_.instances, {job.service, i});
      if (!ties.group.empty()) add_once(set_.groups, ties.group);
      for (const std::string& volume : ties.volumes) add_once(set_.volumes, volume);
      for (const std::string& volume : ties.external) add_once(set_.external, volume);
    }
  }

  Result<void> choose_target() {
    // An earlier attempt may have brought the files after it was given up.
    for (const auto& [agent, copy] : cluster_.live_copies(first_.volume)) {
      if (plan_.has_new_name || copy->identity.id != first_.identity.id ||
          copy->identity.generation <= first_.identity.generation)
        continue;
      plan_.to = agent.value();
      if (request_.force) return {};
      return volume_exists_error(first_.volume, plan_.to,
                                 " in a newer generation; --force sets that copy aside");
    }
    const auto target = choose_restore_target(cluster_, plan_, request_.to);
    if (!target) return target.error();
    plan_.to = target->value();
    return {};
  }

  const services::EvacuationFacts& cluster_;
  const ClusterState& state_;
  const BackupFacts facts_;
  const wire::RecoverVolumeRequest& request_;
  const History first_;
  BackupWish wish_;
  VolumeRecovery plan_;
  VolumeSet set_;
  std::map<std::string, Error> problems_;  // Says why volumes of the set cannot be restored.
  std::set<std::tuple<JobId, std::size_t, std::uint32_t>> seen_;
};

}  // namespace

Result<VolumeRecovery> plan_recovery(const services::EvacuationFacts& cluster,
                                     const wire::RecoverVolumeRequest& request) {
  return RecoveryPlanner(cluster, request).run();
}

std::uint64_t number_of_restore(const std::string& text) {
  return (short_sha256(text) >> 12u) + 1;  // Every reader of JSON keeps 52 bits.
}

}  // namespace cluster::protection
