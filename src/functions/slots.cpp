#include "functions/slots.hpp"

#include <ranges>
#include <utility>

namespace cluster::functions {

Slots::Slots(std::uint32_t count, Resources resources)
    : count_(count), limit_(count), free_resources_(std::move(resources)) {}

void Slots::add(std::shared_ptr<Job> job) {
  job->is_queued_ = true;
  ++queued_;
  queued_slots_ += job->slots;
  queues_[job->rank].push_back(std::move(job));
}

bool Slots::withdraw(Job& job) {
  if (!std::exchange(job.is_queued_, false)) return false;
  --queued_;
  queued_slots_ -= job.slots;
  // Others stay until they reach an end of the queue.
  const auto queue = queues_.find(job.rank);
  auto& jobs = queue->second;
  while (!jobs.empty() && !jobs.back()->is_queued_) jobs.pop_back();
  while (!jobs.empty() && !jobs.front()->is_queued_) jobs.pop_front();
  if (jobs.empty()) queues_.erase(queue);
  return true;
}

bool Slots::fits(const Job& job) const {
  const bool has_slots = job.slots <= free() || (allows_overdraft_ && used_ == 0 && limit_ > 0);
  return has_slots && (job.needs.empty() || free_resources_.contains(job.needs));
}

// Nothing overtakes a job that does not fit yet, so it cannot starve.
std::optional<Slots::Turn> Slots::take() {
  if (!resumed_.empty()) {
    // Another thread of the job may have ended it, paused it again, or got its slots.
    const Job& job = *resumed_.front().job;
    const bool is_needless =
        resumed_.front().has_thread && (!job.has_turn_ || job.pauses_ > 0 || job.has_slots_);
    if (!is_needless && !fits(job)) return std::nullopt;
    Turn turn = std::move(resumed_.front());
    resumed_.pop_front();
    return is_needless ? std::move(turn) : begin(std::move(turn));
  }
  if (free() == 0) return std::nullopt;
  for (auto& [rank, jobs] : queues_) {
    const auto started = started_.find(rank);
    if (started != started_.end() && started->second >= count_ + waiting_max_) continue;
    std::shared_ptr<Job> job = jobs.front();
    if (!fits(*job)) break;
    ++started_[rank];
    withdraw(*job);
    return begin({.job = std::move(job), .is_start = true});
  }
  return std::nullopt;
}

Slots::Turn Slots::begin(Turn turn) {
  turn.job->has_slots_ = true;
  used_ += turn.job->slots;
  if (!turn.job->needs.empty()) free_resources_ -= turn.job->needs;
  return turn;
}

Jobs Slots::take_followers(const Job& leader, std::size_t count_max,
                           const std::function<bool(const Job&)>& fits) {
  Jobs followers;
  count_max = std::clamp(queued_ / std::max(limit_, 1U), count_max / 4, count_max);
  while (followers.size() < count_max && resumed_.empty() && !queues_.empty()) {
    const auto& [rank, jobs] = *queues_.begin();
    if (rank != leader.rank || !fits(*jobs.front())) break;
    withdraw(*followers.emplace_back(jobs.front()));
  }
  return followers;
}

void Slots::put_back(Jobs followers) {
  for (std::shared_ptr<Job>& job : followers | std::views::reverse) {
    auto& jobs = queues_[job->rank];
    add(std::move(job));
    jobs.push_front(std::move(jobs.back()));
    jobs.pop_back();
  }
}

void Slots::release(Job& job) {
  if (!std::exchange(job.has_slots_, false)) return;
  used_ -= job.slots;
  if (!job.needs.empty()) free_resources_ += job.needs;
}

void Slots::end(const Job& job) {
  if (const auto started = started_.find(job.rank); --started->second == 0) started_.erase(started);
}

Demand Slots::demand() const {
  std::uint64_t wanted = used_ + queued_slots_;
  for (const Turn& turn : resumed_) wanted += turn.job->slots;
  return {used_, static_cast<std::uint32_t>(std::min<std::uint64_t>(wanted, count_))};
}

Load Slots::load() const {
  return {.idle = queued_ == 0 && resumed_.empty() ? free() : 0, .has_backlog = queued_ > 0};
}

}  // namespace cluster::functions
