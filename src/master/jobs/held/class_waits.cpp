#include "master/jobs/held/class_waits.hpp"

#include <algorithm>
#include <iterator>

namespace cluster::jobs {

void ClassWaits::add(const JobClass& its_class, Time now) {
  if (waits_.try_emplace(its_class, ClassWait{.ends_before = ends_, .served_at = now}).second)
    queue_of(its_class).emplace(0, its_class);
}

void ClassWaits::remove(const JobClass& its_class) {
  if (const auto known = waits_.extract(its_class))
    queue_of(its_class).erase({known.mapped().turn, its_class});
}

ClassWait* ClassWaits::find(const JobClass& its_class) {
  const auto known = waits_.find(its_class);
  return known == waits_.end() ? nullptr : &known->second;
}

void ClassWaits::on_task_ended(Duration run) {
  const auto length = std::chrono::ceil<std::chrono::seconds>(std::max(run, Duration(1)));
  while (!longest_.empty() && longest_.rbegin()->second <= length)
    longest_.erase(std::prev(longest_.end()));
  longest_.emplace(++ends_, length);
  has_new_end_ = true;
}

Duration ClassWaits::horizon(const ClassWait& wait) const {
  const auto longest = longest_.upper_bound(wait.ends_before);
  return longest == longest_.end() ? Duration::zero() : Duration(2 * longest->second);
}

std::vector<JobClass> ClassWaits::take_turns(Time now) {
  constexpr std::size_t turns_max = 4;
  constexpr Duration turn_interval = std::chrono::milliseconds(500);
  std::vector<JobClass> taken;
  if (!std::exchange(has_new_end_, false)) return taken;
  for (Queue& queue : queues_) {
    for (std::size_t i = 0; i < turns_max && !queue.empty(); ++i) {
      ClassWait& wait = waits_.at(queue.begin()->second);
      if (now < wait.searched_at + turn_interval) break;
      auto next = queue.extract(queue.begin());
      next.value().first = wait.turn = ++turns_;
      wait.searched_at = now;
      if (wait.ends_before < ends_) taken.push_back(next.value().second);
      queue.insert(std::move(next));
    }
  }
  return taken;
}

}  // namespace cluster::jobs
