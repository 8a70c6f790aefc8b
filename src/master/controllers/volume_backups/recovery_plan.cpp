#include "master/controllers/volume_backups/recovery_plan.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "cluster/project_names.hpp"
#include "master/controllers/services/evacuation/targets.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/jobs/colocations.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/task_volumes.hpp"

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
        first_(located(
            documents::volume_backups.find(state_, key_of_backups(request.volume, request.id))
                .or_empty())) {}

  Result<VolumeRecovery> run() {
    if (first_.volume != request_.volume || first_.backups.empty())
      return Error{Errc::not_found, "the volume " + request_.volume + " has no scheduled backup"};
    if (first_.agent != request_.agent)
      return Error{Errc::conflict,
                   "the volume " + first_.volume + " has moved or was restored meanwhile"};
    plan_.from = present_agent();
    is_lost_ = !cluster_.is_connected(AgentId(plan_.from));
    if (!add_newest(first_)) return unavailable(first_.volume);
    Result<void> done = is_lost_ ? plan_elsewhere() : plan_in_place();
    if (done) done = check_obstacles();
    if (!done) return done.error();
    return plan_;
  }

 private:
  using History = VolumeBackupHistory;

  History located(History history) const {
    const std::vector<LiveVolume> lives = live_volumes(state_, facts_.reports, history.volume);
    locate(history, facts_, find_live(lives, history.identity.id));
    return history;
  }

  // Returns the agent on which the tasks expect the volume. They may have begun anew there.
  std::string present_agent() const {
    const VolumeHome* home = home_of(state_, first_);
    if (home != nullptr && !home->agent.empty()) return home->agent;
    if (const AgentId agent = jobs::find_volume_agent(state_, first_.volume)) return agent.value();
    if (home != nullptr || cluster_.is_connected(AgentId(first_.agent))) return first_.agent;
    std::vector<LiveVolume> successors = live_volumes(state_, facts_.reports, first_.volume);
    std::erase_if(successors, [&](const LiveVolume& one) {
      return one.identity.role != first_.identity.role ||
             one.identity.created_at < first_.backups.front().taken_at;
    });
    return successors.size() == 1 ? successors.front().agent.value() : first_.agent;
  }

  Error unavailable(const std::string& volume) const {
    return {Errc::not_found,
            "no backup of " + volume + (request_.at == WallTime() ? "" : " up to that time") +
                " is available; `cluster volumes protection " + volume + "` lists them"};
  }

  bool is_planned(const std::string& volume) const {
    return std::ranges::count(plan_.volumes, volume, &RecoveredVolume::volume) > 0;
  }

  // Adds the volume with all others of the same snapshot. Returns false if it has no backup.
  bool add_newest(const History& history) {
    const auto backup = std::ranges::find_if(history.backups, [&](const StoredVolumeBackup& one) {
      const bool is_lost_too = is_lost_ && !one.holder.empty() && one.holder == plan_.from;
      return !is_lost_too && is_available(facts_, one) &&
             (request_.at == WallTime() || one.taken_at <= request_.at);
    });
    if (backup == history.backups.end()) return false;
    add(history, *backup);
    for (const std::string& key : backup->with) {
      const History other = located(documents::volume_backups.find(state_, key).or_empty());
      const bool has_left =
          !other.agent.empty() && other.agent != history.agent && other.agent != plan_.from;
      if (const StoredVolumeBackup* same = find_backup(other, backup->number);
          same != nullptr && !has_left)
        add(other, *same);
    }
    return true;
  }

  void add(const History& history, const StoredVolumeBackup& backup) {
    if (is_planned(history.volume)) return;
    VolumeIdentity identity = history.identity;
    // A copy without a generation counts as the first one.
    std::uint64_t newest = std::max<std::uint64_t>({identity.generation, history.restored, 1});
    for (const auto& [agent, copy] : facts_.reports.known_copies_of(history.volume))
      newest = std::max({newest, copy->identity.generation, copy->identity.superseded_by});
    if (const VolumeHome* home = home_of(state_, history)) {
      newest = std::max({newest, home->generation, home->newest});
      add_once(plan_.instances, {history.service, home->instance});
    }
    identity.generation = newest + 1;
    plan_.volumes.push_back({history.volume, std::move(identity), backup});
    add_once(set_.volumes, history.volume);
  }

  Result<void> plan_in_place() {
    plan_.to = plan_.from;
    const std::string where =
        "the volume " + first_.volume + " is on agent " + plan_.from + ", which is connected; ";
    if (!request_.to.empty() && request_.to != plan_.from)
      return Error{Errc::invalid_argument, where + "leave out --to, and move it afterwards"};
    if (request_.force) return {};
    return Error{Errc::invalid_argument,
                 where + "--force ends its tasks, and sets its present data aside"};
  }

  Result<void> plan_elsewhere() {
    for (std::size_t before = 0; before != size();) {
      before = size();
      add_ties();
    }
    if (!set_.external.empty() && !plan_.from.empty() && !facts_.is_gone(AgentId(plan_.from))) {
      return Error{
          Errc::failed,
          "the external volume " + set_.external.front() +
              " may still be attached; switch its machine off, and run `cluster agents gone " +
              plan_.from + "` first"};
    }
    for (const std::string& volume : set_.volumes) {
      if (is_planned(volume)) continue;
      plan_.emptied.push_back(volume);
      if (request_.allow_empty) continue;
      return Error{Errc::failed,
                   "the tasks of " + first_.volume + " also need the volume " + volume +
                       ", which has no available backup; --allow-empty lets it start empty"};
    }
    plan_.groups = set_.groups;
    return choose_target();
  }

  std::size_t size() const { return set_.volumes.size() + set_.groups.size() + seen_.size(); }

  // Adds the tasks that use a part of the set, and their other parts.
  void add_ties() {
    for (const std::string& volume : std::vector(set_.volumes)) {
      for (const auto& stored : registry::backup_histories_of(state_, volume)) {
        if (const History other = located(*stored);
            !is_planned(volume) && other.agent == first_.agent)
          add_newest(other);
      }
      for (const VolumeUse& use : uses_of(state_, volume, first_.identity.role))
        add_tasks(*use.job, use.stage);
    }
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
      if (i < wanted) members_.push_back({&job, stage, i});
      if (!job.service.empty()) add_once(plan_.instances, {job.service, i});
      if (!ties.group.empty()) add_once(set_.groups, ties.group);
      for (const std::string& volume : ties.volumes) add_once(set_.volumes, volume);
      for (const std::string& volume : ties.external) add_once(set_.external, volume);
    }
  }

  Result<void> choose_target() {
    // An earlier attempt may have brought the files after it was given up.
    for (const auto& [agent, copy] : cluster_.live_copies(first_.volume)) {
      if (copy->identity.id != first_.identity.id ||
          copy->identity.generation <= first_.identity.generation)
        continue;
      plan_.to = agent.value();
      return {};
    }
    const AgentId from(plan_.from);
    const AgentRecord* source = state_.find(from);
    set_.demand =
        services::demand_of_members(members_, source == nullptr ? Resources() : source->total, {});
    const services::VolumeUsers users(state_);
    const auto moves = cluster_.homes.evacuations().all();
    services::PlannedSets planned(moves.begin(), moves.end());
    planned.erase(from);
    services::SetTarget found;
    // The holder needs no transfer.
    const std::string& holder = plan_.volumes.front().backup.holder;
    for (const std::string& wanted : {request_.to.empty() ? holder : request_.to, request_.to}) {
      std::set<AgentId> avoided;
      for (const auto& [id, agent] : state_.agents()) {
        if (!facts_.can_serve(id) || (!wanted.empty() && id.value() != wanted)) avoided.insert(id);
      }
      found = services::find_set_target(cluster_, users, planned, from, set_, members_, avoided);
      plan_.to = found.agent.value();
      if (found.agent) return {};
    }
    if (!found.occupied.empty())
      found.problem = "agent " + found.occupied.front() + " has another volume of the same name";
    return Error{Errc::insufficient, "no agent can take the volume " + first_.volume + ": " +
                                         found.problem +
                                         "; add a machine or make room, and try again"};
  }

  Result<void> check_obstacles() const {
    const std::string_view project = project_of_name(first_.volume);
    if (registry::project_gate(state_.tables(), project) != ProjectGate::open)
      return registry::migration_error(project);
    if (!facts_.can_serve(AgentId(plan_.to)))
      return Error{Errc::unsupported,
                   "agent " + plan_.to + " needs an upgrade, or cluster::node_volumes"};
    bool is_moving = cluster_.homes.evacuations().find_holding({.volumes = set_.volumes},
                                                               AgentId(plan_.from)) != nullptr;
    for (const auto& [service, instance] : plan_.instances)
      is_moving |=
          move_under_way(registry::find_service_volumes(state_, service), instance) != nullptr;
    for (const std::string& volume : set_.volumes)
      is_moving |= !registry::recoveries_of(state_, volume).empty();
    if (!is_moving) return {};
    return Error{Errc::already_exists, "the volume " + first_.volume +
                                           " is being moved or restored; try again afterwards"};
  }

  const services::EvacuationFacts& cluster_;
  const ClusterState& state_;
  const BackupFacts facts_;
  const wire::RecoverVolumeRequest& request_;
  const History first_;
  bool is_lost_ = false;
  VolumeRecovery plan_;
  VolumeSet set_;
  std::vector<services::SetMember> members_;
  std::set<std::tuple<JobId, std::size_t, std::uint32_t>> seen_;
};

}  // namespace

Result<VolumeRecovery> plan_recovery(const services::EvacuationFacts& cluster,
                                     const wire::RecoverVolumeRequest& request) {
  return RecoveryPlanner(cluster, request).run();
}

}  // namespace cluster::protection
