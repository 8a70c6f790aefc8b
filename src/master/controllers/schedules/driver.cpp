#include "master/controllers/schedules/driver.hpp"

#include <utility>

namespace cluster::schedules {

ScheduleManager::ScheduleManager(master::ControllerContext& context)
    : context_(context), core_(context.state, context.keys, context.logger) {}

void ScheduleManager::on_applied(const std::vector<ClusterEvent>& events) { core_.on(events); }

void ScheduleManager::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  ScheduleEffects effects;
  core_.reconcile(key, turn.at, effects);
  for (ScheduleEffects::Proposal& proposal : effects.proposals) {
    context_.propose(std::move(proposal.command), [this, key](const Result<void>& result) {
      core_.on_result(context_.now(), key, result);
    });
  }
}

}  // namespace cluster::schedules
