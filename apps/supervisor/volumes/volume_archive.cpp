#include "volumes/volume_archive.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "volumes/volume_files.hpp"
#include "volumes/volume_owners.hpp"

namespace {

// tar reads a header of any size into memory. It also remembers directories and links there.
constexpr rlim_t unpacking_memory_max = 1u << 30;

// Returns true if tar has succeeded. It prints what is wrong.
bool run_tar(const std::vector<std::string>& options, rlim_t memory_max = RLIM_INFINITY) {
  // Attributes of other kinds belong to the machine.
  std::vector<std::string> words = {"tar",
                                    "--zstd",
                                    "--numeric-owner",
                                    "--acls",
                                    "--xattrs",
                                    "--xattrs-include=user.*",
                                    "--xattrs-include=trusted.*",
                                    "--xattrs-exclude=trusted.SGI_*",
                                    "--xattrs-include=security.capability",
                                    "--file=-"};
  words.insert(words.end(), options.begin(), options.end());
  return run_program(std::move(words), memory_max) == 0;
}

// Calls `is_found` for the lines of a file until it returns true.
template <class Predicate>
bool has_line(const std::string& path, Predicate is_found) {
  FILE* const lines = std::fopen(path.c_str(), "re");
  if (lines == nullptr) return false;
  char* line = nullptr;
  std::size_t capacity = 0;
  bool found = false;
  while (!found && ::getline(&line, &capacity, lines) > 0) found = is_found(std::string_view(line));
  std::free(line);
  std::fclose(lines);
  return found;
}

// tar only warns of attributes that it cannot set. On a file system without ACLs it also warns of
// files that have none, but its index marks the others with '+' after their modes.
bool extract_with_attributes(const std::string& fresh, const std::string& index) {
  const std::string warnings = index + "warnings";
  const int errors = ::fcntl(2, F_DUPFD_CLOEXEC, 10);
  const int file = ::open(warnings.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (errors < 0 || file < 0 || ::dup2(file, 2) < 0) return copy_failed("create " + warnings) == 0;
  const bool is_extracted =
      run_tar({"--extract", "--preserve-permissions", "-vv", "--quoting-style=c",
               "--index-file=" + index, "--directory=" + fresh},
              unpacking_memory_max);
  ::dup2(errors, 2);
  ::close(errors);
  ::close(file);
  const bool has_acls =
      has_line(index, [](std::string_view line) { return line.size() > 10 && line[10] == '+'; });
  const bool has_loss = has_line(warnings, [&](std::string_view line) {
    const bool is_loss = line.find(" extended attribute for file ") != line.npos ||
                         (has_acls && line.find("POSIX ACLs for file ") != line.npos);
    if (is_loss || !is_extracted) std::fwrite(line.data(), 1, line.size(), stderr);
    return is_loss && is_extracted;
  });
  ::unlink(warnings.c_str());
  return is_extracted && !has_loss;
}

}  // namespace

int write_archive(const std::string& volume) {
  enter_portable_ids();
  if (::access(volume.c_str(), F_OK) != 0) return copy_failed("read the volume");
  std::vector<std::string> options{"--create", "--sparse", "--directory=" + volume};
  if (!add_tar_owner_options(volume, options)) return copy_failed("map the owners of the files");
  options.emplace_back(".");
  return run_tar(options) ? 0 : 1;
}

int unpack_archive(const std::string& fresh) {
  enter_portable_ids();
  if (::mkdir(fresh.c_str(), 0700) != 0) return copy_failed("create " + fresh);
  // tar accepts zeros, and anything shorter than one block, as an archive without members.
  const std::string index = fresh.substr(0, fresh.rfind('/')) + "/members,";
  if (!extract_with_attributes(fresh, index)) return 1;
  if (!set_listed_owners(fresh, index)) return copy_failed("set the owners of the files");
  struct stat info {};
  if (::stat(index.c_str(), &info) != 0 || ::unlink(index.c_str()) != 0)
    return copy_failed("read " + index);
  if (info.st_size == 0) {
    std::fprintf(stderr, "it is no tar archive of a volume\n");
    return 1;
  }
  if (!make_harmless(fresh)) return copy_failed("check the files of the archive");
  return sync_files(fresh) ? 0 : copy_failed("write the files to the disk");
}
