#include "adapters/docker/common/attached_streams.hpp"

#include <chrono>

namespace cluster::docker {

AttachedStreams::Stream::Stream(AttachedStreams& all, const std::string& container,
                                std::uint32_t run)
    : all_(all) {
  const std::lock_guard lock(all_.mutex_);
  entry_ = all_.runs_.emplace(container, run);
}

AttachedStreams::Stream::~Stream() {
  const std::lock_guard lock(all_.mutex_);
  all_.runs_.erase(entry_);
  all_.ended_.notify_all();
}

bool AttachedStreams::has_any(const std::string& container) const {
  const std::lock_guard lock(mutex_);
  return has_any_up_to(container, UINT32_MAX);
}

void AttachedStreams::await_end(const std::string& container, std::uint32_t run,
                                const std::stop_token& stop) {
  constexpr std::chrono::seconds wait_max{10};
  std::unique_lock lock(mutex_);
  ended_.wait_for(lock, stop, wait_max, [&] { return !has_any_up_to(container, run); });
}

bool AttachedStreams::has_any_up_to(const std::string& container, std::uint32_t run) const {
  const auto first = runs_.lower_bound({container, 0});
  return first != runs_.end() && first->first == container && first->second <= run;
}

}  // namespace cluster::docker
