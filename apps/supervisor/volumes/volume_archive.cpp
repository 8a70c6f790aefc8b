#include "volumes/volume_archive.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <vector>

#include "volumes/volume_files.hpp"

namespace {

// Returns true if tar has succeeded. It prints what is wrong.
bool run_tar(const std::vector<std::string>& options) {
  // Attributes of other kinds give programs rights, or belong to the machine.
  std::vector<std::string> words = {"tar",     "--zstd",   "--numeric-owner",
                                    "--acls",  "--xattrs", "--xattrs-include=user.*",
                                    "--file=-"};
  words.insert(words.end(), options.begin(), options.end());
  return run_program(std::move(words)) == 0;
}

}  // namespace

int write_archive(const std::string& volume) {
  if (::access(volume.c_str(), F_OK) != 0) return copy_failed("read the volume");
  return run_tar({"--create", "--sparse", "--directory=" + volume, "."}) ? 0 : 1;
}

int replace_by_archive(const std::string& volume, const std::string& place) {
  const std::string fresh = place + "/volume";
  if (::mkdir(fresh.c_str(), 0700) != 0) return copy_failed("create " + fresh);
  if (!run_tar({"--extract", "--preserve-permissions", "--directory=" + fresh})) return 1;
  if (!make_harmless(fresh)) return copy_failed("check the files of the archive");
  if (!sync_files(fresh)) return copy_failed("write the files to the disk");
  return put_in_place(fresh, volume);
}
