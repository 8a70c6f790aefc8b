#include "agentlib/network/proxy/instance_worker.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "base/files/worker.hpp"

namespace cluster::proxy {
namespace {

// Missing things may come: a port that becomes free, or a program that is installed.
constexpr std::chrono::seconds try_again_after{10};
constexpr std::chrono::seconds tick_interval{1};
constexpr std::chrono::seconds catch_up_max{10};

}  // namespace

InstanceWorker::InstanceWorker(runtime::Host& host, dns::InstanceFollower::AskLeader ask_leader,
                               wire::GetInstances which, Apply apply, Tick tick)
    : host_(host),
      takes_changes_(which.changes),
      tick_(std::move(tick)),
      follower_(std::make_shared<dns::InstanceFollower>(
          host, std::move(ask_leader),
          [this](const wire::InstanceRows& instances) { add(instances); }, std::move(which))),
      weak_follower_(follower_),
      thread_(agentlib::start_worker(
          [this, apply = std::move(apply)](const std::stop_token& stop) { work(stop, apply); })) {}

InstanceWorker::~InstanceWorker() { thread_.request_stop(); }

void InstanceWorker::stop_following() { follower_.reset(); }

bool InstanceWorker::catch_up(const std::stop_token& stop) {
  // The number of the update to wait for. The follower may set it after this call has timed out.
  const auto target = std::make_shared<std::optional<std::uint64_t>>();
  host_.post([this, target, weak = weak_follower_] {
    const auto follower = weak.lock();
    if (!follower) return;
    follower->catch_up([this, target] {
      std::lock_guard lock(mutex_);
      *target = received_;
      changed_.notify_all();
    });
  });
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, stop, catch_up_max,
                           [&] { return *target && applied_ >= **target; });
}

void InstanceWorker::add(const wire::InstanceRows& later) {
  std::lock_guard lock(mutex_);
  ++received_;
  if (!next_ || !later.is_change) {
    next_ = later;
  } else {
    const std::set<std::string> changed(later.changed.begin(), later.changed.end());
    std::erase_if(next_->rows,
                  [&](const auto& row) { return changed.contains(wire::group_of(row)); });
    next_->rows.insert(next_->rows.end(), later.rows.begin(), later.rows.end());
    next_->network.insert(next_->network.end(), later.network.begin(), later.network.end());
    if (!later.cluster.empty()) next_->cluster = later.cluster;
    next_->changed.insert(next_->changed.end(), changed.begin(), changed.end());
  }
  changed_.notify_all();
}

void InstanceWorker::work(const std::stop_token& stop, const Apply& apply) {
  wire::InstanceRows instances;
  using Clock = std::chrono::steady_clock;
  Clock::time_point apply_at = Clock::time_point::max();
  Clock::time_point tick_at = Clock::now() + tick_interval;
  std::uint64_t taken = 0;
  while (!stop.stop_requested()) {
    if (Clock::now() >= tick_at) {
      if (tick_) tick_();
      tick_at = Clock::now() + tick_interval;
    }
    {
      std::unique_lock lock(mutex_);
      changed_.wait_until(lock, stop, std::min(apply_at, tick_at),
                          [this] { return next_.has_value(); });
      if (stop.stop_requested() || (!next_ && Clock::now() < apply_at)) continue;
      if (next_) instances = *std::exchange(next_, std::nullopt);
      taken = received_;
    }
    apply_at = apply(instances) ? Clock::time_point::max() : Clock::now() + try_again_after;
    if (takes_changes_) instances = {.is_change = true};
    const std::lock_guard lock(mutex_);
    applied_ = taken;
    changed_.notify_all();
  }
}

}  // namespace cluster::proxy
