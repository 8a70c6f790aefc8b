// The driver's answers to the `LogHost` that it runs on.
#include "replog/driver.hpp"

namespace cluster::replog {

bool Driver::leads() const {
  return !has_failed() && (core().role() == Role::leader || core().role() == Role::candidate);
}

bool Driver::is_ready_to_lead() const {
  if (core().priority() == 0) return false;
  return health_.health().is_ready && !core().is_disk_behind() && !core().is_state_behind() &&
         !core().was_state_slow();
}

// Proposals survive a change of leader, but open appends may fail.
bool Driver::can_yield_to(NodeId to) const {
  const bool is_harmless = options_.state != nullptr || core().is_resting();
  return is_harmless && !has_failed() && core().is_movable_to(to);
}

void Driver::yield_to(NodeId to) {
  runner_.step(
      [&](Core& core, Effects& effects) { core.on_balance(runner_.host().now(), to, effects); });
}

bool Driver::ask_for_members(NodeId peer) {
  bool has_asked = false;
  runner_.step(
      [&](Core& core, Effects& effects) { has_asked = core.ask_for_members(peer, effects); });
  return has_asked;
}

bool Driver::compacts() const {
  return applier() != nullptr && !has_failed() && !core().acceptor().is_witness();
}

bool Driver::release_space(bool is_urgent) {
  if (!compacts() || core().kept_from() >= core().chosen_end()) return false;
  compact(is_urgent);
  // The other logs must not wait for this one if it cannot compact soon.
  const bool is_restoring = applier()->restoring_end() || core().is_state_lost();
  return flow_.is_responsive() && !is_restoring && !applier()->compactor().is_failing();
}

}  // namespace cluster::replog
