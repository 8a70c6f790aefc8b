// The part of the agent's driver that works while a disk hangs, and nothing becomes durable.
#include <variant>

#include "agentlib/driver.hpp"

namespace cluster::agentlib {

void AgentDriver::on_disk_tick() {
  feed([&](const Timestamp&, Effects& effects) { core_.on_disk_fault(disks_.fault(), effects); });
  if (!disks_.fault()) return;
  // This is repeated until the task's end is known, because processes may fork meanwhile.
  for (const TaskKey& key : overdue_) launcher_.destroy_without_disk(key);
}

void AgentDriver::note_overdue(const Effects& effects) {
  for (const Action& action : effects.then) {
    if (const auto* destroy = std::get_if<Destroy>(&action)) overdue_.insert(destroy->key);
  }
}

// A launch that has waited for the disk must not begin if the masters have given it up meanwhile.
bool AgentDriver::cancel_late_launch(const TaskKey& key) {
  const TaskRow* row = disks_.fault() ? core_.tasks().find(key) : nullptr;
  if (row == nullptr || !row->kill_requested || row->restarts > 0) return false;
  host_.post(lifeline_.guard([this, key] {
    on_task_ended(key, {.exit = {}, .reason = {}, .message = "killed before it was started"});
  }));
  return true;
}

}  // namespace cluster::agentlib
