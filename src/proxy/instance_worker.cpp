#include "proxy/instance_worker.hpp"

#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "agentlib/files/worker.hpp"

namespace cluster::proxy {
namespace {

// Missing things may come: a port that becomes free, or a program that is installed.
constexpr std::chrono::seconds try_again_after{10};
constexpr std::chrono::seconds catch_up_max{10};

}  // namespace

InstanceWorker::InstanceWorker(runtime::Host& host, dns::InstanceFollower::AskLeader ask_leader,
                               wire::GetInstances which, Apply apply)
    : host_(host),
      takes_changes_(which.changes),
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
    next_->changed.insert(next_->changed.end(), changed.begin(), changed.end());
  }
  changed_.notify_all();
}

void InstanceWorker::work(const std::stop_token& stop, const Apply& apply) {
  wire::InstanceRows instances;
  bool is_done = true;
  std::uint64_t taken = 0;
  while (!stop.stop_requested()) {
    {
      std::unique_lock lock(mutex_);
      applied_ = taken;
      changed_.notify_all();
      const auto is_new = [this] { return next_.has_value(); };
      if (is_done) {
        changed_.wait(lock, stop, is_new);
      } else {
        changed_.wait_for(lock, stop, try_again_after, is_new);
      }
      if (next_) instances = *std::exchange(next_, std::nullopt);
      taken = received_;
    }
    if (!stop.stop_requested()) is_done = apply(instances);
    if (takes_changes_) instances = {.is_change = true};
  }
}

}  // namespace cluster::proxy
