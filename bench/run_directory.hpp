// The directory in which one run of a benchmark keeps its files.
#pragma once

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace bench {

// Makes a new directory in `parent`, or ends the program. A run removes only this one, because
// users name a `parent` to choose a disk, and may have files in it.
inline std::string make_run_directory(const std::string& parent, const char* program) {
  namespace fs = std::filesystem;
  std::string path = parent + "/" + program + ".XXXXXX";
  std::error_code error;
  fs::create_directories(parent, error);
  if (!error && ::mkdtemp(path.data()) == nullptr) error.assign(errno, std::generic_category());
  if (!error) fs::permissions(path, fs::perms(0755), error);  // Tasks may run as other users.
  if (!error) return path;
  std::fprintf(stderr, "%s: cannot make a directory in '%s' (%s); name one that you can write to\n",
               program, parent.c_str(), error.message().c_str());
  std::exit(2);
}

}  // namespace bench
