#include "agentlib/history/usage_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <utility>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {
namespace {

WallTime start_of_step(WallTime at, std::chrono::milliseconds step) {
  return at - at.time_since_epoch() % step;
}

bool is_service_version(std::string_view job) {
  const std::size_t dot = job.find_last_not_of("0123456789");
  return dot != job.npos && job[dot] == '.';
}

}  // namespace

struct UsageFile::Ring {
  std::chrono::milliseconds step;
  std::chrono::milliseconds age;
  off_t begin = 0;

  static Ring fine() { return {wire::usage_fine_step, wire::usage_fine_age, 0}; }
  static Ring coarse() { return {wire::usage_coarse_step, wire::usage_coarse_age, fine().end()}; }
  off_t end() const { return begin + age / step * off_t{usage_slot_size}; }
  off_t slot_of(WallTime at) const {
    return begin + at.time_since_epoch() % age / step * off_t{usage_slot_size};
  }
};

Result<void> UsageFile::add(const UsageFrame& sample) {
  const OwnedFile file(::open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file || ::ftruncate(file.get(), Ring::coarse().end()) != 0)
    return system_error("create " + path_, errno);
  for (const Ring& ring : {Ring::fine(), Ring::coarse()}) {
    const WallTime step = start_of_step(sample.at, ring.step);
    UsageFrame frame = read(file.get(), ring, step).value_or(UsageFrame{.at = step});
    frame.observed_ms += sample.observed_ms;
    for (const auto& [owner, sums] : sample.jobs) frame.jobs[owner].add(sums);
    const std::string slot = encode_usage_slot(std::move(frame));
    const std::lock_guard lock(slot_mutex_);
    const ssize_t written = ::pwrite(file.get(), slot.data(), slot.size(), ring.slot_of(step));
    if (written != std::ssize(slot))
      return system_error("write " + path_, written < 0 ? errno : ENOSPC);
  }
  return {};
}

wire::UsageHistoryRows UsageFile::query(const wire::GetUsageHistory& request,
                                        const Filter& includes) const {
  const OwnedFile file(::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file) return {};
  const auto step = std::chrono::floor<std::chrono::milliseconds>(request.step);
  const bool is_by_job = step.count() <= 0;
  const Ring ring = (step % wire::usage_coarse_step).count() == 0 ? Ring::coarse() : Ring::fine();
  struct Group {
    std::uint64_t observed_ms = 0;
    UsageSums sums{};
  };
  std::map<std::pair<WallTime, std::string>, Group> groups;
  const WallTime since = std::max({request.since, request.until - ring.age, WallTime()});
  for (WallTime at = start_of_step(since, ring.step); at <= request.until; at += ring.step) {
    const auto frame = read(file.get(), ring, at);
    if (!frame) continue;
    Group* const of_step = is_by_job ? nullptr : &groups[{start_of_step(at, step), ""}];
    if (!is_by_job) of_step->observed_ms += frame->observed_ms;
    for (const auto& [owner, sums] : frame->jobs) {
      if (is_by_job && !is_service_version(owner.job)) continue;
      if (!selects(request.jobs, owner.job) || !includes(owner)) continue;
      Group& group = is_by_job ? groups[{WallTime(), owner.job}] : *of_step;
      if (is_by_job) group.observed_ms += frame->observed_ms;
      group.sums.add(sums);
    }
  }
  wire::UsageHistoryRows response;
  for (const auto& [key, group] : groups) {
    if (group.sums == UsageSums()) continue;
    response.rows.push_back({.job = key.second,
                             .observed = std::chrono::milliseconds(group.observed_ms),
                             .point = group.sums.average(key.first, group.observed_ms)});
  }
  return response;
}

std::optional<UsageFrame> UsageFile::read(int file, const Ring& ring, WallTime step) const {
  std::array<char, usage_slot_size> slot{};
  {
    const std::lock_guard lock(slot_mutex_);
    if (::pread(file, slot.data(), slot.size(), ring.slot_of(step)) <= 0) return std::nullopt;
  }
  auto frame = decode_usage_slot(ByteView(slot.data(), slot.size()));
  if (frame && frame->at != step) frame.reset();  // It is from another round.
  return frame;
}

}  // namespace cluster::agentlib
