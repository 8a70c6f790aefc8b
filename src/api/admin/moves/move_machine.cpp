#include "api/admin/moves/move_machine.hpp"

#include <algorithm>
#include <vector>

namespace cluster::admin {
namespace {

constexpr std::uint64_t small_pass_bytes = 4u << 20;

bool is_move_committed(const Move& move) {
  return move.phase >= (move.commits_before_adoption ? MovePhase::adopting : MovePhase::switching);
}

MovePhase phase_after(MovePhase phase) {
  if (phase >= MovePhase::retiring) return MovePhase::ended;
  return static_cast<MovePhase>(static_cast<int>(phase) + 1);
}

// True for errors after which the same request to an agent may succeed.
bool may_pass_in_move(Errc code) {
  return code == Errc::unreachable || code == Errc::timed_out || code == Errc::closed ||
         code == Errc::overloaded || code == Errc::permission || code == Errc::already_exists;
}

// Returns none if the volume does not need this action.
std::optional<MoveRequest> request_of_move(const Move& move, const MovedVolume& volume,
                                           wire::VolumeAction action) {
  using Action = wire::VolumeAction;
  MoveRequest request{volume.to, {.name = volume.name, .action = action}};
  wire::ChangeVolume& change = request.change;
  if (action == Action::identify) {
    if (!volume.identity) return std::nullopt;
    change.move = move.number;
    change.other = to_json(*volume.identity);
  } else if (action == Action::assign) {
    if (volume.role.empty()) return std::nullopt;
    change.other = volume.role;
  } else if (action == Action::supersede && move.phase == MovePhase::retiring) {
    if (volume.generation == 0) return std::nullopt;
    request.agent = volume.from;
    change.move = volume.generation;
  } else if (action == Action::supersede) {
    // Copies that a failed move has adopted have no generation yet, so the first one replaces them.
    if (!volume.identity) return std::nullopt;
    change.move = 1;
  } else {
    change.move = move.number;
    change.other = volume.from_address;
    change.wait = move_response_wait;
    change.other_agent = volume.from.value();
  }
  return request;
}

}  // namespace

// One call of `advance`.
struct MoveMachine::Turn {
  MoveOwner& owner;
  Move move;
  Time now;
  Time retry_at = time_never;
};

Time MoveMachine::advance(MoveOwner& owner, const MoveLimits& limits, Time now) {
  Turn turn{.owner = owner, .move = owner.describe(), .now = now};
  if (const std::pair stored(turn.move.number, turn.move.phase); stored_ != stored) {
    *this = {};
    stored_ = stored;
    pass_began_ = now;
  }
  limits_ = limits;
  if (std::string why = why_over(turn.move); !why.empty()) {
    owner.give_up(std::move(why));
    return time_never;
  }
  for (MovePhase phase = turn.move.phase; phase != MovePhase::ended && owner.prepare(phase);) {
    turn.move = owner.describe();  // A migration chooses its targets while it prepares.
    turn.move.phase = phase;
    phase = phase_after(phase);
    if (!complete_phase(turn) || !owner.enter(phase)) break;
  }
  return turn.retry_at;
}

// Says why the move has to be given up; empty if it goes on.
std::string MoveMachine::why_over(const Move& move) const {
  if (move.phase > MovePhase::adopting) return {};
  if (!move.target_loss.empty()) return move.target_loss;
  if (!is_move_committed(move))
    return move.obstacle.empty() && failure_ ? failure_->context : move.obstacle;
  const bool is_copy_lost =
      failure_ && (failure_->code == Errc::not_found || failure_->code == Errc::cancelled);
  return is_copy_lost ? failure_->context : "";
}

bool MoveMachine::complete_phase(Turn& turn) {
  using Action = wire::VolumeAction;
  MoveOwner& owner = turn.owner;
  switch (turn.move.phase) {
    case MovePhase::copying: return copy_while_running(turn);
    case MovePhase::stopping: return owner.stop_tasks();
    case MovePhase::finishing: return owner.stop_tasks() && has_done(turn, Action::fetch_rest);
    case MovePhase::adopting:
      return (is_move_committed(turn.move) || owner.stop_tasks()) &&
             has_done(turn, Action::adopt) && has_done(turn, Action::identify) &&
             has_done(turn, Action::assign);
    case MovePhase::switching: return owner.switch_homes();
    case MovePhase::retiring: return has_done(turn, Action::supersede);
    case MovePhase::discarding:
      // If the source has died, the unfinished copy may be all that is left, so it is kept.
      if (!turn.move.has_both_agents || failure_) return true;
      return has_done(turn, Action::discard) && has_done(turn, Action::supersede);
    case MovePhase::ended: break;
  }
  return false;
}

bool MoveMachine::copy_while_running(Turn& turn) {
  while (has_done(turn, wire::VolumeAction::fetch)) {
    const StopPermission permission = turn.owner.may_stop();
    if (permission != StopPermission::after_small_pass)
      return permission == StopPermission::at_once;
    if (is_pass_small(turn.now) || passes_ >= limits_.passes_max) return true;
    requests_.clear();
    passes_ += 1;
    pass_began_ = turn.now;
    changed_before_ = changed_bytes_.value_or(0);
  }
  return false;
}

// True if a further pass would not shorten the last one by much.
bool MoveMachine::is_pass_small(Time now) const {
  if (!changed_bytes_) return now - pass_began_ <= limits_.short_pass;
  // The first pass may take long even if it finds nothing, because it compares everything.
  return passes_ > 1 &&
         (*changed_bytes_ <= small_pass_bytes || *changed_bytes_ > changed_before_ / 4 * 3);
}

bool MoveMachine::has_done(Turn& turn, wire::VolumeAction action) {
  const auto open = static_cast<std::size_t>(
      std::ranges::count_if(requests_, [](const auto& one) { return one.second.is_open; }));
  std::vector<const Progress*> needed;
  std::vector<MoveRequest> due;
  for (const MovedVolume& volume : turn.move.volumes) {
    auto request = request_of_move(turn.move, volume, action);
    if (!request) continue;
    Progress& progress = requests_[{action, request->agent, volume.name}];
    needed.push_back(&progress);
    if (progress.is_done || progress.is_open) continue;
    if (turn.now < progress.retry_at) {
      turn.retry_at = std::min(turn.retry_at, progress.retry_at);
    } else if (open + due.size() < limits_.open_requests_max) {
      progress.is_open = true;
      progress.request = due.emplace_back(*std::move(request));
    }
  }
  if (!due.empty()) turn.owner.send(due);
  return std::ranges::all_of(needed, &Progress::is_done);
}

bool MoveMachine::on_response(Time now, const MoveRequest& request,
                              const Result<wire::VolumeProgress>& response) {
  const wire::ChangeVolume& change = request.change;
  const auto found = requests_.find({change.action, request.agent, change.name});
  if (found == requests_.end() || found->second.request != request) return false;
  Progress& progress = found->second;
  progress.is_open = false;
  const bool is_mark = wire::changes_identity(change.action);
  // No task has created this volume yet, so there is nothing to mark.
  const bool is_unused = is_mark && !response && response.error().code == Errc::not_found;
  progress.is_done = response ? response->is_done : is_unused;
  if (response || is_unused) return true;
  const Error& error = response.error();
  progress.trouble_since = std::min(progress.trouble_since, now);
  progress.retry_at = now + limits_.retry_interval;
  if (may_pass_in_move(error.code) && now < progress.trouble_since + limits_.trouble_max)
    return true;
  failure_ = Error{error.code, "agent " + request.agent.value() + " could not " +
                                   (is_mark ? "mark" : "get") + " the volume " + change.name +
                                   ": " + Error{error.code, error.context}.message()};
  return true;
}

}  // namespace cluster::admin
