#include "runtime/net/threads/work_queues.hpp"

#include <algorithm>
#include <cstdint>

namespace cluster::net {

WorkQueues::WorkQueues(const RuntimeOptions& options, NodeLoop& loop)
    : apply_(std::make_shared<WorkerPool>("cluster-apply", options.workers_max)),
      stand_in_(options.workers_max > 1 ? std::make_shared<StandIn>(loop, apply_) : nullptr),
      background_(std::make_shared<WorkerPool>("cluster-work", options.workers_max)),
      waiting_(std::make_shared<WorkerPool>("cluster-copy", SIZE_MAX)),
      background_on_(options.background_on ? options.background_on : background_) {}

std::shared_ptr<SerialQueue> WorkQueues::make(runtime::WorkKind kind) {
  auto queue = kind == runtime::WorkKind::apply
                   ? std::make_shared<SerialQueue>(apply_, waiting_, stand_in_)
                   : std::make_shared<SerialQueue>(background_on_, waiting_);
  const std::lock_guard lock(mutex_);
  if (queues_.size() == queues_.capacity()) {
    std::erase_if(queues_, [](const auto& known) { return known.expired(); });
  }
  queues_.push_back(queue);
  return queue;
}

bool WorkQueues::is_current() const {
  const auto queues = all();
  return std::any_of(queues.begin(), queues.end(), [](auto& one) { return one->is_current(); });
}

void WorkQueues::stop() {
  // A callback may post to another queue, so none is closed before all have run.
  const auto queues = all();
  for (const auto& queue : queues) queue->finish();
  if (stand_in_) stand_in_->stop();
  apply_->stop();
  background_->stop();
  waiting_->stop();
  for (const auto& queue : queues) queue->close();
}

std::vector<std::shared_ptr<SerialQueue>> WorkQueues::all() const {
  std::vector<std::shared_ptr<SerialQueue>> queues;
  const std::lock_guard lock(mutex_);
  for (const auto& known : queues_) {
    if (auto queue = known.lock()) queues.push_back(std::move(queue));
  }
  return queues;
}

}  // namespace cluster::net
