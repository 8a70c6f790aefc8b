#include "master/jobs/held/volume_reservations.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "api/model/importance.hpp"
#include "api/model/job_reserves.hpp"
#include "api/model/restart_policy.hpp"
#include "base/check.hpp"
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

VolumeReservations::VolumeReservations(const ClusterState& state, const Homes& homes,
                                       const JobInstances& instances, Ledger& ledger)
    : state_(state), homes_(homes), instances_(instances), ledger_(ledger) {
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
    for (const auto& [holder, rows] : ledger_.of(HoldKind::volume)) {
      for (const Hold& row : rows) unsettled_.insert(row.agent);
    }
  } else if (event.job) {
    const JobRecord* job = services_.empty() ? nullptr : state_.find(event.job);
    if (job != nullptr && services_.contains(job->spec.service)) changed_.insert(job->spec.service);
  } else if (event.kind == Kind::agent_registered || event.kind == Kind::agent_changed ||
             event.kind == Kind::agent_lost) {
    for (std::string& service : homes_.services_on(event.agent))
      changed_.insert(std::move(service));
  }
}

void VolumeReservations::update(Allocator& allocator, std::set<AgentId> agents) {
  agents.merge(std::exchange(unsettled_, {}));
  for (const std::string& service : std::exchange(changed_, {}))
    recompute(service, allocator, agents);
  std::vector<Hold*> rows = ledger_.release_on(agents, HoldKind::volume, allocator);
  // If an agent has too little for all, instances that wait to start there come first.
  std::ranges::stable_partition(rows, &Hold::is_waiting);
  for (Hold* row : rows) hold(*row, allocator);
}

void VolumeReservations::hold(Hold& row, Allocator& allocator) {
  Resources part = common_resources(row.wanted, allocator.available(row.agent));
  // Resources that come free where tasks are being preempted go to the preempting task.
  if (ledger_.has_on(row.agent, HoldKind::preemption)) part = common_resources(part, row.held);
  // Beyond its role's quota, the instance could not start anyway.
  const auto refusal = allocator.refusal_of({jobs_framework(), AgentId(), part, row.account});
  if (refusal && !refusal->is_of_agent) {
    part = only_disk(part.scalar("disk"));
    unsettled_.insert(row.agent);
  }
  if (!row.is_move_target && is_launching(row.holder.name, row.instance)) {
    part = {};
    unsettled_.insert(row.agent);
  }
  CLUSTER_CHECK(row.wanted.contains(part), "no more is held than is reserved", row.agent);
  Ledger::charge(row, std::move(part), allocator);
}

// True if the instance's launch has claimed resources and is not committed yet.
bool VolumeReservations::is_launching(const std::string& service, std::uint32_t instance) const {
  return std::ranges::any_of(instances_.names().called(service), [&](const JobQueueKey& order) {
    const JobProgress& book = instances_.jobs().at(order);
    if (instances_.record(order).spec.service != service || book.stages.empty()) return false;
    const auto& all = book.stages.front().instances;
    return instance < all.size() && all[instance].state == Instance::State::launching;
  });
}

// Releases the service's reservations, and adds their agents and those of the new ones to `agents`.
void VolumeReservations::recompute(const std::string& service, Allocator& allocator,
                                   std::set<AgentId>& agents) {
  const Holder holder{HoldKind::volume, service};
  std::map<std::pair<std::uint32_t, AgentId>, Resources> held;
  for (Hold& old : ledger_.release(holder, allocator)) {
    agents.insert(old.agent);
    held.try_emplace({old.instance, old.agent}, std::move(old.held));
  }
  const AgentId source = agent_of_evacuation(service);
  for (VolumeReservation& wanted :
       source ? reservations_of_sets(homes_, source) : reservations_of(state_, homes_, service)) {
    agents.insert(wanted.agent);
    ledger_.add({.holder = holder,
                 .agent = wanted.agent,
                 .wanted = std::move(wanted.resources),
                 .held = held[{wanted.instance, wanted.agent}],
                 .account = std::move(wanted.account),
                 .instance = wanted.instance,
                 .is_waiting = wanted.is_waiting,
                 .is_move_target = wanted.is_move_target});
  }
  if (homes_.of(service).revision == 0) services_.erase(service);
}

Hold* VolumeReservations::find(const std::string& service, std::uint32_t instance,
                               const AgentId& agent) {
  Ledger::Rows* rows = ledger_.find({HoldKind::volume, service});
  if (rows == nullptr) return nullptr;
  const auto found = std::ranges::find_if(
      *rows, [&](const Hold& row) { return row.instance == instance && row.agent == agent; });
  return found == rows->end() ? nullptr : &*found;
}

Resources VolumeReservations::release(Allocator& allocator, const std::string& service,
                                      std::uint32_t instance, const AgentId& agent) {
  Hold* row = find(service, instance, agent);
  return row == nullptr ? Resources() : Ledger::free(*row, allocator);
}

void VolumeReservations::restore(Allocator& allocator, const std::string& service,
                                 std::uint32_t instance, const AgentId& agent,
                                 const Resources& released) {
  if (released.empty()) return;
  Hold* row = find(service, instance, agent);
  CLUSTER_CHECK(row != nullptr && row->held.empty(), "only a release is undone", service);
  Ledger::charge(*row, released, allocator);
}

std::string VolumeReservations::explain(const JobSpec& waiting, const Resources& need,
                                        const AgentId& agent) const {
  for (const auto& [holder, rows] : std::as_const(ledger_).of(HoldKind::volume)) {
    const std::string& service = holder.name;
    if (service == waiting.service) continue;
    for (const Hold& row : rows) {
      if (!agent.empty() && row.agent != agent) continue;
      if (common_resources(row.held, need).empty()) continue;
      // The names of other teams' services are not shown.
      const bool is_visible = row.account.role == role_of(waiting.stages.front());
      std::string owner = is_visible ? "service " + service : "another service";
      if (const AgentId source = agent_of_evacuation(service)) owner = "agent " + source.value();
      return "; " + row.held.to_string() + " on agent " + row.agent.value() +
             " is reserved for the volumes of " + owner;
    }
  }
  return {};
}

}  // namespace cluster::jobs
