// Remembers why stages have got no place, to explain it and to spare rounds the same search, and
// knows which events may change that. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "master/jobs/blocked_classes.hpp"
#include "master/jobs/inventory.hpp"

namespace cluster::jobs {

class Failures {
 public:
  using Refusals = std::map<StageKey, reasons::Statement>;

  explicit Failures(const Inventory& inventory) : inventory_(inventory) {}

  // Returns true if a stage that placement rules kept from all agents may have a place now.
  bool on(const ClusterEvent&);
  void on_holds_changed();
  // Forgets the reasons of the last round, and returns its refusals.
  Refusals take_refusals();
  // A stage stays starved only if this round checks it, because no later round sees its changes.
  void begin_round() { were_starved_ = std::exchange(starved_, {}); }

  StageFailure of(const StageKey&) const;  // As of the last attempt for it or its class.
  BlockedClasses& blocked() { return blocked_; }

  // The stage gets no task for a reason other than room or placement rules.
  void refuse(const StageKey& stage, reasons::Statement why) { refused_[stage] = std::move(why); }
  void refuse_if_new(const StageKey& stage, const reasons::Statement& why) {
    refused_.try_emplace(stage, why);
  }
  void forget_refusal(const StageKey& stage) { refused_.erase(stage); }

  // No agent is found for a stage with placement rules.
  void forbid(const StageKey&, StageAgents&);
  void forget_forbidden(const StageKey& stage) { forbidden_.erase(stage); }

  // No agent has room for a stage without placement rules.
  void starve(const StageKey& stage) { starved_.insert(stage); }
  bool is_starved(const StageKey& stage) const { return starved_.contains(stage); }
  bool stays_starved(const StageKey&);  // Takes that over from the last round.
  void forget_starved(const StageKey&);

 private:
  bool is_awaited(const ClusterEvent&) const;

  const Inventory& inventory_;
  BlockedClasses blocked_;
  Refusals refused_;
  std::map<StageKey, std::string> forbidden_;  // An empty text: the rules allow some agents.
  std::set<std::string> awaited_jobs_;  // The tasks of these services and jobs keep others away.
  std::set<StageKey> starved_;
  std::set<StageKey> were_starved_;
};

}  // namespace cluster::jobs
