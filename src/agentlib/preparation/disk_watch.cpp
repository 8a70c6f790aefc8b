#include "agentlib/preparation/disk_watch.hpp"

#include <algorithm>

#include "agentlib/files/disk_use.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::chrono::seconds measure_pause{1};
constexpr int pause_per_cost = 30;

}  // namespace

void DiskWatch::begin(const TaskKey& key, std::vector<DiskWatchPlace> places) {
  std::lock_guard lock(mutex_);
  tasks_[key] = {.places = std::move(places), .next = Clock::now()};
  if (!thread_.joinable()) {
    thread_ = start_worker([this](const std::stop_token& stop) { work(stop); });
  }
  has_news_ = true;
  changed_.notify_all();
}

void DiskWatch::end(const TaskKey& key) {
  std::lock_guard lock(mutex_);
  tasks_.erase(key);
}

void DiskWatch::work(const std::stop_token& stop) {
  for (std::unique_lock lock(mutex_); !stop.stop_requested();) {
    has_news_ = false;
    const auto next = std::min_element(
        tasks_.begin(), tasks_.end(),
        [](const auto& a, const auto& b) { return a.second.next < b.second.next; });
    if (next == tasks_.end()) {
      changed_.wait(lock, stop, [this] { return has_news_; });
      continue;
    }
    const auto due = next->second.next;
    if (due > Clock::now()) {
      changed_.wait_until(lock, stop, due, [this] { return has_news_; });
      continue;
    }
    const TaskKey key = next->first;
    const std::vector<DiskWatchPlace> places = next->second.places;
    lock.unlock();
    const auto begin = Clock::now();
    std::uint64_t bytes = 0;
    const auto is_full = [&](const DiskWatchPlace& place) {
      bytes = 0;
      for (const std::string& directory : place.directories) bytes += disk_use(directory, stop);
      bytes -= std::min(bytes, place.free_bytes);
      return bytes > place.bytes_max;
    };
    const auto full = std::find_if(places.begin(), places.end(), is_full);
    const auto now = Clock::now();
    const bool is_exceeded = full != places.end() && !stop.stop_requested();
    lock.lock();
    const auto found = tasks_.find(key);
    if (found == tasks_.end()) continue;
    found->second.next =
        now + std::max<Clock::duration>(measure_pause, (now - begin) * pause_per_cost);
    if (!is_exceeded) continue;
    tasks_.erase(found);
    lock.unlock();
    on_exceeded_(key, *full, bytes);
    lock.lock();
  }
}

}  // namespace cluster::agentlib
