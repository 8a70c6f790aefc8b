#include "master/jobs/bookings/booking_keeper.hpp"

#include <algorithm>
#include <utility>

#include "api/model/importance.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/bookings/booking_choice.hpp"

namespace cluster::jobs {
namespace {

// How long people can see that a reservation has ended.
constexpr std::chrono::hours shown_after_end{24};
constexpr std::chrono::seconds departure_interval{2};
// The wall clock may be set while nothing is due.
constexpr std::chrono::seconds clock_interval{10};

}  // namespace

BookingKeeper::BookingKeeper(const ClusterState& state, Logger logger)
    : state_(state), logger_(std::move(logger)) {
  for (std::string& name : documents::bookings.keys(state)) names_.insert(std::move(name));
}

void BookingKeeper::on(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    if (event.kind == Kind::document_changed) {
      if (auto name = booking_of_document(event.document)) {
        proposed_.erase(*name);
        names_.insert(*std::move(name));
        next_ = WallTime::min();
      }
    }
    const bool is_of_agents = event.kind == Kind::agent_registered ||
                              event.kind == Kind::agent_lost || event.kind == Kind::agent_changed;
    const bool is_late_launch =
        event.kind == Kind::task_launched && is_foreign(event.task, event.agent);
    if (is_of_agents || is_late_launch) next_ = WallTime::min();
  }
}

bool BookingKeeper::is_foreign(const TaskKey& key, const AgentId& agent) const {
  const auto reserved = active_.find(agent);
  const TaskRecord* task = reserved == active_.end() ? nullptr : state_.find(key);
  return task != nullptr &&
         !rules::is_role_within(role_of_task(state_, *task, stage_of_task(state_, *task)),
                                reserved->second);
}

Time BookingKeeper::deadline(master::Timestamp at) const {
  if (names_.empty()) return time_never;
  if (next_ <= at.wall) return at.now;
  return at.now + std::min<Duration>(next_ - at.wall, clock_interval);
}

void BookingKeeper::settle(master::Timestamp at, BookingEffects& effects) {
  // The clock may have been set back.
  const bool is_due = next_ <= at.wall || next_ > at.wall + clock_interval;
  if (names_.empty() || !is_due) return;
  next_ = at.wall + clock_interval;
  active_.clear();
  std::erase_if(names_, [&](const std::string& name) {
    return !state_.documents().contains(document_of_booking(name));
  });
  const std::vector<BookingRecord> all = bookings_in(state_.documents());
  for (const std::string& name : names_) examine(name, all, at, effects);
}

void BookingKeeper::examine(const std::string& name, const std::vector<BookingRecord>& all,
                            master::Timestamp at, BookingEffects& effects) {
  const auto stored = documents::bookings.find(state_, name);
  if (stored.is_foreign()) {
    logger_.warning("reservation left as it is", "name", name, "why",
                    stored ? "a newer version manages it; start all masters with it"
                           : stored.result().error().context);
    return;
  }
  if (stored->state == BookingState::active) {
    const std::size_t before = effects.departures.size();
    end_others(*stored, effects);
    if (effects.departures.size() > before) next_ = std::min(next_, at.wall + departure_interval);
  }
  if (proposed_.contains(name)) return;
  const auto propose = [&](ClusterCommand command) {
    proposed_.insert(name);
    effects.proposals.push_back({name, std::move(command)});
  };
  BookingRecord next = *stored;
  const bool has_end = next.until != WallTime();
  if (has_end && at.wall - shown_after_end >= next.until) {
    return propose(
        RemoveDocument{.name = document_of_booking(name), .replaces = stored.revision()});
  }
  if (has_end && at.wall >= next.until) {
    next.state = BookingState::ended;
    next.message.clear();
  } else if (next.state == BookingState::planned && at.wall >= next.from) {
    next.state = BookingState::active;
  }
  const bool is_complete =
      next.message.empty() && std::ranges::all_of(next.agents, [&](const std::string& agent) {
        return is_usable(state_.find(AgentId(agent))) && !belongs_to_earlier(all, next, agent);
      });
  if (next.state != BookingState::ended && !is_complete) {
    AgentChoice choice = choose_agents(state_, next, at.wall);
    next.agents = std::move(choice.agents);
    next.message = std::move(choice.problem);
  }
  for (const WallTime due : {next.from, next.until}) {
    if (due > at.wall) next_ = std::min(next_, due);
  }
  if (next == *stored) return;
  propose(documents::bookings.write(name, next, stored.revision(), at.wall));
}

void BookingKeeper::end_others(const BookingRecord& booking, BookingEffects& effects) {
  for (const std::string& id : booking.agents) {
    const AgentId agent(id);
    active_.emplace(agent, booking.role);
    const TasksOfAgent* its = state_.tasks_of(agent);
    if (its == nullptr) continue;
    for (const TaskKey& key : its->keys) {
      const TaskRecord* task = state_.find(key);
      if (task == nullptr || is_terminal(task->status.state) || task->kill_requested) continue;
      const StageSpec* stage = stage_of_task(state_, *task);
      if (rules::is_role_within(role_of_task(state_, *task, stage), booking.role)) continue;
      const JobRecord* job = task->job ? state_.find(task->job->job) : nullptr;
      const bool leaves_by_itself =
          job != nullptr && !job->spec.service.empty() &&
          importance_of_running(job->spec, task->job->stage).task_class != TaskClass::best_effort;
      if (leaves_by_itself) continue;
      effects.departures.push_back(
          {key, agent, "for role " + booking.role + ", which has reserved the agent"});
    }
  }
}

}  // namespace cluster::jobs
