#include "registry/work/holder.hpp"

#include <algorithm>
#include <utility>

namespace cluster::work {
namespace {

constexpr std::size_t why_size_max = 200;
// Maximum number of pieces with a reason, because a report is one log entry.
constexpr std::size_t report_whys_max = 500;

}  // namespace

void Holder::follow(Time now, const View& view, const KindView& kind, LeaseId self,
                    Actions& actions) {
  seen_ = kind.table_modified;
  must_tell_ = {};
  const std::uint32_t count = kind.spec ? kind.spec->count : 0;
  const Member* me = view.member(self);
  auto failed = failed_.begin();
  auto held = held_.begin();
  for (std::uint32_t piece = 0; piece < kind.table.rows.size(); ++piece) {
    const Row& row = kind.table.rows[piece];
    Revision wanted;
    if (self && row.owner == self && !row.leaving) wanted = row.token;
    if (self && row.successor == self) wanted = row.successor_token;
    while (failed != failed_.end() && failed->first < piece) failed = failed_.erase(failed);
    const bool has_failed = failed != failed_.end() && failed->first == piece;
    const bool is_ours = row.owner == self || row.successor == self;
    if (has_failed && !(is_ours && (failed->second.token == row.token ||
                                    failed->second.token == row.successor_token))) {
      failed = failed_.erase(failed);
    } else if (has_failed) {
      if (failed->second.token == wanted) wanted = {};
      ++failed;
    }
    while (held != held_.end() && held->first < piece) ++held;
    const bool is_here = held != held_.end() && held->first == piece;
    if (is_here && held->second.token != wanted && held->second.phase != Phase::stopping) {
      const StopReason reason = piece >= count         ? StopReason::withdrawn
                                : me && me->is_leaving ? StopReason::leaving
                                                       : StopReason::moved;
      stop(piece, held->second, reason, actions);
    }
    if (self && row.owner == self && row.leaving && !is_here) {
      must_tell_ = std::max(must_tell_, row.leaving);
    }
    if (!wanted || is_here) continue;
    const Duration patience = kind.spec ? kind.spec->start_timeout : Duration();
    Held started{.token = wanted, .member = self, .due = time_never, .problem = {}};
    if (patience > Duration::zero()) started.due = now + patience;
    held = held_.emplace_hint(held, piece, std::move(started));
    const Member* former = view.member(row.successor == self ? row.owner : row.former);
    actions.push_back({.kind = Action::Kind::start,
                       .piece = piece,
                       .token = wanted,
                       .former = former ? former->address : std::string()});
  }
  failed_.erase(failed, failed_.end());
  // Stops pieces that are beyond the end of the table: it has become shorter, or this copy was away
  // and has not seen it.
  for (; held != held_.end(); ++held) {
    const bool is_beyond = held->first >= kind.table.rows.size();
    if (is_beyond && held->second.phase != Phase::stopping) {
      stop(held->first, held->second, StopReason::withdrawn, actions);
    }
  }
}

void Holder::stop(std::uint32_t piece, Held& held, StopReason reason, Actions& actions) {
  held.phase = Phase::stopping;
  held.due = time_never;
  actions.push_back({.kind = Action::Kind::stop,
                     .piece = piece,
                     .token = held.token,
                     .reason = reason,
                     .former = {}});
}

void Holder::stop_all(StopReason reason, Actions& actions) {
  for (auto& [piece, held] : held_) {
    const bool is_asked = held.phase == Phase::stopping;
    if (!is_asked || reason == StopReason::lost) stop(piece, held, reason, actions);
  }
}

void Holder::on_time(Time now, const WorkSpec& spec, Actions& actions) {
  for (auto& [piece, held] : held_) {
    if (held.due > now) continue;
    if (held.phase == Phase::ready && !held.is_asked) {
      held.is_asked = true;
      held.due = now + spec.health_timeout;
      actions.push_back(
          {.kind = Action::Kind::ask, .piece = piece, .token = held.token, .former = {}});
      continue;
    }
    held.problem = held.phase == Phase::starting ? "it was not ready in time"
                                                 : "it did not say in time that it is healthy";
    stop(piece, held, StopReason::unhealthy, actions);
  }
}

Time Holder::deadline() const {
  Time first = time_never;
  for (const auto& [piece, held] : held_) first = std::min(first, held.due);
  return first;
}

Holder::Held* Holder::find(std::uint32_t piece, Revision token) {
  auto found = held_.find(piece);
  return found != held_.end() && found->second.token == token ? &found->second : nullptr;
}

void Holder::on_ready(Time now, const WorkSpec& spec, std::uint32_t piece, Revision token) {
  Held* held = find(piece, token);
  if (!held || held->phase != Phase::starting) return;
  held->phase = Phase::ready;
  held->due = asks_health_ ? now + spec.health_interval : time_never;
}

void Holder::on_healthy(Time now, const WorkSpec& spec, std::uint32_t piece, Revision token) {
  Held* held = find(piece, token);
  if (!held || held->phase != Phase::ready || !held->is_asked) return;
  held->is_asked = false;
  held->due = now + spec.health_interval;
}

void Holder::fail(std::uint32_t piece, const Held& held, std::string why) {
  if (why.size() > why_size_max) why.resize(why_size_max);
  if (failed_.size() >= report_whys_max) why.clear();
  failed_[piece] = {.token = held.token, .member = held.member, .why = std::move(why)};
}

void Holder::on_stopped(std::uint32_t piece, Revision token) {
  const Held* held = find(piece, token);
  if (!held) return;
  if (held->phase != Phase::stopping) {
    fail(piece, *held, "it stopped by itself");
  } else if (!held->problem.empty()) {
    fail(piece, *held, held->problem);
  }
  held_.erase(piece);
}

void Holder::on_failed(std::uint32_t piece, Revision token, std::string why) {
  const Held* held = find(piece, token);
  if (!held) return;
  const bool counts = held->phase != Phase::stopping || !held->problem.empty();
  if (counts) fail(piece, *held, std::move(why));
  held_.erase(piece);
}

bool Holder::has(LeaseId member) const {
  return std::any_of(held_.begin(), held_.end(),
                     [member](const auto& one) { return one.second.member == member; });
}

Report Holder::report(LeaseId self) const {
  Report report{.seen = seen_, .held = {}, .failed = {}};
  for (const auto& [piece, held] : held_) {
    if (held.member != self) continue;
    report.held.push_back(
        {.piece = piece, .token = held.token, .is_ready = held.phase == Phase::ready});
  }
  for (const auto& [piece, failed] : failed_) {
    if (failed.member != self) continue;
    report.failed.push_back({.piece = piece, .token = failed.token, .why = failed.why});
  }
  return report;
}

bool Holder::is_told(const Report& known, LeaseId self) const {
  if (must_tell_ && known.seen <= must_tell_) return false;
  const Report now = report(self);
  return known.held == now.held && known.failed == now.failed;
}

}  // namespace cluster::work
