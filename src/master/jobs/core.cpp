#include "master/jobs/core.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/volume_backups.hpp"
#include "master/jobs/colocation_pages.hpp"
#include "master/jobs/round/dispatcher.hpp"
#include "master/jobs/round/preemption.hpp"

namespace cluster::jobs {

JobCore::JobCore(const ClusterState& registry, Time now, WallTime wall, Logger logger,
                 JobTuning tuning)
    : logger_(std::move(logger)),
      parts_{{.state = registry, .tuning = tuning, .begun = now, .begun_wall = wall}},
      clock_{.now = now, .wall = wall} {
  parts_.instances.load_some(parts_.tuning.loaded_at_once, now, wall);
}

void JobCore::on(Time now, WallTime, const ClientTell& news, JobEffects& effects) {
  if (const auto* update = std::get_if<TellUpdate>(&news)) {
    take_update(now, update->status);
  } else if (std::holds_alternative<TellSubscribed>(news)) {
    parts_.is_connected = is_round_due_ = true;
    // Launches that were in progress when the session broke are in the registry by now, or may be
    // sent again: the same attempt has the same id, which the registry accepts only once.
    parts_.instances.forget_launching(now);
    kill_at_ = now;
  } else if (std::holds_alternative<TellDisconnected>(news)) {
    parts_.is_connected = false;
  }
  settle(now, effects);
}

void JobCore::on(Time now, WallTime wall, const std::vector<ClusterEvent>& events,
                 JobEffects& effects) {
  clock_ = {.now = now, .wall = wall};
  has_inherited_search_ = false;
  for (const ClusterEvent& event : events) {
    parts_.instances.on(event, now, wall);
    parts_.groups.on(event);
    if (parts_.failures.on(event)) is_round_due_ = true;
    parts_.reservations.on(event);
    parts_.kept.on(event, now);
    parts_.gathering.on(event, wall);
    using Kind = ClusterEvent::Kind;
    if (event.kind == Kind::agent_registered) parts_.ledger.on_registered(event.agent);
    if (event.kind == Kind::document_changed) on_document(event.document);
    const bool is_of_cluster =
        event.kind == Kind::agent_registered || event.kind == Kind::agent_lost ||
        event.kind == Kind::agent_changed || event.kind == Kind::role_changed;
    if (is_of_cluster || parts_.reservations.is_due() || parts_.kept.is_due()) is_round_due_ = true;
  }
  settle(now, effects);
}

void JobCore::on_time(Time now, JobEffects& effects) {
  parts_.instances.load_some(
      parts_.tuning.loaded_at_once, now,
      clock_.wall + std::chrono::duration_cast<WallTime::duration>(now - clock_.now));
  settle(now, effects);
}

void JobCore::on_document(const std::string& name) {
  if (booking_of_document(name)) {
    hold_bookings(bookings_in(parts_.state.documents()), parts_.ledger);
    parts_.failures.on_holds_changed();
    is_round_due_ = true;
  }
  if (documents::colocations.key_of(name)) {
    for (const JobRecord* job : jobs_in_page(parts_.state, name)) {
      parts_.instances.refine(job->spec.id);
      parts_.groups.on_changed(job);
    }
  }
  // An instance may begin anew elsewhere now.
  is_round_due_ |= service_of_volumes(name) || name.starts_with(colocation_documents) ||
                   name.starts_with(evacuation_documents) ||
                   documents::volume_recoveries.has_name(name);
}

// The registry reports the ends of tasks that it knows; updates matter only for those that it never
// knew.
void JobCore::take_update(Time now, const TaskStatus& status) {
  const bool is_loss = status.state == TaskState::dropped || status.state == TaskState::lost;
  if (!is_loss && status.state != TaskState::error) return;
  const auto known = parts_.state.tasks().find(TaskKey{jobs_framework(), status.task});
  if (known != parts_.state.tasks().end()) return;
  ++parts_.counts.refused;
  logger_.debug("launch refused", "task", status.task, "why", status.message);
  parts_.instances.refused(status.task, is_loss,
                           status.message.empty() ? status.reason : status.message, now);
}

void JobCore::settle(Time now, JobEffects& effects) {
  parts_.instances.wake(now);
  parts_.instances.forget_satisfied();
  if (parts_.instances.take_news() || now >= next_round_) is_round_due_ = true;
  if (is_limited_ && parts_.instances.launching_count() <= parts_.tuning.launching_max / 2)
    is_round_due_ = true;
  if (is_round_due_) is_limited_ = false;
  if (parts_.instances.take_kills_due()) kill_at_ = std::min(kill_at_, now);
  if (parts_.is_connected) kill_stopping(now, effects);
}

void JobCore::kill_stopping(Time now, JobEffects& effects) {
  for (TaskId& task : parts_.instances.retired_tasks(now, parts_.tuning.kill_interval)) {
    ++parts_.counts.kills;
    effects.now.emplace_back(KillCall{std::move(task)});
  }
  if (now < kill_at_) return;
  for (TaskId& task : parts_.instances.tasks_to_kill()) {
    ++parts_.counts.kills;
    effects.now.emplace_back(KillCall{std::move(task)});
  }
  kill_at_ = parts_.instances.has_stopping() ? now + parts_.tuning.kill_interval : time_never;
}

Time JobCore::deadline() const {
  if (parts_.instances.is_loading()) return parts_.begun;
  Time at = parts_.instances.next_wake();
  if (!parts_.is_connected) return at;
  if (!is_round_due_) at = std::min(at, next_round_);
  return std::min({at, kill_at_, parts_.instances.next_retired()});
}

bool JobCore::wants_places() const {
  using enum HoldKind;
  const Ledger& ledger = parts_.ledger;
  // Also room that was held, and is not needed any more, becomes free in a round.
  return parts_.is_connected && !parts_.instances.is_loading() && is_round_due_ &&
         (parts_.instances.has_demand() || ledger.is_due() || parts_.reservations.is_due() ||
          ledger.has(preemption) || ledger.has(backfill) || ledger.has(gathering) ||
          ledger.has(restart));
}

void JobCore::place(Time now, const Market& market, JobEffects& effects) {
  placed_at_ = now;
  parts_.wall = clock_.wall + std::chrono::duration_cast<WallTime::duration>(now - clock_.now);
  if (parts_.backfill.awaited() && !parts_.instances.has_demand())
    parts_.backfill.await(std::nullopt);
  const bool is_ready = parts_.is_connected && !parts_.instances.is_loading();
  if (is_ready) {
    parts_.kept.load({.now = now, .wall = parts_.wall});
    update_classes(now);
  }
  effects.withdrawn = parts_.ledger.limit_offers(market.allocator);
  update_charges(now, market.allocator);
  if (!is_ready) return;
  is_round_due_ = is_limited_ = false;
  next_round_ = parts_.kept.deadline();
  const Failures::Refusals refusals = parts_.failures.take_refusals();
  parts_.room_maker.review(now, market, effects.evictions);
  if (!parts_.instances.has_demand()) return;
  // Room that was held for a job that no longer waits is open to others at once.
  if (parts_.backfill.is_outdated()) parts_.failures.on_holds_changed();
  parts_.rooms.begin(now, market);
  parts_.failures.blocked().review(now, parts_.state, parts_.rooms, market.allocator);
  parts_.failures.begin_round();
  parts_.addresses.review();
  Round round{.parts = parts_, .market = market, .effects = effects, .now = now};
  next_round_ = run_round(round, refusals);
  std::ranges::copy(parts_.ledger.limit_offers(market.allocator),
                    std::back_inserter(effects.withdrawn));
}

// Returns when the next round is due.
Time JobCore::run_round(Round& round, const Failures::Refusals& refusals) {
  Chooser chooser(round);
  Placer placer(round, chooser);
  Parking parking(round);
  Dispatcher dispatcher(round, chooser, placer, parking);
  dispatcher.serve_restarts();
  parts_.gathering.begin(round.now, round.market, refusals);
  dispatcher.serve_all();
  is_limited_ = dispatcher.is_limited();
  round.wake_at(parts_.gathering.review(round.now, round.market));
  if (end_inherited()) round.wake_at(round.now);
  if (!is_limited_) {
    Preemption(round, parking).make_room();
    if (!has_inherited_search_) round.wake_at(parts_.backfill.review(round.now, round.market));
  }
  placer.finish();
  return std::min({round.next, parts_.rooms.next_trial(), parts_.room_maker.deadline(round.now),
                   parts_.kept.deadline()});
}

void JobCore::update_classes(Time now) {
  const WaitingJobs::Changes changes = parts_.instances.update_waiting();
  for (const JobClass& its_class : changes.classes) {
    if (parts_.instances.waiting().classes().contains(its_class)) {
      parts_.failures.blocked().activate(its_class);
      parts_.gathering.add(its_class, now);
      parts_.backfill.add(its_class);
    } else {
      parts_.failures.blocked().remove(its_class);
      parts_.gathering.remove(its_class);
      parts_.backfill.remove(its_class);
    }
  }
  for (const JobQueueKey& order : changes.jobs) {
    parts_.groups.on_changed(parts_.state.find(order.job));
    parts_.backfill.on_changed(now, order);
    parts_.kept.on_changed(order.job);
  }
}

void JobCore::update_charges(Time now, Allocator& allocator) {
  if (parts_.reservations.is_idle() && parts_.kept.empty() && !parts_.kept.is_due()) return;
  std::set<AgentId> changed = parts_.rooms.collect(allocator);
  parts_.reservations.update(allocator, changed);
  parts_.kept.update(now, allocator, std::move(changed));
  parts_.rooms.collect(allocator);  // The update's own changes are no reason for another one.
}

// This core preempts by itself. Its policies do not know the other rows, and so leave them alone.
void JobCore::inherit(const HeldRooms& held) {
  has_inherited_search_ = true;
  for (Hold row : held.rows) {
    if (row.holder.kind == HoldKind::preemption) continue;
    row.holder.name = "inherited";
    inherited_.emplace(row.holder, row.stage);
    parts_.ledger.add(std::move(row));
  }
}

// Returns true if others may start now where agents were held.
bool JobCore::end_inherited() {
  const std::size_t ended = std::erase_if(inherited_, [this](const auto& one) {
    return parts_.count_waiting(one.second) == 0 && !parts_.ledger.remove(one.first).empty();
  });
  if (ended > 0) parts_.failures.on_holds_changed();
  return ended > 0;
}

std::vector<AgentId> JobCore::claim_overdue_offers(Time now, const Market& market) {
  return overdue_offers_.claim(now, market);
}

PendingInstances JobCore::pending(Time now, const JobId& only, std::size_t limit,
                                  const HeldBackAgents& held_back, const FeaturesOfAgents& features,
                                  const std::set<std::string>& named, bool with_others) const {
  PendingListing listing{.only = only,
                         .rows_max = limit,
                         .held_back = held_back,
                         .features = features,
                         .named = named,
                         .with_others = with_others};
  for (;;) {
    if (continue_listing(now, listing)) return std::move(listing.result);
  }
}

Metrics JobCore::metrics() const {
  const auto metric = [](std::string name, std::string help, Metric::Kind kind,
                         std::uint64_t value) {
    return Metric{std::move(name), std::move(help), kind, static_cast<double>(value)};
  };
  using Kind = Metric::Kind;
  return {
      metric("cluster_jobs_open", "Jobs that have not ended.", Kind::gauge,
             parts_.instances.jobs().size()),
      metric("cluster_jobs_placed_total", "Tasks placed on agents.", Kind::counter,
             parts_.counts.placed),
      metric("cluster_jobs_refused_total", "Placed tasks that were not launched.", Kind::counter,
             parts_.counts.refused),
      metric("cluster_jobs_kills_total", "Kills sent.", Kind::counter, parts_.counts.kills),
      metric("cluster_jobs_evictions_total", "Tasks ended to make room for others.", Kind::counter,
             parts_.room_maker.evictions()),
      metric("cluster_jobs_offers_held", "Always 0: jobs are placed without offers.", Kind::gauge,
             0),
  };
}

}  // namespace cluster::jobs
