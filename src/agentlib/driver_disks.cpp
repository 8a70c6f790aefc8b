// The part of the agent's driver that works while a disk hangs, and nothing becomes durable.
#include <chrono>
#include <variant>

#include "agentlib/driver.hpp"

namespace cluster::agentlib {
namespace {

// For so long, a kill or a launch may wait for a disk that has no verdict yet.
constexpr Duration kill_delay_max = std::chrono::seconds(3);
constexpr Duration launch_delay_max = std::chrono::seconds(10);

}  // namespace

void AgentDriver::on_disk_tick() {
  feed([&](const Timestamp&, Effects& effects) { core_.on_disk_fault(disks_.fault(), effects); });
  const bool is_waiting = committer_->writing_since() < host_.now() - kill_delay_max;
  // This is repeated until the task's end is known, because processes may fork meanwhile.
  for (const auto& [key, is_past_grace] : overdue_) {
    if (disks_.fault() || (is_waiting && is_past_grace)) launcher_.destroy_without_disk(key);
  }
}

// The leader counts such a task as lost at once, and the disk holds its SIGTERM back anyway.
void AgentDriver::note_overdue(const Effects& effects) {
  const auto note = [this](const TaskKey& key, bool is_past_grace) {
    overdue_[key] |= is_past_grace;
    if (disks_.fault()) launcher_.destroy_without_disk(key);
  };
  for (const Action& action : effects.then) {
    if (const auto* terminate = std::get_if<Terminate>(&action)) note(terminate->key, false);
    if (const auto* destroy = std::get_if<Destroy>(&action)) note(destroy->key, true);
  }
}

// A launch that has waited for the disk must not begin if the masters have given it up meanwhile,
// or may have done so because this agent could not register.
bool AgentDriver::cancel_late_launch(const TaskKey& key) {
  const TaskRow* row = core_.tasks().find(key);
  if (row == nullptr || row->restarts > 0) return false;
  TaskEnd end;
  if (row->kill_requested && disks_.fault()) {
    end.message = "killed before it was started";
  } else if (!is_hosts(key) && !core_.is_registered() &&
             (disks_.fault() || host_.wall_now() - row->status.at > launch_delay_max)) {
    end = {.exit = {}, .reason = "disk", .message = "its disk hung until the leader was lost"};
  } else {
    return false;
  }
  host_.post(lifeline_.guard([this, key, end] { on_task_ended(key, end); }));
  return true;
}

}  // namespace cluster::agentlib
