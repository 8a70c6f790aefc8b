#include "agentlib/access/output_times.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <ctime>

namespace cluster::agentlib {

namespace {

constexpr std::uint64_t times_max = 65'536;

// The sandbox belongs to the task, so the times are not in it.
std::string times_path(const std::string& output) {
  const std::size_t name = output.rfind('/');
  const std::size_t sandbox = name == std::string::npos ? name : output.rfind('/', name - 1);
  if (sandbox == std::string::npos) return {};
  return output.substr(0, sandbox) + output.substr(name) + ".times";
}

}  // namespace

OutputTimes::~OutputTimes() {
  if (file_ >= 0) ::close(file_);
}

void OutputTimes::open(const std::string& output) { path_ = times_path(output); }

void OutputTimes::open_file() {
  file_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
  path_.clear();
  struct stat info {};
  // A task that is restarted continues its output.
  if (file_ >= 0 && ::fstat(file_, &info) == 0) {
    count_ = static_cast<std::uint64_t>(info.st_size) / sizeof(OutputTime);
  }
}

void OutputTimes::add(std::uint64_t offset) {
  if (!path_.empty()) open_file();
  if (file_ < 0) return;
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME_COARSE, &now);
  const std::int64_t at = std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
  if (at >= last_ && at < last_ + output_time_step) return;
  last_ = at;
  const OutputTime time{.offset = offset, .at = at};
  const auto place = static_cast<off_t>(count_ % times_max * sizeof time);
  // If the disk is full, this time is missing, and the one before it counts.
  if (::pwrite(file_, &time, sizeof time, place) == sizeof time) count_ += 1;
}

std::vector<OutputTime> read_output_times(const std::string& output) {
  std::vector<OutputTime> times;
  const int file =
      ::open(times_path(output).c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY);
  if (file < 0) return times;
  struct stat info {};
  if (::fstat(file, &info) == 0 && S_ISREG(info.st_mode)) {
    times.resize(
        std::min(static_cast<std::uint64_t>(info.st_size) / sizeof(OutputTime), times_max));
    const ssize_t size = ::pread(file, times.data(), times.size() * sizeof(OutputTime), 0);
    times.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)) / sizeof(OutputTime));
  }
  ::close(file);
  // The file is a ring, so a rotation is enough unless the task was restarted.
  std::ranges::rotate(times, std::ranges::is_sorted_until(times, {}, &OutputTime::offset));
  if (!std::ranges::is_sorted(times, {}, &OutputTime::offset))
    std::ranges::sort(times, {}, &OutputTime::offset);
  return times;
}

}  // namespace cluster::agentlib
