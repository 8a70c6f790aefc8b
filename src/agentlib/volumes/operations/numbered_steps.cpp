#include "agentlib/volumes/operations/numbered_steps.hpp"

#include <chrono>
#include <utility>

namespace cluster::agentlib {
namespace {

// Declined writes travel again, so this outlasts the usual stalls of a disk.
constexpr Duration numbered_step_wait = std::chrono::seconds(15);

}  // namespace

void NumberedSteps::add(Time now, const wire::StepVolumeOperation& step, Answer answer) {
  if (step.number != done_ + open_.size() + 1 || open_.size() == window)
    return answer(wire::AdminBody(wire::VolumeOperationStatus{}));
  if (open_.empty()) waits_since_ = now;
  open_.push_back({step, std::move(answer)});
}

void NumberedSteps::serve(Time now, OperationChannel& channel) {
  while (!open_.empty()) {
    const auto status = channel.serve(open_.front().step);
    if (!status && now < waits_since_ + numbered_step_wait) return;
    if (!status) return decline_all();
    const Answer answer = std::move(open_.front().answer);
    open_.pop_front();
    answer(*status ? Result<wire::AdminBody>(**status) : status->error());
    if (!*status || !(*status)->is_done) return decline_all();
    ++done_;
    waits_since_ = now;
  }
}

void NumberedSteps::decline_all() {
  for (const Open& one : std::exchange(open_, {}))
    one.answer(wire::AdminBody(wire::VolumeOperationStatus{}));
}

}  // namespace cluster::agentlib
