#include "master/jobs/volume_reservations.hpp"

#include <algorithm>
#include <utility>

#include "api/model/importance.hpp"
#include "api/model/job_reserves.hpp"
#include "api/model/restart_policy.hpp"
#include "base/check.hpp"
#include "master/reservation_holder.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::jobs {
namespace {

Resources common_resources(const Resources& a, const Resources& b) {
  return a.compatible(b) ? a - (a - b) : Resources();
}

Resources only_disk(Scalar megabytes) {
  Resources disk;
  disk.set("disk", megabytes);
  return disk;
}

struct InstanceDemand {
  const JobSpec* job = nullptr;  // The version that runs or starts next; null: there is none.
  bool is_wanted = false;
  bool has_task = false;
};

InstanceDemand demand_of(const ClusterState& state, const ServiceRecord& service,
                         std::uint32_t instance) {
  InstanceDemand demand;
  const std::uint32_t next = is_deploying(service) ? service.deployment->to : service.current;
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = state.find(JobId(version.job));
    if (job == nullptr) continue;
    const JobTasks& tasks = job->tasks.front();
    const bool is_known = instance < tasks.size();
    demand.has_task |= is_known && tasks[instance].state == JobTask::State::launched;
    if (job->state != JobState::active || demand.is_wanted) continue;
    demand.is_wanted = is_known && is_wanted(tasks[instance]);
    if (demand.is_wanted && effective_state(job->spec, tasks[instance]) != tasks[instance].state)
      return {.job = &job->spec, .has_task = demand.has_task};
    if (demand.is_wanted || demand.job == nullptr || version.number == next)
      demand.job = &job->spec;
  }
  if (demand.job == nullptr) return demand;
  const bool is_ordered = demand.job->stages.front().settings.ordered;
  demand.is_wanted |= instance < service.instances && (is_ordered || is_deploying(service));
  demand.is_wanted &= !service.is_stopping;
  return demand;
}

}  // namespace

std::vector<VolumeReservation> reservations_of(const ClusterState& state, const Homes& homes,
                                               const std::string& service) {
  const ServiceVolumes& volumes = homes.of(service).volumes;
  const ServiceRecord& record = registry::find_service_record(state, service);
  std::map<std::uint32_t, std::vector<const VolumeHome*>> instances;
  for (const VolumeHome& home : volumes.homes) instances[home.instance].push_back(&home);
  std::vector<VolumeReservation> all;
  // Instances of a service that is not ordered share the volumes of their machine.
  std::set<std::pair<std::string, std::string>> counted;
  for (const auto& [instance, its] : instances) {
    const InstanceDemand demand = demand_of(state, record, instance);
    const std::vector<std::string> used =
        demand.job == nullptr ? std::vector<std::string>() : volumes_of(*demand.job, instance);
    const VolumeHome* first = used.empty() ? nullptr : find_home(volumes, instance, used.front());
    const VolumeHome& home = first == nullptr ? *its.front() : *first;
    const AgentRecord* agent = state.find(AgentId(home.agent));
    if (agent == nullptr || agent->state == AgentRecord::State::gone) continue;
    VolumeReservation one{.instance = instance, .agent = agent->id, .account = {.role = "*"}};
    if (!home.role.empty() && home.role != all_roles) one.account.role = home.role;
    for (const VolumeHome* volume : its) {
      // Other jobs may take over a volume that belongs to no instance.
      const bool is_own =
          owner_of_volume(volume->volume) == service || (!used.empty() && record.instances == 0);
      if (!is_own || !counted.emplace(volume->volume, volume->agent).second) continue;
      one.resources += only_disk(Scalar::whole(volume->megabytes));
    }
    if (demand.is_wanted && !used.empty()) {
      one.is_waiting = record.instances > 0;
      one.account = account_of(*demand.job, 0);
      one.account.role = role_of(demand.job->stages.front());
      const Resources& need = demand.job->stages.front().resources;
      if (agent->total.contains(need)) one.resources = need;
    }
    // Unreserved resources would be of no use to the instance, and count towards its quota.
    if (demand.job != nullptr && uses_only_reserved(demand.job->stages.front())) continue;
    if (one.resources.empty()) continue;
    if (!demand.has_task) all.push_back(one);
    const VolumeMove* move = move_under_way(volumes, instance);
    if (move == nullptr || move->to.empty() || move->to == home.agent) continue;
    one.agent = AgentId(move->to);
    one.is_waiting = false;
    one.is_move_target = true;
    all.push_back(std::move(one));
  }
  return all;
}

std::vector<VolumeReservation> reservations_of_sets(const Homes& homes, const AgentId& source) {
  std::vector<VolumeReservation> all;
  const EvacuationRecord* record = homes.evacuations().find(source);
  if (record == nullptr) return all;
  for (const VolumeSet& set : record->sets) {
    if (!set.reserves_room()) continue;
    all.push_back({.instance = static_cast<std::uint32_t>(all.size()),
                   .agent = AgentId(set.to),
                   .resources = resources_of(set),
                   .account = {.role = set.demand.role.empty() ? "*" : set.demand.role},
                   .is_move_target = true});
  }
  return all;
}

VolumeReservations::VolumeReservations(const ClusterState& state, const Homes& homes)
    : state_(state), homes_(homes) {
  for (std::string& name : documents::volumes.keys(state)) services_.insert(std::move(name));
  changed_ = services_;
  for (const auto& [agent, record] : homes.evacuations().all())
    changed_.insert(document_of_evacuation(agent));
}

void VolumeReservations::on(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::document_changed) {
    if (event.document.starts_with(evacuation_documents)) changed_.insert(event.document);
    auto service = service_of_volumes(event.document);
    if (service) services_.insert(*service);
    if (!service) service = service_of_document(event.document);
    if (service && services_.contains(*service)) changed_.insert(*service);
  } else if (event.kind == Kind::role_changed) {
    for (const auto& [agent, services] : by_agent_) unsettled_.insert(agent);
  } else if (event.job) {
    const JobRecord* job = services_.empty() ? nullptr : state_.find(event.job);
    if (job != nullptr && services_.contains(job->spec.service)) changed_.insert(job->spec.service);
  } else if (event.kind == Kind::agent_registered || event.kind == Kind::agent_changed ||
             event.kind == Kind::agent_lost) {
    for (std::string& service : homes_.services_on(event.agent))
      changed_.insert(std::move(service));
  }
}

void VolumeReservations::update(Allocator& allocator, const Hooks& hooks,
                                std::set<AgentId> agents) {
  agents.merge(std::exchange(unsettled_, {}));
  for (const std::string& service : std::exchange(changed_, {}))
    recompute(service, allocator, agents);
  // The allocator forgets what is held on an agent that registers again, so all is charged anew.
  // It never recovers more than is held, so an entry that `recompute` has released does no harm.
  for_each_on(agents, [&](const std::string&, const Entry& entry) {
    allocator.recover(master::reservation_holder(entry.wanted.agent), entry.wanted.agent,
                      entry.held, Time::min(), entry.wanted.account);
  });
  // If an agent has too little for all, instances that wait to start there come first.
  for (const bool is_first_pass : {true, false}) {
    for_each_on(agents, [&](const std::string& service, Entry& entry) {
      if (entry.wanted.is_waiting == is_first_pass) hold(service, entry, allocator, hooks);
    });
  }
}

void VolumeReservations::for_each_on(
    const std::set<AgentId>& agents,
    const std::function<void(const std::string& service, Entry&)>& visit) {
  std::set<std::string> services;
  for (const AgentId& agent : agents) {
    if (const auto its = by_agent_.find(agent); its != by_agent_.end())
      services.insert(its->second.begin(), its->second.end());
  }
  for (const std::string& service : services) {
    for (Entry& entry : entries_.at(service)) {
      if (agents.contains(entry.wanted.agent)) visit(service, entry);
    }
  }
}

void VolumeReservations::hold(const std::string& service, Entry& entry, Allocator& allocator,
                              const Hooks& hooks) {
  const VolumeReservation& wanted = entry.wanted;
  Resources part = common_resources(wanted.resources, allocator.available(wanted.agent));
  if (hooks.is_preempting(wanted.agent)) part = common_resources(part, entry.held);
  // Beyond its role's quota, the instance could not start anyway.
  const auto refusal = allocator.refusal_of({jobs_framework(), AgentId(), part, wanted.account});
  if (refusal && !refusal->is_of_agent) {
    part = only_disk(part.scalar("disk"));
    unsettled_.insert(wanted.agent);
  }
  if (!wanted.is_move_target && hooks.is_launching(service, wanted.instance)) {
    part = {};
    unsettled_.insert(wanted.agent);
  }
  CLUSTER_CHECK(wanted.resources.contains(part), "no more is held than is reserved", wanted.agent);
  allocator.charge(master::reservation_holder(wanted.agent), wanted.agent, part, wanted.account);
  entry.held = std::move(part);
}

// Releases the service's reservations, and adds their agents and those of the new ones to `agents`.
void VolumeReservations::recompute(const std::string& service, Allocator& allocator,
                                   std::set<AgentId>& agents) {
  for (const Entry& old : entries_[service]) {
    const AgentId& agent = old.wanted.agent;
    allocator.recover(master::reservation_holder(agent), agent, old.held, Time::min(),
                      old.wanted.account);
    agents.insert(agent);
    by_agent_[agent].erase(service);
    if (by_agent_[agent].empty()) by_agent_.erase(agent);
  }
  std::vector<Entry> entries;
  const AgentId source = agent_of_evacuation(service);
  for (VolumeReservation& wanted :
       source ? reservations_of_sets(homes_, source) : reservations_of(state_, homes_, service)) {
    agents.insert(wanted.agent);
    by_agent_[wanted.agent].insert(service);
    const Entry* before = find(service, wanted.instance, wanted.agent);
    entries.push_back({std::move(wanted), before == nullptr ? Resources() : before->held});
  }
  entries_.erase(service);
  if (!entries.empty()) entries_.emplace(service, std::move(entries));
  if (homes_.of(service).revision == 0) services_.erase(service);
}

VolumeReservations::Entry* VolumeReservations::find(const std::string& service,
                                                    std::uint32_t instance, const AgentId& agent) {
  const auto its = entries_.find(service);
  if (its == entries_.end()) return nullptr;
  const auto found = std::ranges::find_if(its->second, [&](const Entry& entry) {
    return entry.wanted.instance == instance && entry.wanted.agent == agent;
  });
  return found == its->second.end() ? nullptr : &*found;
}

Resources VolumeReservations::release(Allocator& allocator, const std::string& service,
                                      std::uint32_t instance, const AgentId& agent) {
  Entry* entry = find(service, instance, agent);
  if (entry == nullptr) return {};
  allocator.recover(master::reservation_holder(agent), agent, entry->held, Time::min(),
                    entry->wanted.account);
  return std::exchange(entry->held, {});
}

void VolumeReservations::restore(Allocator& allocator, const std::string& service,
                                 std::uint32_t instance, const AgentId& agent,
                                 const Resources& released) {
  if (released.empty()) return;
  Entry* entry = find(service, instance, agent);
  CLUSTER_CHECK(entry != nullptr && entry->held.empty(), "only a release is undone", service);
  allocator.charge(master::reservation_holder(agent), agent, released, entry->wanted.account);
  entry->held = released;
}

std::string VolumeReservations::explain(const JobSpec& waiting, const Resources& need,
                                        const AgentId& agent) const {
  for (const auto& [service, entries] : entries_) {
    if (service == waiting.service) continue;
    for (const Entry& entry : entries) {
      if (!agent.empty() && entry.wanted.agent != agent) continue;
      if (common_resources(entry.held, need).empty()) continue;
      // The names of other teams' services are not shown.
      const bool is_visible = entry.wanted.account.role == role_of(waiting.stages.front());
      std::string owner = is_visible ? "service " + service : "another service";
      if (const AgentId source = agent_of_evacuation(service)) owner = "agent " + source.value();
      return "; " + entry.held.to_string() + " on agent " + entry.wanted.agent.value() +
             " is reserved for the volumes of " + owner;
    }
  }
  return {};
}

}  // namespace cluster::jobs
