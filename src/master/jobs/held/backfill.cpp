#include "master/jobs/held/backfill.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace cluster::jobs {
namespace {

// A round tries so many stages.
constexpr std::size_t held_tries_max = 3;
constexpr Duration search_interval = std::chrono::seconds(10);
constexpr Duration search_pause = std::chrono::seconds(1);
// With more classes, it is not each round that looks for the first jobs.
constexpr std::size_t classes_each_round = 20;
constexpr Duration look_pause = std::chrono::seconds(1);

}  // namespace

void Backfill::add(const JobClass& its_class) {
  if (its_class.may_hold_room) classes_.insert(its_class);
}

void Backfill::on_launch(Time now, const StageKey& stage) {
  if (stalled_.erase(stage) > 0 && inventory_.count_waiting(stage) > 0) stalled_[stage] = now;
}

void Backfill::await(std::optional<AwaitedRoom> room) {
  const Holder holder{HoldKind::backfill};
  inventory_.ledger.remove(holder);
  awaited_ = std::move(room);
  if (!awaited_) return;
  for (const AgentId& agent : awaited_->agents) {
    inventory_.ledger.add({.holder = holder,
                           .agent = agent,
                           .account = {.role = role_of(inventory_.spec_of(awaited_->stage))},
                           .stage = awaited_->stage,
                           .needed_at = awaited_->start});
  }
}

// True if nothing but too little room keeps tasks of the stage from starting, as far as is known.
bool Backfill::lacks_only_room(const StageKey& stage) const {
  const JobSpec& job = inventory_.job_of(stage);
  const TaskSettings& settings = job.stages[stage.second].settings;
  return failures_.of(stage).is_about_room() && settings.executor.empty() &&
         volumes_of(job, 0).empty() && settings.colocate.empty() &&
         !inventory_.homes.home_of(job, 0, stage.second) &&
         inventory_.launch_obstacle(stage).empty() && room_maker_.what_for(stage).empty();
}

void Backfill::on_changed(Time now, const JobQueueKey& order) {
  if (!inventory_.instances.waiting().jobs().contains(order)) {
    stalled_.erase(stalled_.lower_bound({order, 0}), stalled_.upper_bound({order, SIZE_MAX}));
    return;
  }
  const JobProgress& book = inventory_.instances.jobs().at(order);
  const JobSpec& job = inventory_.instances.record(order).spec;
  for (std::size_t i = 0; i < book.stages.size(); ++i) {
    // Others take what is free when it is their turn.
    const bool holds_room = job.stages[i].settings.gang || may_evict(job.stages[i]);
    if (holds_room && JobInstances::launchable(book, book.stages[i]) > 0) {
      stalled_.try_emplace({order, i}, now);
    } else {
      stalled_.erase({order, i});
    }
  }
}

// Returns the first few, the most important and oldest first.
std::vector<StageKey> Backfill::first_stages() const {
  std::map<Precedence, JobTurns, std::greater<>> levels;
  for (const JobClass& its_class : classes_) {
    levels.try_emplace(its_class.precedence, JobQueueKey())
        .first->second.add(*inventory_.instances.waiting().classes().find(its_class));
  }
  std::vector<StageKey> first;
  for (auto& [precedence, turns] : levels) {
    while (!turns.empty() && first.size() < held_tries_max) {
      const JobQueueKey& order = turns.job();
      for (auto at = stalled_.lower_bound({order, 0});
           at != stalled_.end() && at->first.first == order; ++at) {
        if (lacks_only_room(at->first)) first.push_back(at->first);
      }
      const Blockage* blockage = failures_.blocked().find(turns.job_class().first);
      if (blockage != nullptr && !blockage->failures.begin()->second.is_about_room()) {
        turns.pop_class();
      } else {
        turns.pop_job();
      }
    }
  }
  return first;
}

Time Backfill::review(Time now, const Market& market) {
  if (classes_.size() > classes_each_round && now < look_at_) return look_at_;
  look_at_ = now + look_pause;

  const std::vector<StageKey> first = first_stages();
  const std::optional<AwaitedRoom> before = awaited_;
  if (before && (!stalled_.contains(before->stage) || !lacks_only_room(before->stage))) {
    await(std::nullopt);
    failures_.on_holds_changed();
    return now;  // Others may start where room was held.
  }
  if (first.empty()) return time_never;
  // Where tasks end all the time, another stage is often the first one.
  const bool is_known = searched_for_ == first.front();
  const Time due = searched_at_ + (is_known ? search_interval : search_pause);
  if (now < due) return due;
  await(std::nullopt);
  std::optional<AwaitedRoom> room;
  for (std::size_t i = 0; i < std::min(first.size(), held_tries_max) && !room; ++i) {
    const StageKey& stage = first[i];
    const bool is_gang = inventory_.spec_of(stage).settings.gang;
    StageAgents agents = inventory_.agents_of(stage, true);
    const auto free_on = [&](const AgentId& agent) {
      const AgentRoom* its = inventory_.rooms.find(agent);
      return its == nullptr ? Resources() : its->free_for(inventory_.spec_of(stage));
    };
    RoomSearch search{.tasks = is_gang ? inventory_.count_waiting(stage) : 1,
                      .free_on = free_on,
                      .now = inventory_.wall};
    for (const auto& [id, agent] : inventory_.state.agents()) search.among.push_back(&agent);
    room = find_room(inventory_.state, stage, agents, search);
    const Time patience = stalled_.at(stage) + inventory_.tuning.starving_after;
    if (room && !room->start && patience > now) room.reset();
    if (!market.has_time()) break;
  }
  searched_for_ = first.front();
  searched_at_ = now;
  await(std::move(room));
  if (before && before != awaited_) {
    failures_.on_holds_changed();
    return now;
  }
  return now + search_interval;
}

}  // namespace cluster::jobs
