#include "replog/driver/flow_control.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "base/metrics/metrics.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint64_t flow_review_bytes_max = 256u << 10;
constexpr std::uint64_t flow_commit_space = 4096;  // A commit takes whole blocks.
// Work whose progress cannot be seen gets at most this many stall timeouts.
constexpr int opaque_timeouts_max = 12;

// A `StateMachine` shares its thread with code that may wait for appends, so only space limits it.
std::uint64_t unapplied_limit(const LogOptions& options, std::uint64_t usual) {
  if (options.state == nullptr) return options.store_bytes_max;
  return std::min<std::uint64_t>(usual, options.store_bytes_max / 16);
}

// Keeps the values up to `needed`, and the next ones that fit. Returns false if none is left.
bool cut_accept(Accept& accept, Position needed, std::uint64_t room) {
  std::size_t kept = 0;
  std::uint64_t bytes = 0;
  for (const ValueView& value : accept.values.views()) {
    bytes += value.cost();
    if (bytes > room && accept.first.plus(kept) > needed) break;
    kept += 1;
  }
  if (kept == 0) return false;
  if (kept == accept.values.size()) return true;
  // A copy does not keep the rest in memory.
  const ValueGroup part = accept.values.slice(0, kept).plain();
  accept.values = ValueGroup(std::vector(part.views().begin(), part.views().end()), Bytes());
  return true;
}

void cut_learned(std::vector<LogEntry>& entries, Position needed, std::uint64_t room) {
  std::size_t count = 0;
  for (std::uint64_t bytes = 0; count < entries.size(); ++count) {
    bytes += entries[count].value.cost();
    if (bytes > room && entries[count].position > needed) break;
  }
  entries.resize(count);
}

}  // namespace

FlowControl::FlowControl(CoreRunner& runner, DiskMonitor& disk, std::uint64_t unapplied_bytes_max)
    : runner_(runner),
      disk_(disk),
      unapplied_bytes_max_(unapplied_limit(runner.options(), unapplied_bytes_max)),
      review_bytes_max_(
          std::min<std::uint64_t>(flow_review_bytes_max, runner.options().store_bytes_max / 128)),
      calls_(runner.options().state_stall_timeout),
      held_back_(runner.options().state_stall_timeout),
      lagging_(runner.options().state_stall_timeout),
      alarm_(runner.host().make_alarm([this] { on_tick(); })) {}

void FlowControl::observe(Applier* applier) {
  if (applier == nullptr || runner_.has_failed()) return;
  const bool is_first = std::exchange(applier_, applier) == nullptr;
  if (is_first) {
    applier->threads().observe_begins(lifeline_.guard([this] { keep_ticking(); }));
    runner_.core().limit_flight_with([this](std::size_t wanted) { return grant_flight(wanted); });
  }
  const bool has_moved = count_work();
  const bool is_restrained = is_holding_ || is_stalled() || pressure_ != SpacePressure::none;
  const bool is_due = is_first || unreviewed_bytes_ > review_bytes_ ||
                      (is_restrained && has_moved) || (is_backlogged() && !is_holding_);
  if (is_due && !std::exchange(is_review_posted_, true)) {
    runner_.host().post(lifeline_.guard([this] {
      is_review_posted_ = false;
      review();
    }));
  }
  keep_ticking();
}

std::size_t FlowControl::grant_flight(std::size_t wanted) {
  return wanted <= review_bytes_ / 4 ? wanted : follow_space();
}

// Adapts the limits to the space that is left now, and returns the one for entries in flight.
std::uint64_t FlowControl::follow_space() {
  const EntrySpace& space = applier_->compactor().space();
  const std::uint64_t flight = space.flight_bytes_max();
  review_bytes_ = std::min(review_bytes_max_, flight);
  disk_.limit_unsynced(2 * space.flight_on_disk());
  return flight;
}

// The leader's host may have more room than this one, and its burst arrives before any is chosen.
// Only chosen entries can be compacted, so the oldest open or missing entry always gets through.
bool FlowControl::admit(Message& message) {
  if (applier_ == nullptr || !runner_.log_id()) return true;
  const Position chosen_end = runner_.core().chosen_end();
  if (auto* learned = std::get_if<LearnResponse>(&message)) {
    cut_learned(learned->entries, chosen_end, room_to_follow());
  }
  auto* accept = std::get_if<Accept>(&message);
  if (accept == nullptr) return true;
  admitted_bytes_ += accept->values.cost();
  if (admitted_bytes_ <= review_bytes_ / 4) return true;
  const std::uint64_t room = room_to_follow();
  if (accept->values.cost() > room) {
    return cut_accept(*accept, std::max(chosen_end, accept->chosen_end), room);
  }
  admitted_bytes_ = 0;
  return true;
}

std::uint64_t FlowControl::room_to_follow() {
  const Core& core = runner_.core();
  if (core.acceptor().is_witness() || !core.damage().empty()) return UINT64_MAX;
  follow_space();
  return applier_->compactor().space().room_to_follow();
}

// An idle log has no timer.
void FlowControl::keep_ticking() {
  if (is_ticking_) return;
  is_ticking_ = applier_->threads().has_work() || has_no_room() || is_stalled() ||
                runner_.core().was_state_slow();
  if (is_ticking_) alarm_->set(runner_.host().now() + calls_.tick());
}

// Returns whether entries were applied or truncated.
bool FlowControl::count_work() {
  const Core& core = runner_.core();
  const StateThreads& threads = applier_->threads();
  const std::uint64_t chosen = core.chosen_data_bytes() - chosen_bytes_;
  const std::uint64_t applied = threads.calls().applied_bytes() - applied_bytes_;
  chosen_bytes_ += chosen;
  applied_bytes_ += applied;
  if (chosen != 0) unreviewed_bytes_ += chosen + flow_commit_space;
  // Entries from before a start or the end of a restore do not count: writers would have to wait
  // until all of them are applied. It is enough that the backlog stops growing.
  unapplied_bytes_ += chosen;
  unapplied_bytes_ -= std::min(unapplied_bytes_, applied);
  if (!applier_->has_backlog()) unapplied_bytes_ = 0;
  lag_.on_applied(applier_->has_backlog() ? applier_->finished_end() : no_end);
  is_late_ = lag_as_pause() > runner_.options().state_stall_timeout / (is_late_ ? 2 : 1);

  if (applied != 0 || steps_ != threads.finished_calls()) {
    steps_ = threads.finished_calls();
    has_stepped_ = true;
    calls_.on_progress();
  }
  if (applied != 0) {
    has_applied_ = true;
    held_back_.on_progress();
  }
  return std::exchange(kept_from_, core.kept_from()) != core.kept_from() || applied != 0;
}

// An entry waits for the running call and for its own, so a lag equals a pause of half its length.
Duration FlowControl::lag_as_pause() const {
  return lag_.lag() / (runner_.options().state != nullptr ? 2 : 2 * opaque_timeouts_max);
}

bool FlowControl::has_no_room() const {
  return is_holding_ || (runner_.core().is_disk_behind() && runner_.ports().waits_for_space());
}

void FlowControl::on_tick() {
  if (runner_.has_failed()) return;
  count_work();
  const StateThreads& threads = applier_->threads();
  const LogOptions& options = runner_.options();
  // A delivery thread that is busy with other work says nothing about a `StateMachine`.
  const bool is_called = threads.has_work() && threads.is_busy() &&
                         (options.state != nullptr || threads.calls().is_entered());
  const bool is_restoring = applier_->restoring_end() || runner_.core().is_state_lost();
  calls_.on_tick(is_called && !is_restoring && !has_stepped_);
  held_back_.on_tick(has_no_room() && !is_restoring && !has_applied_);
  has_stepped_ = has_applied_ = false;
  if (is_called) lag_.on_tick(calls_.tick(), runner_.core().chosen_end());
  lagging_.on_tick_after(lag_as_pause());

  working_for_ = threads.has_background_work() ? working_for_ + calls_.tick() : Duration::zero();
  if (working_for_ / opaque_timeouts_max >= options.state_stall_timeout) {
    threads.background()->replace_thread();
  }
  is_holding_ ? review() : report_pace();
  is_ticking_ = false;
  keep_ticking();
}

void FlowControl::review() {
  if (runner_.has_failed()) return;
  count_work();
  unreviewed_bytes_ = 0;
  hold(must_wait_for_space());
  follow_space();
  report_pace();
  keep_ticking();
}

// Starts the compaction that the space calls for. Returns true only if that can still help.
bool FlowControl::must_wait_for_space() {
  const Core& core = runner_.core();
  const Compactor& compactor = applier_->compactor();
  pressure_ = core.acceptor().is_witness() ? SpacePressure::none : compactor.pressure();
  if (pressure_ == SpacePressure::none) return false;
  const bool is_urgent = pressure_ != SpacePressure::store_filling;
  applier_->compact(is_urgent ? Compaction::urgent : Compaction::tight);
  if (!is_urgent || core.kept_from() >= core.chosen_end()) return false;
  // A repair needs entries, and so does a log that is behind its own state.
  if (!core.damage().empty() || applier_->applied_end() > core.chosen_end()) return false;
  // The disk may have room for many entries, and never for a snapshot.
  return pressure_ == SpacePressure::store_full ||
         !(compactor.is_failing() || core.is_state_lost());
}

void FlowControl::hold(bool for_space) {
  const bool holds = for_space || is_backlogged();
  if (std::exchange(is_holding_, holds) == holds) return;
  const Time now = runner_.host().now();
  if (holds && now >= log_again_at_) {
    log_again_at_ = now + std::chrono::minutes(1);
    runner_.log().info("holds entries back", "why",
                       for_space ? "they have no space until the log is compacted"
                                 : "the state applies them more slowly than they arrive");
  }
  disk_.hold_entries(holds);
}

std::string FlowControl::find_stall() const {
  const Duration timeout = runner_.options().state_stall_timeout;
  const StateCalls& state = applier_->threads().calls();
  const auto timeouts =
      static_cast<int>(std::clamp<std::size_t>(state.opaque_entries(), 1, opaque_timeouts_max));
  const bool is_blocked = has_no_room() && held_back_.pause() / timeouts >= timeout;
  if (calls_.pause() / timeouts < timeout && !is_blocked) return "";
  if (!applier_->threads().is_busy() ||
      (calls_.pause() == Duration::zero() && pressure_ != SpacePressure::none)) {
    return "it is stalled: its store or its disk is nearly full, and no snapshot has freed space";
  }
  if (!state.is_entered()) return "its state is stalled: the thread that calls it is busy";
  return std::string("its state is stalled: ") + state.running_call() +
         " has not returned within state_stall_timeout";
}

void FlowControl::report_pace() {
  std::string stall = find_stall();
  if (stall.empty() && is_stalled()) runner_.log().info("state goes on");
  if (!stall.empty() && !is_stalled()) {
    stalls_ += 1;
    runner_.log().warning("state stalls", "why", stall);
  }
  const bool is_same = stall == stall_;
  stall_ = std::move(stall);
  if (is_stalled()) applier_->threads().replace_worker();
  const Duration pause = std::max({calls_.pause(), held_back_.pause(), lag_as_pause()});
  const StatePace pace{
      .stalled_for = is_stalled() || is_late_ ? pause : Duration::zero(),
      .longest_pause =
          std::max({calls_.longest_pause(), held_back_.longest_pause(), lagging_.longest_pause()})};
  // A lag can be constant, and the member may have been elected since the last report.
  if (is_same && !is_late_ && pace == runner_.core().state_pace()) return;
  runner_.step([&](Core& core, Effects&) { core.on_state_pace(runner_.host().now(), pace); });
}

void FlowControl::list_metrics(Metrics& metrics) const {
  metrics.push_back(gauge("cluster_log_state_stalled", "1 while the state finishes no work.",
                          is_stalled() ? 1 : 0));
  metrics.push_back(counter("cluster_log_state_stalls_total", "Times that it stalled.", stalls_));
  metrics.push_back(gauge("cluster_log_unapplied_bytes", "The backlog that flow control limits.",
                          unapplied_bytes_));
  metrics.push_back(gauge("cluster_log_throttled", "1 while entries wait for the state or space.",
                          has_no_room() ? 1 : 0));
}

}  // namespace cluster::replog
