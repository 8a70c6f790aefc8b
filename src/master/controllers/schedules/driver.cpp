#include "master/controllers/schedules/driver.hpp"

#include <utility>

namespace cluster::schedules {

ScheduleManager::ScheduleManager(runtime::Host& host, const ClusterState& state,
                                 master::MasterDriver& master, ScheduleTuning tuning)
    : master_(master),
      core_(state, host.now(), host.logger().with_part("schedules"), tuning),
      alarm_(host.make_alarm([this] { settle(); })) {
  set_alarm();
}

void ScheduleManager::on_applied(const std::vector<ClusterEvent>& events) {
  core_.on(events);
  set_alarm();
}

void ScheduleManager::settle() {
  master_.act(lifeline_.guard([this](master::Timestamp at, master::Core* master,
                                     master::Effects& effects) {
    if (master == nullptr) return;
    ScheduleEffects wishes;
    core_.settle(at, wishes);
    for (ScheduleEffects::Proposal& proposal : wishes.proposals) {
      effects.propose(
          std::move(proposal.command),
          lifeline_.guard([this, schedule = proposal.schedule](
                              master::Timestamp now, const Result<void>& result, master::Effects&) {
            core_.on_result(now, schedule, result);
            set_alarm();
          }));
    }
    set_alarm();
  }));
}

}  // namespace cluster::schedules
