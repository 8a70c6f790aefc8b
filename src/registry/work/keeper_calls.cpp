// A keeper finds the routes of calls, admits those for its pieces, and lets them end before a piece
// stops.
#include <algorithm>
#include <chrono>
#include <utility>

#include "registry/work/calls/exchange.hpp"
#include "registry/work/keeper.hpp"

namespace cluster::work {
namespace {

constexpr Duration drain_time_max = std::chrono::seconds(5);

}  // namespace

void Keeper::begin_calls() {
  const auto weak = weak_from_this();
  const Error ended{Errc::closed, "the `Work` was destroyed"};
  Roster roster;
  roster.find_route = [weak, ended](const Target& target) -> Result<Route> {
    const auto self = weak.lock();
    if (!self) return ended;
    return self->look_up([&](const View& view, LeaseId) -> Result<Route> {
      if (!self->view_problem_.empty()) return Error{Errc::unreachable, self->view_problem_};
      return route_to(view, target);
    });
  };
  roster.present = [weak] {
    std::set<CopyId> copies;
    if (const auto self = weak.lock()) {
      self->look_up([&](const View& view, LeaseId) {
        for (const auto& [member, contact] : view.contacts()) copies.insert(contact.copy);
      });
    }
    return copies;
  };
  roster.admit = [weak, ended](const Claim& claim) -> Result<std::shared_ptr<Instance>> {
    const auto self = weak.lock();
    if (!self) return ended;
    return self->admit(claim);
  };
  exchange_->begin(std::move(roster));
}

// The two copies may know different counts, and so different pieces for the key.
Result<std::shared_ptr<Instance>> Keeper::admit(const Claim& claim) const {
  const KindView* kind = view_.kind(claim.kind);
  const auto offer = offers_.find(claim.kind);
  if (kind && kind->spec && offer != offers_.end() &&
      piece_of(claim.key, kind->spec->count) == claim.piece) {
    const auto found = offer->second.instances.find(claim.piece);
    if (found != offer->second.instances.end() && found->second->token >= claim.token &&
        found->second->takes_calls(host_.now()))
      return found->second;
  }
  return Error{Errc::fenced, "does not serve piece " + std::to_string(claim.piece) + " of \"" +
                                 claim.kind + "\" now"};
}

void Keeper::stop_after_calls(const std::shared_ptr<Instance>& instance, StopReason reason) {
  instance->drain();
  const bool is_urgent = reason == StopReason::lost || reason == StopReason::unhealthy;
  if (is_urgent || !instance->has_calls()) return tell_stop(instance, reason);
  drains_.push_back({instance, reason, host_.now() + drain_time_max});
}

void Keeper::end_drains(Time now) {
  for (Drain& drain : std::exchange(drains_, {})) {
    // It may have been lost, or have stopped by itself meanwhile.
    if (is_over_ || !drain.instance->is_held()) continue;
    if (drain.instance->has_calls() && now < drain.until) {
      drains_.push_back(std::move(drain));
    } else {
      tell_stop(drain.instance, drain.reason);
    }
  }
}

void Keeper::tell_stop(const std::shared_ptr<Instance>& instance, StopReason reason) {
  instance->stop(reason);
  const WorkHandlers& handlers = offers_.at(instance->kind).handlers;
  if (handlers.stop) handlers.stop(WorkAccess::piece(instance), reason);
}

}  // namespace cluster::work
