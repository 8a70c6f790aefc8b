#include "agentlib/process/output_holds.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "agentlib/process/output_parts.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* hold_infix = ".reader-";

// It is overwritten in place, so that a renewal needs no free space.
struct StoredHold {
  std::uint64_t offset = 0;
  std::int64_t expires_at = 0;  // In nanoseconds of the monotonic clock.
};

std::int64_t hold_stamp(HoldTime time) {
  return std::chrono::nanoseconds(time.time_since_epoch()).count();
}

}  // namespace

void hold_output(const std::string& sandbox, const std::string& file, OutputHold hold,
                 HoldTime now) {
  // A quiet task never looks at its holds, so each reader that leaves removes the expired ones.
  if (hold.offset == UINT64_MAX) held_output_offset(sandbox, file, now);
  const std::string path =
      parent_of_sandbox(sandbox) + "/" + file + hold_infix + std::to_string(hold.reader);
  const int out =
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
  if (out < 0) return;
  const StoredHold stored{hold.offset, hold_stamp(now + output_hold_time)};
  [[maybe_unused]] const ssize_t size = ::pwrite(out, &stored, sizeof stored, 0);
  ::close(out);
}

std::optional<std::uint64_t> held_output_offset(const std::string& sandbox, const std::string& file,
                                                HoldTime now) {
  std::optional<std::uint64_t> lowest;
  DIR* entries = ::opendir(parent_of_sandbox(sandbox).c_str());
  if (entries == nullptr) return lowest;
  while (const dirent* entry = ::readdir(entries)) {
    if (!std::string_view(entry->d_name).starts_with(file + hold_infix)) continue;
    const int in =
        ::openat(::dirfd(entries), entry->d_name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (in < 0) continue;
    StoredHold stored;
    const bool is_whole = ::pread(in, &stored, sizeof stored, 0) == sizeof stored;
    ::close(in);
    if (!is_whole) continue;  // The agent is just creating it.
    // The clock starts again after a reboot, so an earlier hold may seem to last for weeks.
    if (stored.expires_at > hold_stamp(now) &&
        stored.expires_at < hold_stamp(now + 2 * output_hold_time)) {
      lowest = std::min(stored.offset, lowest.value_or(UINT64_MAX));
    } else {
      ::unlinkat(::dirfd(entries), entry->d_name, 0);
    }
  }
  ::closedir(entries);
  return lowest;
}

}  // namespace cluster::agentlib
