#include "master/jobs/kept_rooms.hpp"

#include <algorithm>

#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "master/reservation_holder.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::jobs {
namespace {

void free_kept_room(const KeptRoom& room, Allocator& allocator) {
  allocator.recover(master::restart_holder(room.agent), room.agent, room.held, Time::min(),
                    room.account);
}

}  // namespace

RoomOwner room_owner_of(const JobSpec& job, std::size_t stage) {
  return {job.service.empty() ? job.id.value() : job.service, stage};
}

void KeptRooms::on(const ClusterEvent& event, Time now) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::task_ended && is_loaded_) {
    if (const TaskRecord* task = state_.find(event.task)) add(*task, now + time_max);
  }
  if (rooms_.empty()) return;
  if (event.job) on_changed(event.job);
  if (event.kind == Kind::document_changed) {
    const auto service = service_of_document(event.document);
    if (service && rooms_.contains({*service, 0})) changed_.emplace(*service, 0);
  } else if (event.kind == Kind::agent_changed || event.kind == Kind::agent_lost) {
    if (const auto its = by_agent_.find(event.agent); its != by_agent_.end())
      changed_.insert(its->second.begin(), its->second.end());
  }
}

void KeptRooms::on_changed(const JobId& id) {
  if (rooms_.empty()) return;
  const JobRecord* job = state_.find(id);
  const RoomOwner first = job == nullptr ? RoomOwner(id.value(), 0) : room_owner_of(job->spec, 0);
  for (auto at = rooms_.lower_bound(first); at != rooms_.end() && at->first.first == first.first;
       ++at)
    changed_.insert(at->first);
}

void KeptRooms::load(master::Timestamp at) {
  if (std::exchange(is_loaded_, true)) return;
  const auto add_recent = [&](const TaskRecord& task) {
    const auto past = std::max(at.wall - task.status.at, WallTime::duration::zero());
    if (past < time_max) add(task, at.now + time_max - past);
  };
  for (const TaskRecord& task : state_.history()) add_recent(task);
  for (const TaskKey& key : state_.ended_tasks()) add_recent(*state_.find(key));
}

void KeptRooms::add(const TaskRecord& task, Time until) {
  const JobRecord* job = task.job ? state_.find(task.job->job) : nullptr;
  if (job == nullptr || job->spec.kind != JobKind::service) return;
  const JobRef& ref = *task.job;
  // The history may have tasks of an earlier job with this id.
  if (ref.stage >= job->tasks.size() || ref.index >= job->tasks[ref.stage].size()) return;
  const JobTask& last = job->tasks[ref.stage][ref.index];
  if (last.task != task.key.task || last.state == JobTask::State::launched) return;
  const StageSpec& stage = job->spec.stages[ref.stage];
  if (is_best_effort(stage) || task.status.reason == "evicted" || !task.details->reserved.empty() ||
      !volumes_of(job->spec, ref.index).empty())
    return;
  KeptRoom room{.job = ref.job,
                .agent = task.agent,
                .wanted = stage.resources,
                .account = account_of(job->spec, ref.stage),
                .importance = importance_of_running(job->spec, ref.stage),
                .until = until};
  room.account.role = role_of(stage);
  const RoomOwner owner = room_owner_of(job->spec, ref.stage);
  insert(owner, std::move(room));
  changed_.insert(owner);
}

void KeptRooms::insert(const RoomOwner& owner, KeptRoom room) {
  by_agent_[room.agent].insert(owner);
  timers_.emplace(room.until, owner);
  rooms_[owner].push_back(std::move(room));
}

void KeptRooms::update(Time now, Allocator& allocator, std::set<AgentId> agents) {
  while (deadline() <= now) changed_.insert(timers_.extract(timers_.begin()).value().second);
  for (const RoomOwner& owner : std::exchange(changed_, {})) {
    std::vector<KeptRoom> rooms = release(owner, allocator);
    std::erase_if(rooms, [&](const KeptRoom& room) {
      const AgentRecord* agent = state_.find(room.agent);
      return room.until <= now || agent == nullptr ||
             agent->state != AgentRecord::State::registered ||
             agent->service != AgentRecord::Service::active;
    });
    const std::size_t surplus = rooms.size() - std::min(rooms.size(), count_missing(owner));
    for (std::size_t i = surplus; i < rooms.size(); ++i) {
      agents.insert(rooms[i].agent);
      insert(owner, std::move(rooms[i]));
    }
  }
  // The allocator forgets what is held on an agent that registers again, so all is charged anew.
  // It never recovers more than is held.
  std::set<RoomOwner> owners;
  for (const AgentId& agent : agents) {
    if (const auto its = by_agent_.find(agent); its != by_agent_.end())
      owners.insert(its->second.begin(), its->second.end());
  }
  std::vector<KeptRoom*> affected;
  for (const RoomOwner& owner : owners) {
    for (KeptRoom& room : rooms_.at(owner)) {
      if (agents.contains(room.agent)) affected.push_back(&room);
    }
  }
  for (const KeptRoom* room : affected) free_kept_room(*room, allocator);
  for (KeptRoom* room : affected) hold(*room, allocator);
  untried_.merge(owners);
}

// Returns how many tasks are still to be launched, including later steps of a deployment.
std::size_t KeptRooms::count_missing(const RoomOwner& owner) const {
  const ServiceRecord& service = registry::find_service_record(state_, owner.first);
  std::size_t missing = 0;
  for (const JobQueueKey& order : jobs_of(owner)) {
    const StageProgress& stage = instances_.jobs().at(order).stages[owner.second];
    std::size_t waiting = stage.ready.size() + stage.resting;
    if (is_deploying(service) && !service.is_stopping &&
        instances_.record(order).spec.version == intended_version(service)) {
      const auto running = std::max<std::size_t>(stage.running, state_.launched_tasks(order.job));
      if (running < service.instances) waiting = std::max(waiting, service.instances - running);
    }
    missing += waiting;
  }
  return missing;
}

void KeptRooms::hold(KeptRoom& room, Allocator& allocator) const {
  const Resources free = allocator.available(room.agent);
  const auto refusal =
      allocator.refusal_of({jobs_framework(), AgentId(), room.wanted, room.account});
  // Resources that come free where tasks are being preempted go to the preempting task.
  const bool is_taken = room.held.empty() && room_maker_.keeps_room_on(room.agent);
  const bool can_hold =
      free.contains(room.wanted) && !is_taken && (!refusal || refusal->is_of_agent);
  room.held = can_hold ? room.wanted : Resources();
  allocator.charge(master::restart_holder(room.agent), room.agent, room.held, room.account);
}

std::optional<RoomOwner> KeptRooms::take_next() {
  if (untried_.empty()) return std::nullopt;
  return untried_.extract(untried_.begin()).value();
}

std::vector<JobQueueKey> KeptRooms::jobs_of(const RoomOwner& owner) const {
  std::vector<JobQueueKey> found;
  for (const JobQueueKey& order : instances_.names().called(owner.first)) {
    const JobSpec& job = instances_.record(order).spec;
    if (job.kind == JobKind::service && owner.second < job.stages.size() &&
        room_owner_of(job, owner.second) == owner && instances_.jobs().at(order).active)
      found.push_back(order);
  }
  return found;
}

std::vector<KeptRoom> KeptRooms::release(const RoomOwner& owner, Allocator& allocator) {
  auto known = rooms_.extract(owner);
  if (!known) return {};
  untried_.erase(owner);
  for (const KeptRoom& room : known.mapped()) {
    free_kept_room(room, allocator);
    timers_.erase({room.until, owner});
    by_agent_[room.agent].erase(owner);
    if (by_agent_[room.agent].empty()) by_agent_.erase(room.agent);
  }
  if (rooms_.empty()) timers_.clear();
  return std::move(known.mapped());
}

void KeptRooms::restore(const RoomOwner& owner, std::vector<KeptRoom> rooms, Time now,
                        Allocator& allocator) {
  // Not every obstacle ends with an event. Rounding lets the retries share their rounds.
  if (!rooms.empty())
    timers_.emplace(std::chrono::floor<std::chrono::seconds>(now) + std::chrono::seconds(1), owner);
  for (KeptRoom& room : rooms) {
    hold(room, allocator);
    insert(owner, std::move(room));
  }
}

std::set<AgentId> KeptRooms::give_up(const std::function<bool(const KeptRoom&)>& matches,
                                     Allocator& allocator) {
  std::set<AgentId> agents;
  for (auto& [owner, rooms] : rooms_) {
    for (KeptRoom& room : rooms) {
      if (room.held.empty() || !matches(room)) continue;
      free_kept_room(room, allocator);
      room.held = {};
      room.until = Time::min();  // The next update removes it.
      changed_.insert(owner);
      agents.insert(room.agent);
    }
  }
  return agents;
}

Resources KeptRooms::held_for(const RoomOwner& owner, const AgentId& agent) const {
  Resources sum;
  if (const auto its = rooms_.find(owner); its != rooms_.end()) {
    for (const KeptRoom& room : its->second) {
      if (room.agent == agent) sum += room.held;
    }
  }
  return sum;
}

std::string KeptRooms::explain(const JobSpec& job, std::size_t stage, const Rooms& free) const {
  constexpr std::size_t owners_max = 100;
  std::size_t examined = 0;
  for (const auto& [owner, rooms] : rooms_) {
    if (++examined > owners_max) break;
    const KeptRoom& room = rooms.front();
    if (room.held.empty() || owner == room_owner_of(job, stage)) continue;
    const AgentRoom* rest = free.find(room.agent);
    if (!has_room_for(job.stages[stage], rest == nullptr ? room.held : rest->free + room.held))
      continue;
    return "; " + room.held.to_string() + " on agent " + room.agent.value() +
           " is kept for an instance that restarts";
  }
  return {};
}

}  // namespace cluster::jobs
