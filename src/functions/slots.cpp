#include "functions/slots.hpp"

#include <utility>

namespace cluster::functions {
namespace {

// Each call that waits keeps a thread, so this is the limit for one rank.
constexpr std::size_t waiting_jobs_max = 256;

}  // namespace

Slots::Slots(std::uint32_t count, Resources resources)
    : count_(count), free_(count), free_resources_(std::move(resources)) {}

void Slots::add(std::shared_ptr<Job> job) {
  job->is_queued_ = true;
  ++queued_;
  queues_[job->rank].push_back(std::move(job));
}

bool Slots::withdraw(Job& job) {
  if (!std::exchange(job.is_queued_, false)) return false;
  --queued_;
  // Others stay until they reach an end of the queue.
  const auto queue = queues_.find(job.rank);
  auto& jobs = queue->second;
  while (!jobs.empty() && !jobs.back()->is_queued_) jobs.pop_back();
  while (!jobs.empty() && !jobs.front()->is_queued_) jobs.pop_front();
  if (jobs.empty()) queues_.erase(queue);
  return true;
}

bool Slots::fits(const Job& job) const {
  return job.slots <= free_ && (job.needs.empty() || free_resources_.contains(job.needs));
}

// Nothing overtakes a job that does not fit yet, so it cannot starve.
std::optional<Slots::Turn> Slots::take() {
  if (free_ == 0) return std::nullopt;
  if (!resumed_.empty()) {
    if (!fits(*resumed_.front().job)) return std::nullopt;
    Turn turn = std::move(resumed_.front());
    resumed_.pop_front();
    return begin(std::move(turn));
  }
  for (auto& [rank, jobs] : queues_) {
    const auto started = started_.find(rank);
    if (started != started_.end() && started->second >= count_ + waiting_jobs_max) continue;
    std::shared_ptr<Job> job = jobs.front();
    if (!fits(*job)) break;
    ++started_[rank];
    withdraw(*job);
    return begin({.job = std::move(job), .is_start = true});
  }
  return std::nullopt;
}

Slots::Turn Slots::begin(Turn turn) {
  free_ -= turn.job->slots;
  if (!turn.job->needs.empty()) free_resources_ -= turn.job->needs;
  return turn;
}

void Slots::release(const Job& job) {
  free_ += job.slots;
  if (!job.needs.empty()) free_resources_ += job.needs;
}

void Slots::end(const Job& job) {
  if (const auto started = started_.find(job.rank); --started->second == 0) started_.erase(started);
}

Load Slots::load() const {
  return {.idle = queued_ == 0 && resumed_.empty() ? free_ : 0, .has_backlog = queued_ > 0};
}

}  // namespace cluster::functions
