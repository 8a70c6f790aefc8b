#include "replog/storage/snapshot_reserve.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <vector>

namespace cluster::replog {
namespace {

// Two snapshots are kept while a third is written.
constexpr std::size_t snapshot_slots = 3;

std::vector<std::string> files_ending_in(const std::string& directory, const char* extension) {
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().extension() == extension) paths.push_back(at->path().string());
  }
  return paths;
}

std::size_t spares_wanted(const std::string& directory) {
  return snapshot_slots -
         std::min(files_ending_in(directory, ".snapshot").size(), snapshot_slots - 1);
}

std::uint64_t free_bytes_in(const std::string& directory) {
  std::error_code error;
  const auto space = std::filesystem::space(directory, error);
  return error ? 0 : space.available;
}

bool has_reader(const std::string& path) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool is_locked = ::flock(file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::flock(file, LOCK_UN);  // A child process may have inherited the descriptor.
  ::close(file);
  return is_locked;
}

void allocate_beyond_end(const std::string& path, std::uint64_t bytes, int flags) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC | flags, 0600);
  if (file < 0) return;
  struct stat before {};
  if (::fstat(file, &before) == 0 && static_cast<std::uint64_t>(before.st_blocks) * 512 < bytes &&
      free_bytes_in(path) > bytes) {
    static_cast<void>(::fallocate(file, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(bytes)));
    // The modification time orders snapshots that reach equally far.
    const timespec times[] = {before.st_atim, before.st_mtim};
    ::futimens(file, times);
  }
  ::close(file);
}

}  // namespace

void SnapshotReserve::fill() const {
  if (file_bytes_ == 0) return;
  const auto snapshots = files_ending_in(directory_, ".snapshot");
  const auto spares = files_ending_in(directory_, ".spare");
  std::uint64_t bytes = file_bytes_;
  for (const std::string& path : snapshots) {
    std::error_code error;
    const std::uint64_t size = std::filesystem::file_size(path, error);
    if (!error) bytes = std::max(bytes, 2 * size);
  }
  for (const std::string& path : spares) allocate_beyond_end(path, bytes, 0);
  for (std::size_t count = spares.size(); count < spares_wanted(directory_); ++count) {
    allocate_beyond_end(unused_name(), bytes, O_CREAT);
  }
  for (const std::string& path : snapshots) allocate_beyond_end(path, bytes, 0);
}

bool SnapshotReserve::take(const std::string& path) const {
  if (file_bytes_ == 0) return false;
  const auto spares = files_ending_in(directory_, ".spare");
  const auto unread = std::ranges::find_if_not(spares, has_reader);
  return unread != spares.end() && std::rename(unread->c_str(), path.c_str()) == 0;
}

void SnapshotReserve::give_back(const std::string& path) const {
  if (file_bytes_ != 0) {
    auto others = files_ending_in(directory_, ".spare");
    if (std::erase(others, path) != 0) return;
    if (others.size() < spares_wanted(directory_) &&
        std::rename(path.c_str(), unused_name().c_str()) == 0)
      return;
  }
  ::unlink(path.c_str());
}

bool SnapshotReserve::has_free_space() const {
  constexpr std::uint64_t ample_bytes = std::uint64_t{1} << 30;
  return free_bytes_in(directory_) > ample_bytes + file_bytes_;
}

std::string SnapshotReserve::unused_name() const {
  for (int number = 1;; ++number) {
    std::string path = directory_ + "/" + std::to_string(number) + ".spare";
    if (::access(path.c_str(), F_OK) != 0) return path;
  }
}

}  // namespace cluster::replog
