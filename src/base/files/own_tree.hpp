// Walks and deletes directories with this user's permissions. It never follows links.
#pragma once

#include <dirent.h>
#include <unistd.h>

#include <string>
#include <string_view>

namespace cluster::agentlib {

// Deletes `path` with everything in it, also directories of this user whose permissions forbid it.
// Returns false if something is left.
bool remove_own_tree(const std::string& path);

int open_directory_at(int parent, const char* name);  // Returns -1 for anything else.

// Calls `f` with each name in the directory at `file`, which it closes.
template <class F>
void for_each_directory_entry(int file, F f) {
  DIR* directory = ::fdopendir(file);
  if (directory == nullptr) return static_cast<void>(::close(file));
  while (const dirent* entry = ::readdir(directory)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") f(::dirfd(directory), entry->d_name);
  }
  ::closedir(directory);
}

}  // namespace cluster::agentlib
