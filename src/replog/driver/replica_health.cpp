#include "replog/driver/replica_health.hpp"

#include <algorithm>

#include "replog/applier.hpp"
#include "replog/driver/flow_control.hpp"
#include "replog/protocol/outdated_member.hpp"

namespace cluster::replog {
namespace {

// A member that was ready may fall behind by this many entries before it counts as lagging.
constexpr std::uint64_t ready_lag_max = 4096;

// Returns the refusal of a member that this replica may be waiting for, or an empty text.
std::string outdated_member_note(const CoreRunner& runner) {
  for (const NodeId id : runner.ports().outdated()) {
    if (runner.core().is_forming() || runner.core().configuration().has(id))
      return outdated_member_refusal(to_field(id));
  }
  return "";
}

}  // namespace

bool ReplicaHealth::has_state(const Applier* applier) const {
  const Core& core = runner_.core();
  if (applier == nullptr || core.acceptor().is_witness()) return true;
  return applier->applied_end().plus(ready_lag_max) >= core.chosen_end();
}

bool ReplicaHealth::is_state_behind(const Applier* applier) {
  const Core& core = runner_.core();
  was_catching_up_ = is_catching_up(applier);
  // An election would make it take all those entries at once.
  has_refused_entries_ = (flow_.is_holding() && core.known_chosen_end() > core.acceptor().end()) ||
                         (has_refused_entries_ && core.known_chosen_end() > core.chosen_end());
  if (flow_.is_late() && core.role() == Role::leader) return true;
  return was_catching_up_ || has_refused_entries_ || flow_.is_stalled();
}

// Programs wait for a restore with a barrier, so one that has a chance is not refused.
std::optional<Error> ReplicaHealth::barrier_refusal(Time deadline) const {
  if (!replacing_since_) return std::nullopt;
  const Time now = runner_.host().now();
  const Duration taken = now - *replacing_since_;
  if (taken < std::max<Duration>(deadline - now, runner_.options().state_stall_timeout))
    return std::nullopt;
  return Error{Errc::timed_out,
               "this member has been fetching or restoring its state for longer than the call's "
               "timeout; read at another member, or wait until this one is ready"};
}

bool ReplicaHealth::is_catching_up(const Applier* applier) const {
  const Core& core = runner_.core();
  if (core.is_state_lost() && !core.acceptor().is_witness()) return true;
  if (runner_.options().state == nullptr || core.acceptor().is_witness()) return false;
  if (applier->restoring_end()) return true;
  if (core.is_fetching_snapshot() && core.chosen_end() < core.known_chosen_end()) return true;
  return was_catching_up_ && !has_state(applier);
}

ReplicaHealth::Condition ReplicaHealth::condition(const Applier* applier) const {
  const Core& core = runner_.core();
  if (runner_.has_failed()) return Condition::failed;
  if (core.is_superseded()) return Condition::superseded;
  if (core.is_too_late()) return Condition::removed;
  if (core.is_forming()) return Condition::forming;
  if (core.is_removed()) return Condition::removed;
  if (core.is_disk_stalled()) return Condition::stalled;
  if (!core.damage().empty()) return Condition::damaged;
  if (core.is_state_lost()) return Condition::stateless;
  const bool applies = applier != nullptr && !core.acceptor().is_witness();
  if (applies && applier->restoring_end()) return Condition::restoring;
  if (flow_.is_stalled()) return Condition::state_stalled;
  const Leadership& leadership = runner_.status().leadership;
  if (!leadership.leader) return Condition::leaderless;
  bool is_elected = leadership.leader == runner_.identity().member;
  if (is_elected && !leadership.is_self) return Condition::settling;
  if (flow_.is_late() && !core.is_fetching_snapshot()) return Condition::state_late;
  if (core.is_state_behind()) return Condition::lagging;
  Position end = core.chosen_end();
  bool was_ready = condition_ == Condition::ready;
  bool is_near = end.plus(was_ready ? ready_lag_max : 0) >= core.known_chosen_end();
  return is_near && has_state(applier) ? Condition::ready : Condition::lagging;
}

std::string ReplicaHealth::reason(Condition condition) const {
  switch (condition) {
    case Condition::ready: return "";
    case Condition::failed:
      return "it has stopped for good: " + runner_.status().failure->message();
    case Condition::forming:
      if (auto note = outdated_member_note(runner_); !note.empty())
        return runner_.core().why_forming() + "; " + note;
      return runner_.core().why_forming();
    case Condition::superseded:
    case Condition::removed: return runner_.core().removal().context;
    case Condition::leaderless:
      if (auto note = outdated_member_note(runner_); !note.empty())
        return "it knows no leader; " + note;
      if (runner_.core().priority() == 0) {
        return "it knows no leader, and its own priority is 0: a majority of the voters must be "
               "reachable, and one of them must have a higher priority";
      }
      return "it knows no leader: a majority of the voters must be up and reachable";
    case Condition::settling:
      return "it was elected, and what earlier leaders left is not settled yet";
    case Condition::restoring: return "it is restoring its state from a snapshot";
    case Condition::stateless:
      return "its state is older than its log's first entry: it needs a snapshot from a member "
             "whose state is complete";
    case Condition::lagging: return "it is catching up with what others have chosen";
    case Condition::stalled: return "its disk finishes no sync";
    case Condition::state_stalled: return flow_.stall();
    case Condition::state_late:
      return "its state is too slow: entries wait for apply for longer than state_stall_timeout";
    case Condition::damaged:
      return "entries are damaged on its disk, and being fetched from other members";
  }
  return "";
}

bool ReplicaHealth::update(const Applier* applier) {
  Condition now = condition(applier);
  if (now == Condition::forming && health_.reason != reason(now)) condition_.reset();
  if (now == Condition::leaderless && !health_.reason.starts_with(reason(now))) condition_.reset();
  const bool has_same_note = copy_note_ == runner_.copy_note();
  const bool is_replacing = now == Condition::restoring || now == Condition::stateless ||
                            (now == Condition::lagging && runner_.core().is_fetching_snapshot());
  if (!is_replacing || runner_.options().state == nullptr) {
    replacing_since_.reset();
  } else if (!replacing_since_) {
    replacing_since_ = runner_.host().now();
  }
  const bool has_other_reason =
      now == Condition::state_stalled && !health_.reason.starts_with(flow_.stall());
  if (has_same_note && now == condition_ && !has_other_reason) return false;
  condition_ = now;
  health_ = Health{.is_live = now != Condition::failed && now != Condition::superseded,
                   .is_ready = now == Condition::ready,
                   .reason = reason(now)};
  copy_note_ = runner_.copy_note();
  if (health_.is_live && !health_.is_ready && now != Condition::removed && !copy_note_.empty())
    health_.reason += "; " + copy_note_;
  if (health_.is_ready) {
    runner_.log().info("ready");
  } else {
    runner_.log().info("not ready", "why", health_.reason);
  }
  return true;
}

}  // namespace cluster::replog
