// Reclaimed capacity: best-effort tasks borrow what other tasks hold but leave idle (ADR 0080).
//
//   free for best-effort tasks = total - all holdings + lendable
//   free for all others        = total - all holdings + lent
//
// `lent` never exceeds the best-effort holdings, so the other tasks never exceed the total.
#include <algorithm>
#include <utility>

#include "allocator/core.hpp"

namespace cluster::allocator {
namespace {

// Negative if the agent is overcommitted.
std::int64_t unheld(const AgentEntry& agent, const Loan& loan) {
  return amount_of(agent.free.scalars, loan.name) - loan.lent;
}

// Tasks that have ended since the estimate may have been the idle ones.
std::int64_t lendable(const AgentEntry& agent, const Loan& loan) {
  const std::int64_t reserved = amount_of(agent.total.scalars, loan.name) - unheld(agent, loan) -
                                amount_of(agent.best_effort, loan.name);
  const std::int64_t ended = std::max<std::int64_t>(0, loan.reserved - reserved);
  return std::max<std::int64_t>(0, loan.idle - ended);
}

// Whatever exceeds the total was lent, even if that happened under an earlier leader.
void set_lent(AgentEntry& agent, Loan& loan, std::int64_t wanted) {
  const std::int64_t lent =
      std::min(std::max(wanted, -unheld(agent, loan)), amount_of(agent.best_effort, loan.name));
  if (lent != loan.lent) add(agent.free.scalars, {{loan.name, lent - loan.lent}});
  loan.lent = lent;
}

}  // namespace

void Core::set_idle(const AgentId& id, const std::optional<IdleEstimate>& estimate) {
  const AgentSlot slot = agents_.find(id);
  if (!slot || (!estimate && agents_[slot].loans.empty())) return;
  if (!estimate) return set_loans(slot, {});
  std::vector<Loan> loans = agents_[slot].loans;
  if (loans.empty()) loans = {{.name = names_.intern("cpus")}, {.name = names_.intern("mem")}};
  for (Loan& loan : loans) {
    const std::string& name = names_[loan.name];
    const Scalar reserved = std::clamp(estimate->reserved.scalar(name), Scalar(), Scalar::max());
    loan.reserved = reserved.in_thousandths();
    loan.idle = std::clamp(estimate->idle.scalar(name), Scalar(), reserved).in_thousandths();
  }
  set_loans(slot, std::move(loans));
}

void Core::set_loans(AgentSlot slot, std::vector<Loan> loans) {
  AgentEntry& agent = agents_[slot];
  const Amounts before = agent.free.scalars;
  change_usable(agent, subtract);
  for (const Loan& loan : agent.loans) {
    if (loan.lent > 0) subtract(agent.free.scalars, {{loan.name, loan.lent}});
  }
  agent.loans = std::move(loans);
  for (Loan& loan : agent.loans) {
    // A lower estimate must not keep a lender that restarts from getting its own room back.
    const std::int64_t kept = std::exchange(loan.lent, 0);
    set_lent(agent, loan, std::max(kept, lendable(agent, loan)));
  }
  change_usable(agent, add);
  mark_room(slot);
  if (covers(before, agent.free.scalars)) return shrunk(agent);
  grown(slot);
}

void Core::borrow(AgentEntry& agent, const Amounts& added) {
  for (Loan& loan : agent.loans) {
    const std::int64_t more = amount_of(added, loan.name);
    if (more > 0) set_lent(agent, loan, std::min(loan.lent + more, lendable(agent, loan)));
  }
}

void Core::repay(AgentEntry& agent) {
  for (Loan& loan : agent.loans) set_lent(agent, loan, loan.lent);
}

ResourceVector Core::free_for_best_effort(const AgentEntry& agent) {
  ResourceVector room = agent.free;
  for (const Loan& loan : agent.loans)
    add(room.scalars, {{loan.name, lendable(agent, loan) - loan.lent}});
  return room;
}

Resources Core::reclaimed(const AgentId& id) const {
  const AgentSlot slot = agents_.find(id);
  if (!slot) return {};
  Resources sum;
  for (const Loan& loan : agents_[slot].loans)
    sum.set(names_[loan.name], Scalar::thousandths(loan.lent));
  return sum;
}

std::optional<BestEffortRoom> Core::best_effort_room(const AgentId& id) const {
  const AgentSlot slot = agents_.find(id);
  if (!slot) return std::nullopt;
  const AgentEntry& agent = agents_[slot];
  const auto matters = [](const Loan& loan) { return loan.idle > 0 || loan.lent > 0; };
  if (!agent.active || std::ranges::none_of(agent.loans, matters)) return std::nullopt;
  ResourceVector reserved{.scalars = agent.best_effort, .others = {}};
  for (const Loan& loan : agent.loans) subtract(reserved.scalars, {{loan.name, loan.lent}});
  return BestEffortRoom{.free = to_resources(free_for_best_effort(agent), names_),
                        .reserved = to_resources(reserved, names_)};
}

}  // namespace cluster::allocator
