#include "master/jobs/held/kept_rooms.hpp"

#include <algorithm>

#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::jobs {

Holder restart_holder_of(const JobSpec& job, std::size_t stage) {
  return {HoldKind::restart, job.service.empty() ? job.id.value() : job.service, stage};
}

void KeptRooms::on(const ClusterEvent& event, Time now) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::task_ended && is_loaded_) {
    if (const TaskRecord* task = state_.find(event.task)) add(*task, now + time_max);
  }
  if (empty()) return;
  if (event.job) on_changed(event.job);
  if (event.kind == Kind::document_changed) {
    const Holder owner{HoldKind::restart, service_of_document(event.document).value_or("")};
    if (ledger_.find(owner) != nullptr) changed_.insert(owner);
  } else if (event.kind == Kind::agent_changed || event.kind == Kind::agent_lost) {
    for (const Hold* room : ledger_.on(event.agent)) {
      if (room->holder.kind == HoldKind::restart) changed_.insert(room->holder);
    }
  }
}

void KeptRooms::on_changed(const JobId& id) {
  if (empty()) return;
  const JobRecord* job = state_.find(id);
  const std::string name = job == nullptr ? id.value() : restart_holder_of(job->spec, 0).name;
  for (Holder& owner : ledger_.holders_named(HoldKind::restart, name))
    changed_.insert(std::move(owner));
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
  Hold room{.holder = restart_holder_of(job->spec, ref.stage),
            .agent = task.agent,
            .wanted = stage.resources,
            .account = account_of(job->spec, ref.stage),
            .stage = {{job->submitted_at, ref.job}, ref.stage},
            .until = until,
            .importance = importance_of_running(job->spec, ref.stage)};
  room.account.role = role_of(stage);
  changed_.insert(insert(std::move(room)).holder);
}

Hold& KeptRooms::insert(Hold room) {
  timers_.emplace(room.until, room.holder);
  return ledger_.add(std::move(room));
}

void KeptRooms::update(Time now, Allocator& allocator, std::set<AgentId> agents) {
  while (deadline() <= now) changed_.insert(timers_.extract(timers_.begin()).value().second);
  for (const Holder& owner : std::exchange(changed_, {})) {
    Ledger::Rows rooms = release(owner, allocator);
    std::erase_if(rooms, [&](const Hold& room) {
      const AgentRecord* agent = state_.find(room.agent);
      return room.until <= now || agent == nullptr ||
             agent->state != AgentRecord::State::registered ||
             agent->service != AgentRecord::Service::active;
    });
    for (const std::size_t most = count_missing(owner); rooms.size() > most;) rooms.pop_front();
    for (Hold& room : rooms) agents.insert(insert(std::move(room)).agent);
  }
  for (Hold* room : ledger_.release_on(agents, HoldKind::restart, allocator)) {
    hold(*room, allocator);
    untried_.insert(room->holder);
  }
}

// Returns how many tasks are still to be launched, including later steps of a deployment.
std::size_t KeptRooms::count_missing(const Holder& owner) const {
  const ServiceRecord& service = registry::find_service_record(state_, owner.name);
  std::size_t missing = 0;
  for (const JobQueueKey& order : jobs_of(owner)) {
    const StageProgress& stage = instances_.jobs().at(order).stages[owner.number];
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

void KeptRooms::hold(Hold& room, Allocator& allocator) const {
  const Resources free = allocator.available(room.agent);
  const auto refusal =
      allocator.refusal_of({jobs_framework(), AgentId(), room.wanted, room.account});
  // Resources that come free where tasks are being preempted go to the preempting task.
  const bool is_taken = room.held.empty() && ledger_.has_on(room.agent, HoldKind::preemption);
  const bool can_hold =
      free.contains(room.wanted) && !is_taken && (!refusal || refusal->is_of_agent);
  Ledger::charge(room, can_hold ? room.wanted : Resources(), allocator);
}

std::optional<Holder> KeptRooms::take_next() {
  if (untried_.empty()) return std::nullopt;
  return untried_.extract(untried_.begin()).value();
}

std::vector<JobQueueKey> KeptRooms::jobs_of(const Holder& owner) const {
  std::vector<JobQueueKey> found;
  for (const JobQueueKey& order : instances_.names().called(owner.name)) {
    const JobSpec& job = instances_.record(order).spec;
    if (job.kind == JobKind::service && owner.number < job.stages.size() &&
        restart_holder_of(job, owner.number) == owner && instances_.jobs().at(order).active)
      found.push_back(order);
  }
  return found;
}

Ledger::Rows KeptRooms::release(const Holder& owner, Allocator& allocator) {
  Ledger::Rows rooms = ledger_.release(owner, allocator);
  untried_.erase(owner);
  for (const Hold& room : rooms) timers_.erase({room.until, owner});
  if (empty()) timers_.clear();
  return rooms;
}

void KeptRooms::restore(const Holder& owner, Ledger::Rows rooms, Time now, Allocator& allocator) {
  // Not every obstacle ends with an event. Rounding lets the retries share their rounds.
  if (!rooms.empty())
    timers_.emplace(std::chrono::floor<std::chrono::seconds>(now) + std::chrono::seconds(1), owner);
  for (Hold& room : rooms) hold(insert(std::move(room)), allocator);
}

std::set<AgentId> KeptRooms::give_up(const std::function<bool(const Hold&)>& matches,
                                     Allocator& allocator) {
  std::set<AgentId> agents;
  for (auto& [owner, rooms] : ledger_.of(HoldKind::restart)) {
    for (Hold& room : rooms) {
      if (room.held.empty() || !matches(room)) continue;
      Ledger::free(room, allocator);
      room.until = Time::min();  // The next update removes it.
      changed_.insert(owner);
      agents.insert(room.agent);
    }
  }
  return agents;
}

Resources KeptRooms::held_for(const Holder& owner, const AgentId& agent) const {
  Resources sum;
  for (const Hold* room : ledger_.on(agent)) {
    if (room->holder == owner) sum += room->held;
  }
  return sum;
}

std::string KeptRooms::explain(const JobSpec& job, std::size_t stage) const {
  constexpr std::size_t owners_max = 100;
  std::size_t examined = 0;
  for (const auto& [owner, rooms] : std::as_const(ledger_).of(HoldKind::restart)) {
    if (++examined > owners_max) break;
    const Hold& room = rooms.front();
    if (room.held.empty() || owner == restart_holder_of(job, stage)) continue;
    const AgentRoom* rest = free_.find(room.agent);
    if (!has_room_for(job.stages[stage], rest == nullptr ? room.held : rest->free + room.held))
      continue;
    return "; " + room.held.to_string() + " on agent " + room.agent.value() +
           " is kept for an instance that restarts";
  }
  return {};
}

}  // namespace cluster::jobs
