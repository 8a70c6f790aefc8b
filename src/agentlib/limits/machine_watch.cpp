#include "agentlib/limits/machine_watch.hpp"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/files/whole_file.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::uint64_t mib = 1 << 20;
constexpr double pressure_begins = 10;  // Percent.
constexpr double pressure_ends = 2;

// If less is free, the disk counts as full. On small disks this is a share of the size.
std::uint64_t bytes_needed(const DiskSpace& space) { return std::min(space.bytes / 50, 64 * mib); }
std::uint64_t files_needed(const DiskSpace& space) {
  return std::min<std::uint64_t>(space.files / 50, 100);
}

std::string mib_text(std::uint64_t bytes) {
  if (bytes >= 10 * mib) return std::to_string(bytes / mib) + " MiB";
  return std::to_string(bytes / 1024) + " KiB";
}

}  // namespace

bool DiskSpace::is_low() const {
  return free_bytes < std::min(bytes / 10, 2048 * mib) || free_files < 4 * files_needed(*this);
}

bool DiskSpace::is_full(bool was_full) const {
  const std::uint64_t factor = was_full ? 2 : 1;
  return free_bytes < factor * bytes_needed(*this) || free_files < factor * files_needed(*this);
}

std::optional<DiskSpace> read_disk_space(const std::string& directory) {
  struct statvfs info {};
  if (::statvfs(directory.c_str(), &info) != 0 || info.f_blocks == 0) return std::nullopt;
  // File systems keep a reserve that only the superuser may use.
  const bool is_superuser = ::geteuid() == 0;
  // The free blocks of ext4 include some for its metadata, which not even the superuser gets.
  const std::uint64_t unusable =
      std::min<std::uint64_t>({info.f_blocks / 50, 4096, info.f_bfree - info.f_bavail});
  return DiskSpace{
      .free_bytes = (is_superuser ? info.f_bfree - unusable : info.f_bavail) * info.f_frsize,
      .bytes = info.f_blocks * info.f_frsize,
      .free_files = is_superuser ? info.f_ffree : info.f_favail,
      .files = info.f_files};
}

double memory_pressure(std::string_view text) {
  constexpr std::string_view name = "full avg10=";
  std::size_t at = text.find(name);
  if (at == std::string_view::npos) return 0;
  text.remove_prefix(at + name.size());
  return take_number<double>(text).value_or(0);
}

bool MachineWatch::is_disk_low() const {
  auto space = read_disk_(places_.directory);
  return space && space->is_low();
}

std::vector<AgentProblem> MachineWatch::problems() {
  std::vector<AgentProblem> all;
  for (auto& problem : {disk_problem(), supervisor_problem(), memory_problem()}) {
    if (problem) all.push_back(*problem);
  }
  return all;
}

std::optional<AgentProblem> MachineWatch::disk_problem() {
  auto space = read_disk_(places_.directory);
  if (!space || !space->is_full(!disk_.empty())) {
    disk_.clear();
    return std::nullopt;
  }
  if (disk_.empty()) {
    const bool has_bytes = space->free_bytes >= bytes_needed(*space);
    disk_ = "the disk is full: " +
            (has_bytes ? std::to_string(space->free_files) + " more files fit"
                       : mib_text(space->free_bytes) + " are free") +
            " in " + places_.directory + ", and tasks need " +
            (has_bytes ? std::to_string(files_needed(*space)) : mib_text(bytes_needed(*space)));
  }
  return AgentProblem{.kind = "disk", .message = disk_, .blocks_launches = true};
}

std::optional<AgentProblem> MachineWatch::supervisor_problem() const {
  if (::access(places_.supervisor.c_str(), X_OK) == 0) return std::nullopt;
  return AgentProblem{.kind = "supervisor",
                      .message = "cannot run " + places_.supervisor + ": " + std::strerror(errno) +
                                 "; install it again, or start the agent with --supervisor",
                      .blocks_launches = true};
}

std::optional<AgentProblem> MachineWatch::memory_problem() {
  if (places_.memory_pressure.empty()) return std::nullopt;
  double percent = memory_pressure(read_file(places_.memory_pressure).value_or(std::string()));
  if (percent < (memory_.empty() ? pressure_begins : pressure_ends)) {
    memory_.clear();
    return std::nullopt;
  }
  if (memory_.empty()) {
    memory_ = "memory is short: in " + std::to_string(static_cast<int>(percent)) +
              " % of the last 10 s all processes waited for it";
  }
  return AgentProblem{.kind = "memory", .message = memory_, .blocks_launches = false};
}

}  // namespace cluster::agentlib
