#include "agentlib/process/lease_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <string_view>

#include "agentlib/process/process_mark.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// The file is overwritten in place, so that a full disk stops no task. It has its line twice, by
// which a reader notices a write in progress.
constexpr std::size_t lease_line_size = 128;
constexpr VolumeLease expired_lease{.stop_at = Time(), .kill_at = Time()};

bool take_lease_time(std::string_view& line, Time& time) {
  const std::size_t end = line.find(' ');
  Duration::rep count = 0;
  if (end == std::string_view::npos || !parse_number(line.substr(0, end), count)) return false;
  line.remove_prefix(end + 1);
  time = Time(Duration(count));
  return true;
}

}  // namespace

Time time_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return Time(std::chrono::seconds(now.tv_sec) + std::chrono::microseconds(now.tv_nsec / 1000));
}

std::optional<VolumeLease> read_lease(const std::string& path) {
  const auto text = read_file(path, 2 * lease_line_size);
  if (!text || text->size() != 2 * lease_line_size) return std::nullopt;
  std::string_view line(text->data(), lease_line_size);
  VolumeLease lease;
  if (!text->ends_with(line) || !take_lease_time(line, lease.stop_at) ||
      !take_lease_time(line, lease.kill_at))
    return std::nullopt;
  return lease == VolumeLease() || line.starts_with(boot_id()) ? lease : expired_lease;
}

VolumeLease read_first_lease(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return {};
  if (const auto lease = read_lease(path)) return *lease;
  return read_lease(path).value_or(expired_lease);  // The first read may have met a write.
}

std::string lease_file_text(const VolumeLease& lease) {
  std::string line = std::to_string(lease.stop_at.time_since_epoch().count()) + " " +
                     std::to_string(lease.kill_at.time_since_epoch().count()) + " " + boot_id();
  line.resize(lease_line_size - 1, ' ');
  line += '\n';
  return line + line;
}

int write_lease(const std::string& directory, const VolumeLease& lease) {
  const std::string text = lease_file_text(lease);
  const std::string path = directory + "/" + lease_file;
  // A crash of the machine ends every lease, so only the fact that there is one must be durable.
  const bool has_lease = read_lease(path).value_or(VolumeLease()) != VolumeLease();
  if (!has_lease) return write_file(directory, lease_file, text, {.durable = true});
  const OwnedFile file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file ? write_all(file.get(), text) : errno;
}

}  // namespace cluster::agentlib
