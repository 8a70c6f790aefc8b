#include "volumes/volume_archive.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <vector>

#include "volumes/volume_files.hpp"
#include "volumes/volume_owners.hpp"

namespace {

// tar reads a header of any size into memory. It also remembers directories and links there.
constexpr rlim_t unpacking_memory_max = 1u << 30;

// Returns true if tar has succeeded. It prints what is wrong.
bool run_tar(const std::vector<std::string>& options, rlim_t memory_max = RLIM_INFINITY) {
  // Attributes of other kinds give programs rights, or belong to the machine.
  std::vector<std::string> words = {"tar",     "--zstd",   "--numeric-owner",
                                    "--acls",  "--xattrs", "--xattrs-include=user.*",
                                    "--file=-"};
  words.insert(words.end(), options.begin(), options.end());
  return run_program(std::move(words), memory_max) == 0;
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
  if (!run_tar({"--extract", "--preserve-permissions", "-vv", "--quoting-style=c",
                "--index-file=" + index, "--directory=" + fresh},
               unpacking_memory_max)) {
    return 1;
  }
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

int replace_by_archive(const std::string& volume, const std::string& place) {
  const std::string fresh = place + "/volume";
  return unpack_archive(fresh) != 0 ? 1 : put_in_place(fresh, volume);
}
