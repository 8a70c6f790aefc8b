#include "lease_watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "agentlib/process/run_files.hpp"

namespace {

// A restarted agent may switch fencing on, or shorten the lease.
constexpr std::chrono::milliseconds lease_read_pause{2'000};
static_assert(2 * lease_read_pause < cluster::fence_after_min);
// The timeout of poll(2) does not count a suspension of the machine, so it must be short.
constexpr int lease_check_pause_ms = 100;

}  // namespace

LeaseWatch::LeaseWatch(std::string path, std::vector<std::string> cgroups)
    : path_(std::move(path)), cgroups_(std::move(cgroups)) {
  if (!path_.empty()) lease_ = cluster::agentlib::read_first_lease(path_);
}

int LeaseWatch::take_due_signal() {
  if (path_.empty()) return 0;
  const cluster::Time now = cluster::agentlib::time_since_boot();
  if (has_expired()) {
    if (now < lease_.kill_at && !watchdog_.has_killed()) return 0;
    path_.clear();
    return cluster::agentlib::destroy_signal;
  }
  if (now < std::min(read_at_, lease_.stop_at)) return 0;
  read_at_ = now + lease_read_pause;
  lease_ = cluster::agentlib::read_lease(path_).value_or(lease_);
  if (lease_ != cluster::VolumeLease()) watchdog_.start(path_, lease_.kill_at, cgroups_);
  has_expired_ = lease_.stop_at <= now;
  return has_expired_ ? cluster::agentlib::terminate_signal : 0;
}

int LeaseWatch::pause_ms() const {
  if (path_.empty()) return -1;
  const bool is_off = lease_ == cluster::VolumeLease();
  return is_off ? static_cast<int>(lease_read_pause.count()) : lease_check_pause_ms;
}
