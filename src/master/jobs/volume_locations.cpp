#include "master/jobs/volume_locations.hpp"

#include <algorithm>
#include <set>

#include "api/rules/placement_rules.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/external_volumes.hpp"
#include "cluster/project_names.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/evacuations.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/document_index.hpp"
#include "master/state/resumption.hpp"
#include "master/state/task_volumes.hpp"
#include "master/volume_generations.hpp"
#include "master/volume_reports.hpp"

namespace cluster::jobs {
namespace {

IndexTerms volume_name_terms(const ServiceVolumes& volumes) {
  IndexTerms terms;
  for (const VolumeHome& home : volumes.homes) terms.push_back(home.volume);
  return terms;
}
constexpr DocumentIndex<documents::volumes, volume_name_terms> volumes_by_name{"volumes by name"};

bool is_usable_copy(const VolumeSearch& search, const AgentId& holder, const std::string& role) {
  const AgentRecord* agent = search.state.find(holder);
  return agent != nullptr && agent->state != AgentRecord::State::gone &&
         may_use_volume(role_of(search.job.stages[search.stage]), role);
}

enum class WhichHomes : std::uint8_t { all, first_of_each_service };

// Returns the agents to which instances of services return for this volume.
std::set<AgentId> service_homes_of(const VolumeSearch& search, const std::string& volume,
                                   WhichHomes which) {
  std::set<AgentId> agents;
  for (const auto& known : volumes_by_name.lookup(search.state, volume)) {
    if (!known.key().starts_with(project_of_name(volume))) continue;
    for (const VolumeHome& home : known->homes) {
      if (home.volume != volume || !home.csi.driver.empty() ||
          !is_usable_copy(search, AgentId(home.agent), home.role))
        continue;
      agents.emplace(home.agent);
      if (which == WhichHomes::first_of_each_service) break;
    }
  }
  return agents;
}

// An instance whose agent was given up must not reach its older copy before the stale mark does.
bool is_behind_lost_home(const ClusterState& state, const std::string& volume,
                         const VolumeIdentity& copy) {
  for (const auto& known : volumes_by_name.lookup(state, volume)) {
    for (const VolumeHome& home : known->homes) {
      if (home.volume == volume && home.agent.empty() && home.origin == VolumeOrigin::current &&
          !home.id.empty() && home.id == copy.id && generation_of(copy, home.id) < home.generation)
        return true;
    }
  }
  return false;
}

// Returns the agents on which services that exist have this volume. `except` does not count.
std::set<AgentId> live_homes_of(const ClusterState& state, const std::string& volume,
                                const std::string& role, const std::string& except = {}) {
  std::set<AgentId> agents;
  for (const auto& known : volumes_by_name.lookup(state, volume)) {
    if (known.key() == except || !documents::services.find(state, known.key()).exists()) continue;
    for (const VolumeHome& home : known->homes) {
      const AgentRecord* agent = state.find(AgentId(home.agent));
      if (home.volume == volume && home.csi.driver.empty() && may_use_volume(role, home.role) &&
          agent != nullptr && agent->state != AgentRecord::State::gone)
        agents.insert(agent->id);
    }
  }
  return agents;
}

// A service's record comes first, because only that follows the choice of another copy.
AgentId recorded_holder_of(const ClusterState& state, const std::string& volume,
                           const std::string& role) {
  const std::set<AgentId> homes = live_homes_of(state, volume, role);
  if (homes.size() == 1) return *homes.begin();
  const auto place = find_followed(state, volume);
  const AgentRecord* agent = place ? state.find(AgentId(place->agent)) : nullptr;
  if (agent == nullptr || agent->state == AgentRecord::State::gone ||
      !may_use_volume(role, place->role))
    return {};
  return homes.empty() || homes.contains(agent->id) ? agent->id : AgentId();
}

std::set<AgentId> reported_holders_of(const VolumeSearch& search, const std::string& volume) {
  const master::VolumeReports& reports = *search.market.volumes;
  std::set<AgentId> holders;
  const auto copies = reports.known_copies_of(volume);
  std::map<std::string, std::uint64_t> newest;  // By id. An older copy may lack its stale mark.
  for (const auto& [agent, copy] : copies) {
    if (copy->exists && is_usable_copy(search, agent, copy->identity.role))
      newest[copy->identity.id] = std::max(newest[copy->identity.id], copy->identity.generation);
  }
  for (const auto& [agent, copy] : copies) {
    if (copy->exists && copy->csi.driver.empty() && copy->identity.superseded_by == 0 &&
        copy->identity.generation >= newest[copy->identity.id] &&
        is_usable_copy(search, agent, copy->identity.role))
      holders.insert(agent);
  }
  return holders;
}

std::set<AgentId> holders_of_volume(const VolumeSearch& search, const std::string& volume) {
  const std::string role = role_of(search.job.stages[search.stage]);
  if (find_followed(search.state, volume)) {
    if (const AgentId agent = recorded_holder_of(search.state, volume, role)) return {agent};
  }
  std::set<AgentId> holders = reported_holders_of(search, volume);
  const bool have_all_reported =
      search.market.volumes->all().size() >= search.state.agents().size();
  if (holders.size() == 1 && have_all_reported) return holders;
  // The record also has volumes that their first task has yet to create.
  const std::set<AgentId> homes = service_homes_of(search, volume, WhichHomes::all);
  return homes.empty() ? holders : homes;
}

// Tasks without a group have one volume of a name on each agent. Returns an empty id unless the
// task's home or its rules select one of these.
AgentId choose_volume_holder(const VolumeSearch& search, std::set<AgentId> holders) {
  if (holders.size() == 1) return *holders.begin();
  std::erase_if(holders, [&](const AgentId& agent) {
    return !PlacementRules::why_never(search.job, search.stage, *search.state.find(agent)).empty();
  });
  if (holders.contains(search.home)) return search.home;
  return holders.size() == 1 ? *holders.begin() : AgentId();
}

std::string why_reports_are_missing(const VolumeSearch& search, const std::string& volume) {
  if (!search.is_new_leader && registry::restored_at(search.state) == 0) return {};
  for (const auto& [id, agent] : search.state.agents()) {
    // A backup of the masters lacks the records of later volumes.
    const bool may_be_newer = registry::is_missing_since_restore(search.state, agent);
    const bool may_return = search.is_new_leader && agent.state == AgentRecord::State::registered;
    if ((!may_be_newer && !may_return) || search.market.volumes->of(id) != nullptr ||
        search.market.facts_of(id).is_connected)
      continue;
    return "waits for agent " + id.value() + " to reconnect, which may have its volume " + volume +
           (may_be_newer ? "; if it is lost, run `cluster replace-machine " + id.value() + "`"
                         : "");
  }
  return {};
}

// An instance returns to its own volumes, which need not be on the agent of a shared one.
bool is_missing_at_home(const VolumeSearch& search, const std::string& volume) {
  const master::VolumeReports& reports = *search.market.volumes;
  return reports.of(search.home) != nullptr && reports.find(search.home, volume) == nullptr;
}

// True if the rules ask for tasks on different agents, so that each of these has its own volumes.
// A rule for the attribute "agent" also says so of a single task. The numbers of a service's
// instances change, so none of them is the first.
bool has_volumes_per_agent(const JobSpec& job, std::size_t stage, std::uint32_t instance) {
  return std::ranges::any_of(job.stages[stage].settings.placement, [&](const PlacementRule& one) {
    using enum PlacementOperator;
    const bool separates = one.rule == unique || one.rule == spread || one.rule == at_most;
    if (one.attribute == "agent" && (separates || one.rule == apart)) return true;
    return separates && (instance > 0 || !job.service.empty());
  });
}

// A volume that the task must not start without, if any agent has it.
struct SoughtVolume {
  std::string name;
  bool is_binding = true;  // A record of its agent overrides the rules about other tasks.
  bool is_placed = false;  // If it is new, the task's agent is recorded for it.
  bool is_lone = false;
};

// The first start of a service finds what a batch or a removed service has left. Another service
// that still has the volume would be a second writer.
bool takes_over(const ClusterState& state, const JobSpec& job, const std::string& volume) {
  const StageSpec& stage = job.stages.front();
  return !stage.settings.ordered &&
         std::ranges::count(registry::find_service_volumes(state, job.service).homes, volume,
                            &VolumeHome::volume) == 0 &&
         live_homes_of(state, volume, role_of(stage), job.service).empty();
}

std::vector<SoughtVolume> sought_volumes(const ClusterState& state, const JobSpec& job,
                                         std::size_t stage, std::uint32_t instance) {
  const TaskSettings& settings = job.stages[stage].settings;
  if (!settings.colocate.empty()) return {};
  const bool is_per_agent = has_volumes_per_agent(job, stage, instance);
  const std::vector<std::string> own = volumes_of(job, instance);
  std::vector<SoughtVolume> all;
  for (const VolumeMount& mount : mounts_of(settings, job.service, instance)) {
    if (mount.kind != VolumeKind::persistent || is_external(mount)) continue;
    if (std::ranges::count(own, mount.source) > 0) {
      if (instance == 0 && takes_over(state, job, mount.source)) all.push_back({mount.source});
    } else if (!is_per_agent) {
      all.push_back({.name = mount.source,
                     .is_placed = own.empty() && is_on_agent_disk(mount) && !mount.must_exist,
                     .is_lone = is_lone(mount)});
    } else if (mount.read_only &&
               std::ranges::count(settings.placement, "agent", &PlacementRule::attribute) == 0) {
      all.push_back({.name = mount.source, .is_binding = false});
    }
  }
  return all;
}

// Locates the volumes of a task without a group.
class UngroupedSearch {
 public:
  explicit UngroupedSearch(const VolumeSearch& search)
      : search_(search),
        reports_(*search.market.volumes),
        role_(role_of(search.job.stages[search.stage])) {}

  VolumeLocations run() && {
    if (const std::string volume = find_occupied(); !volume.empty()) {
      return {.problem = reasons::volume_unavailable.of(
                  "another service writes to its volume " + volume +
                  "; use another name, or give both the same colocate to share it")};
    }
    for (const SoughtVolume& volume :
         sought_volumes(search_.state, search_.job, search_.stage, search_.instance)) {
      add(volume);
      if (!result_.problem.empty()) break;
    }
    return std::move(result_);
  }

 private:
  // Returns a volume that is new to the service, and to which another one writes alone.
  std::string find_occupied() const {
    const JobSpec& job = search_.job;
    if (has_volumes_per_agent(job, search_.stage, search_.instance)) return {};
    const ServiceVolumes& own = registry::find_service_volumes(search_.state, job.service);
    for (const std::string& volume : local_volumes_of(job, search_.instance)) {
      if (std::ranges::count(own.homes, volume, &VolumeHome::volume) == 0 &&
          !live_homes_of(search_.state, volume, role_, job.service).empty())
        return volume;
    }
    return {};
  }

  void add(const SoughtVolume& volume) {
    const std::string& name = volume.name;
    const std::set<AgentId> holders = holders_of(name);
    if (holders.empty() && is_only_read(name)) {
      std::string why = why_reports_are_missing(search_, name);
      if (why.empty()) {
        why = "no agent has the volume " + name + ", which it only reads; check the name, or " +
              "create the volume with a job that writes to it";
      }
      result_.problem = reasons::volume_unavailable.of(why);
      return;
    }
    if (holders.empty()) {
      if (search_.home.empty())
        result_.problem = reasons::volume_unavailable.of(why_reports_are_missing(search_, name));
      if (volume.is_placed && may_record(name)) result_.unplaced.push_back(name);
      return;
    }
    if (!volume.is_placed && is_made_by_instances(name)) return;
    if (search_.home.empty()) {
      restrict_to(name, holders);
    } else if (holders.contains(search_.home) || !is_missing_at_home(search_, name)) {
      return;
    } else {
      refuse("its other volumes are on agent " + search_.home.value() + ", but " + name +
                 " is on agent " + holders.begin()->value(),
             name);
    }
    if (!volume.is_binding || !may_record(name)) return;
    if (holders.size() == 1) {
      const VolumeCopy* copy = reports_.find(*holders.begin(), name);
      result_.followed[name] = {holders.begin()->value(), copy ? copy->identity.role : role_};
    } else if (volume.is_lone && search_.job.stages[search_.stage].instances == 1) {
      result_.unplaced.push_back(name);  // Later runs continue the copy that this one takes.
    }
  }

  // Such a task cannot fill a new volume. With `must_exist`, it fails instead of waiting.
  bool is_only_read(const std::string& volume) const {
    const JobRecord* record = search_.state.find(search_.job.id);
    const TaskSettings& settings = search_.job.stages[search_.stage].settings;
    return record != nullptr && record->has_safe_defaults &&
           std::ranges::none_of(
               mounts_of(settings, search_.job.service, search_.instance),
               [&](const VolumeMount& mount) {
                 return mount.source == volume &&
                        (!mount.read_only || !mount.initial_files.empty() || mount.must_exist);
               });
  }

  std::set<AgentId> holders_of(const std::string& volume) const {
    // Further instances have volumes of the same name, but with other data.
    std::set<AgentId> recorded =
        service_homes_of(search_, volume, WhichHomes::first_of_each_service);
    recorded.insert(recorded_holder_of(search_.state, volume, role_));
    recorded.insert(find_volume_agent(search_.state, volume));
    std::set<AgentId> reported = reported_holders_of(search_, volume);
    std::erase_if(recorded, [&](const AgentId& agent) {
      const bool is_its_place = agent == search_.home && reported.empty();
      return search_.state.find(agent) == nullptr ||
             (!is_its_place && was_never_created(agent, volume));
    });
    // A copy without a record may be left over, so only a home or a rule chooses it.
    const bool has_choice =
        std::ranges::any_of(recorded, [&](const AgentId& agent) { return is_allowed(agent); });
    if (!has_choice || !search_.home.empty() ||
        has_volumes_per_agent(search_.job, search_.stage, search_.instance))
      recorded.merge(reported);
    return recorded;
  }

  // The task for which the agent was recorded may have failed before its start.
  bool was_never_created(const AgentId& agent, const std::string& volume) const {
    if (reports_.of(agent) == nullptr || reports_.find(agent, volume) != nullptr) return false;
    // The target of a move or a restore reports its copy a moment later.
    if (!registry::recoveries_of(search_.state, volume).empty()) return false;
    for (const auto& [source, record] : Evacuations(search_.state).all()) {
      if (std::ranges::any_of(record.sets, [&](const VolumeSet& set) { return set.has(volume); }))
        return false;
    }
    const TasksOfAgent* its = search_.state.tasks_of(agent);
    return its == nullptr || std::ranges::none_of(its->keys, [&](const TaskKey& key) {
             const auto& ref = search_.state.find(key)->job;
             const JobRecord* job = ref ? search_.state.find(ref->job) : nullptr;
             return job != nullptr &&
                    std::ranges::count(ties_of(job->spec, ref->stage, ref->index).volumes, volume) >
                        0;
           });
  }

  // Instances that are on different agents have each created a volume of this name.
  bool is_made_by_instances(const std::string& volume) const {
    return !search_.job.service.empty() &&
           std::ranges::any_of(reports_.known_copies_of(volume), [&](const auto& one) {
             return one.second->identity.creator == search_.job.service;
           });
  }

  // The entry of another role's volume stays.
  bool may_record(const std::string& volume) const {
    if (find_volume_agent(search_.state, volume) ||
        !live_homes_of(search_.state, volume, role_).empty())
      return false;
    const auto known = find_followed(search_.state, volume);
    if (!known || !is_usable_copy(search_, AgentId(known->agent), {})) return true;
    const AgentId agent(known->agent);
    return may_use_volume(role_, known->role) && was_never_created(agent, volume);
  }

  bool is_allowed(const AgentId& agent) const {
    return PlacementRules::why_never(search_.job, search_.stage, *search_.state.find(agent))
        .empty();
  }

  void restrict_to(const std::string& volume, const std::set<AgentId>& holders) {
    const std::string first = holders.begin()->value();
    std::set<AgentId> allowed = holders;
    std::erase_if(allowed, [&](const AgentId& agent) { return !is_allowed(agent); });
    if (allowed.empty())
      return refuse(
          "its volume " + volume + " is on agent " + first + ", which its placement rules forbid",
          volume);
    if (!result_.holders.empty())
      std::erase_if(allowed,
                    [&](const AgentId& agent) { return !result_.holders.contains(agent); });
    if (allowed.empty())
      return refuse(
          "its volume " + volume + " is on agent " + first + ", but its other volumes are not",
          volume);
    result_.waits = reasons::volume_agent_unavailable(allowed.begin()->value()) +
                    (allowed.size() > 1 ? " or another one that has" : ", which has") +
                    " its volume " + volume;
    result_.holders = std::move(allowed);
  }

  void refuse(const std::string& why, const std::string& volume) {
    result_.problem = reasons::volumes_scattered.of(
        why + "; use another name, such as that of a copy: `cluster volumes copy " + volume +
        " NAME --to AGENT`");
  }

  const VolumeSearch& search_;
  const master::VolumeReports& reports_;
  const std::string role_;
  VolumeLocations result_;
};

// Returns the names of the local volumes to which the task expects to write alone.
std::vector<std::string> lone_volumes_of(const JobSpec& job, const InstanceRef& task) {
  std::vector<std::string> names;
  const TaskSettings& settings = job.stages[task.stage].settings;
  if (settings.ordered) return names;  // No other task can name these.
  for (VolumeMount& mount : mounts_of(settings, job.service, task.index)) {
    if (is_lone(mount) && !is_external(mount)) names.push_back(std::move(mount.source));
  }
  return names;
}

// Returns the tasks of jobs that are open on the agent, or on their way there.
std::vector<InstanceRef> instances_on(const ClusterState& state, const JobInstances& instances,
                                      const AgentId& agent) {
  std::vector<InstanceRef> all;
  if (const TasksOfAgent* its = state.tasks_of(agent)) {
    for (const TaskKey& key : its->keys) {
      const TaskRecord& task = *state.find(key);
      if (task.job && !is_terminal(task.status.state))
        all.push_back({task.job->job, task.job->stage, task.job->index});
    }
  }
  for (const auto& [task, ref] : instances.launches()) {
    const JobRecord* job = state.find(ref.job);
    if (job == nullptr || job->spec.stages[ref.stage].settings.volumes.empty()) continue;
    const auto book = instances.jobs().find({job->submitted_at, ref.job});
    if (book != instances.jobs().end() &&
        book->second.stages[ref.stage].instances[ref.index].agent == agent)
      all.push_back(ref);
  }
  std::ranges::sort(all);
  return all;
}

// The rule keeps two instances off one agent, so a later one may take over a former one's volume.
bool has_unique_rule(const TaskSettings& settings) {
  return std::ranges::any_of(settings.placement, [](const PlacementRule& one) {
    return one.rule == PlacementOperator::unique && one.weight == 0;
  });
}

}  // namespace

AgentId find_recorded_holder(const ClusterState& state, const JobSpec& job, std::size_t stage,
                             std::uint32_t instance) {
  for (const SoughtVolume& volume : sought_volumes(state, job, stage, instance)) {
    if (!volume.is_binding) continue;
    const AgentId agent = recorded_holder_of(state, volume.name, role_of(job.stages[stage]));
    if (agent && PlacementRules::why_never(job, stage, *state.find(agent)).empty()) return agent;
  }
  return {};
}

bool lacks_volume_record(const ClusterState& state, const std::string& volume) {
  return !owner_of_volume(volume) &&
         is_on_agent_disk({.kind = VolumeKind::persistent, .source = volume}) &&
         std::ranges::empty(volumes_by_name.lookup(state, volume)) &&
         !find_followed(state, volume) && !find_volume_agent(state, volume);
}

bool keeps_volumes_per_agent(const ClusterState& state, const std::string& creator) {
  if (creator.empty()) return false;
  if (documents::services.find(state, creator).exists()) return true;
  const JobRecord* job = state.find(JobId(creator));
  for (std::size_t i = 0; job != nullptr && i < job->spec.stages.size(); ++i) {
    if (has_volumes_per_agent(job->spec, i, 1)) return true;
  }
  return false;
}

VolumeLocations locate_volumes(const VolumeSearch& search) {
  VolumeLocations result;
  const TaskSettings& settings = search.job.stages[search.stage].settings;
  if (!has_ties(settings) || search.market.volumes == nullptr) return result;
  if (settings.colocate.empty()) return UngroupedSearch(search).run();
  for (const VolumeMount& mount : settings.volumes) {
    const std::string& volume = mount.source;
    if (!is_on_agent_disk(mount)) continue;
    const AgentId recorded = find_volume_agent(search.state, volume);
    if (recorded && (recorded == search.home || !is_missing_at_home(search, volume))) continue;
    // A service's own record decides, also if its volume was given up.
    const ServiceVolumes& own = registry::find_service_volumes(search.state, search.job.service);
    if (is_lone(mount) && std::ranges::count(own.homes, volume, &VolumeHome::volume) > 0) continue;
    if (recorded) {
      result.problem =
          reasons::volumes_scattered.of("its own volumes are on agent " + search.home.value() +
                                        ", but " + volume + " is on agent " + recorded.value() +
                                        "; restore a backup of one into a volume with a new name");
      continue;
    }
    const std::set<AgentId> holders = holders_of_volume(search, volume);
    if (holders.empty()) {
      if (result.problem.empty())
        result.problem = reasons::volume_unavailable.of(why_reports_are_missing(search, volume));
    } else if (const AgentId holder = choose_volume_holder(search, holders)) {
      result.found[volume] = holder;
    } else {
      result.problem = reasons::volumes_scattered.of(
          "several agents have a volume " + volume + ", such as " + holders.begin()->value() +
          " and " + holders.rbegin()->value() +
          "; select one with a placement rule, or delete the others with `cluster "
          "volumes remove --agent`");
    }
  }
  return result;
}

std::string why_second_writer(const ClusterState& state, const JobInstances& instances,
                              const InstanceRef& task, const AgentId& agent,
                              const std::vector<const AgentRecord*>& gang) {
  const JobRecord& record = *state.find(task.job);
  const JobSpec& job = record.spec;
  const TaskSettings& settings = job.stages[task.stage].settings;
  if (!record.has_safe_defaults || !settings.colocate.empty()) return {};
  const std::vector<std::string> own = lone_volumes_of(job, task);
  if (own.empty()) return {};
  const auto refusal = [&](const std::string& writer, const std::string& volume, bool is_sibling) {
    return writer + " writes to its volume " + volume + " on agent " + agent.value() +
           (is_sibling ? "; deploy it with `ordered` or `per_instance` for separate volumes"
                       : "; mount it read-only") +
           ", or set `shared` for the mount if several tasks may write at once";
  };
  bool returns = false;
  std::string sibling;
  for (const VolumeHome& home : registry::find_service_volumes(state, job.service).homes) {
    if (home.agent != agent.value() || std::ranges::count(own, home.volume) == 0) continue;
    returns |= home.instance == task.index;
    sibling = home.volume;
  }
  if (!returns && !sibling.empty() && !has_unique_rule(settings))
    return refusal("another instance", sibling, true);
  std::vector<InstanceRef> others = instances_on(state, instances, agent);
  if (std::ranges::count(gang, state.find(agent)) > 0) others.push_back({task.job, task.stage, 0});
  for (const InstanceRef& other : others) {
    const JobRecord* found = state.find(other.job);
    if (found == nullptr || (other.job == task.job && job.kind == JobKind::batch)) continue;
    const JobSpec& writer = found->spec;
    const bool is_deployed = !writer.service.empty();
    // Instances that have both their data here keep it, and a group's batch has asked to share.
    if (is_deployed ? returns : !writer.stages[other.stage].settings.colocate.empty()) continue;
    const bool is_sibling = is_deployed ? writer.service == job.service : other.job == task.job;
    for (const std::string& volume : lone_volumes_of(writer, other)) {
      if (std::ranges::count(own, volume) == 0) continue;
      if (is_sibling) return refusal("another instance", volume, true);
      return refusal(is_deployed ? "service " + writer.service : "job " + other.job.value(), volume,
                     false);
    }
  }
  return {};
}

std::map<AgentId, std::string> find_stale_holders(const ClusterState& state, const Market& market,
                                                  const TaskSettings& settings) {
  std::map<AgentId, std::string> holders;
  for (const VolumeMount& mount : settings.volumes) {
    // The volume of an ordered instance has another name, and its home decides.
    if (market.volumes == nullptr || !is_on_agent_disk(mount) ||
        (settings.ordered && is_lone(mount)))
      continue;
    for (const auto& [agent, copy] : market.volumes->copies_of(mount.source)) {
      if (copy->identity.superseded_by != 0 ||
          is_behind_lost_home(state, mount.source, copy->identity) ||
          master::lacks_stale_mark(state, *market.volumes, mount.source, agent))
        holders.emplace(agent, mount.source);
    }
  }
  return holders;
}

AgentId preferred_volume_agent(const ClusterState& state, const TaskSettings& settings) {
  if (!settings.colocate.starts_with(volume_group_prefix) || !settings.placement.empty()) return {};
  return find_main_volume_agent(state, settings.project);
}

}  // namespace cluster::jobs
