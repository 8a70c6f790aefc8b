#include "agentlib/files/disk_use.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <cstring>
#include <set>
#include <utility>
#include <vector>

#include "agentlib/files/file_access.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

namespace {

// Only one directory is open at a time, whatever the depth: it goes back through "..", and checks
// that this is where it came from.
class DiskMeasure {
 public:
  std::uint64_t run(const std::string& directory, const std::stop_token& cancel) {
    OwnedFile here(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!here || !enter(here)) return 0;
    while (!levels_.empty() && !cancel.stop_requested()) {
      Level& level = levels_.back();
      const bool goes_up = level.directories.empty();
      std::string name = "..";
      if (goes_up) {
        levels_.pop_back();
        if (levels_.empty()) break;
      } else {
        name = std::move(level.directories.back());
        level.directories.pop_back();
      }
      OwnedFile next(
          ::openat(here.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
      if (goes_up) {
        // The task has moved the directory. The next measurement will be complete.
        if (!next || place_of(next) != levels_.back().place) break;
        here = std::move(next);
      } else if (next && enter(next)) {
        here = std::move(next);
      }
    }
    return bytes_;
  }

 private:
  using FilePlace = std::pair<dev_t, ino_t>;
  struct Level {
    FilePlace place;
    std::vector<std::string> directories;  // Still to be entered.
  };

  static FilePlace place_of(const OwnedFile& directory) {
    struct stat info {};
    if (::fstat(directory.get(), &info) != 0) return {};
    return {info.st_dev, info.st_ino};
  }

  // Adds up the files of a directory. Returns false if it cannot be read or is another file system.
  bool enter(const OwnedFile& directory) {
    const FilePlace place = place_of(directory);
    if (!levels_.empty() && place.first != levels_.back().place.first) return false;
    OwnedFile copy(::openat(directory.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!copy) return false;
    DIR* entries = ::fdopendir(copy.get());
    if (entries == nullptr) return false;
    static_cast<void>(copy.release());  // `entries` owns it now.
    Level level{.place = place, .directories = {}};
    while (const dirent* entry = ::readdir(entries)) {
      if (std::strcmp(entry->d_name, ".") == 0 || std::strcmp(entry->d_name, "..") == 0) continue;
      struct stat info {};
      if (::fstatat(directory.get(), entry->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0) continue;
      if (S_ISDIR(info.st_mode)) level.directories.emplace_back(entry->d_name);
      if (info.st_nlink > 1 && !S_ISDIR(info.st_mode) &&
          !counted_.emplace(info.st_dev, info.st_ino).second) {
        continue;
      }
      bytes_ += static_cast<std::uint64_t>(info.st_blocks) * 512;
    }
    ::closedir(entries);
    levels_.push_back(std::move(level));
    return true;
  }

  std::uint64_t bytes_ = 0;
  std::vector<Level> levels_;
  std::set<FilePlace> counted_;  // Files with several names.
};

}  // namespace

std::uint64_t disk_use(const std::string& directory, const std::stop_token& cancel) {
  return with_file_access([&] { return DiskMeasure().run(directory, cancel); });
}

}  // namespace cluster::agentlib
