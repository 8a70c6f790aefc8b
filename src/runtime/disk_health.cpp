#include "runtime/disk_health.hpp"

#include <cerrno>
#include <system_error>
#include <utility>

namespace cluster::runtime {
namespace {

// A fault ends only after this many ticks, so that the work which has piled up is done first.
constexpr int calm_ticks_min = 3;

// Other errors, such as a full disk or a lack of descriptors, say nothing about the device.
bool is_disk_error(int error, const DiskHealthOptions::Place& place) {
  if (error == EROFS) return !place.may_be_read_only;
  return error == EIO || error == EUCLEAN || error == EBADMSG || error == ESTALE;
}

}  // namespace

DiskHealth::DiskHealth(Host& host, DiskHealthOptions options, std::function<Time()> writing_since,
                       std::function<void()> on_tick)
    : host_(host),
      options_(std::move(options)),
      writing_since_(std::move(writing_since)),
      on_tick_(std::move(on_tick)),
      probes_(options_.places.size()) {
  if (probes_.empty()) return;
  alarm_ = host_.make_alarm([this] { tick(); });
  alarm_->set(host_.now() + 2 * options_.tick);
}

void DiskHealth::tick() {
  alarm_->set(host_.now() + options_.tick);
  for (std::size_t i = 0; i < probes_.size(); ++i) advance(options_.places[i], probes_[i]);
  const Time began = writing_since_ ? writing_since_() : time_never;
  const bool is_same_write = std::exchange(write_began_, began) == began && began != time_never;
  write_ticks_ = is_same_write ? write_ticks_ + 1 : 0;

  if (auto found = find_fault()) {
    calm_ticks_ = 0;
    if (found != fault_) host_.logger().error("a disk does not work", "why", found->message);
    fault_ = std::move(found);
  } else if (fault_ && ++calm_ticks_ >= calm_ticks_min) {
    host_.logger().info("the disk works again");
    fault_.reset();
  }
  on_tick_();
}

void DiskHealth::advance(const DiskHealthOptions::Place& place, Probe& probe) {
  if (!probe.result) {
    probe.result = std::make_shared<std::atomic<int>>(Host::probe_pending);
    return host_.probe_disk(place.directory, probe.result);
  }
  const int result = *probe.result;
  if (result == Host::probe_pending) {
    probe.ticks += 1;
  } else {
    probe = {.error = is_disk_error(result, place) ? result : 0};
  }
}

std::optional<DiskFault> DiskHealth::find_fault() const {
  const std::int64_t ticks_max = options_.stalled_after / options_.tick;
  for (std::size_t i = 0; i < probes_.size(); ++i) {
    const std::string& directory = options_.places[i].directory;
    if (const int error = probes_[i].error) {
      return DiskFault{.has_failed = true,
                       .message = "the disk of " + directory +
                                  " has failed: " + std::generic_category().message(error)};
    }
    if (probes_[i].ticks >= ticks_max || (i == 0 && write_ticks_ >= ticks_max)) {
      const auto seconds = std::chrono::ceil<std::chrono::seconds>(options_.stalled_after);
      return DiskFault{.message = "the disk of " + directory +
                                  " is stalled: a write has taken more than " +
                                  std::to_string(seconds.count()) + " s"};
    }
  }
  return std::nullopt;
}

}  // namespace cluster::runtime
