// Finds the backups among the files of a directory, chooses one for a restore, and decides which
// expire. It does no IO. Times have the form "20260131T020000Z".
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::backups {

inline constexpr const char* unfinished_suffix = ".writing";

using FileSizes = std::map<std::string, std::uint64_t>;  // By name.

struct Choice {
  std::string time{};
  std::vector<std::string> skipped{};  // A sentence about each newer backup.
};

class Catalog {
 public:
  // A backup has the file PART-TIME.EXTENSION for each of `parts`, which must not be empty.
  Catalog(FileSizes files, std::vector<std::string> parts, std::string extension);

  std::string file_of(const std::string& part, const std::string& time) const;
  // Returns the times at which any part has a file, with this suffix after its name.
  std::set<std::string> times(const std::string& suffix = {}) const;

  // Chooses the backup of the time `at`, or if that is empty the latest complete one. A backup that
  // is dated after `now` is chosen only if there is no other.
  Result<Choice> choose(const std::string& at, const std::string& now) const;
  // Returns the files to remove so that `keep` usable backups stay, counting the one that was just
  // written at `newest`. Later ones neither count nor expire.
  std::vector<std::string> expired(
      const std::string& newest, std::uint32_t keep,
      const std::function<bool(const std::string& time)>& is_usable) const;
  // Returns what interrupted backups have left before `newest`.
  std::vector<std::string> leftovers(const std::string& newest) const;

 private:
  std::string missing_part(const std::string& time) const;  // Empty: the backup is complete.

  FileSizes files_;
  std::vector<std::string> parts_;
  std::string extension_;
};

}  // namespace cluster::backups
