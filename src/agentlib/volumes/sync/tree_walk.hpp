// Walks a directory that tasks may change meanwhile. It follows no link, and opens each entry
// through its parent, so no change can lead it outside.
#pragma once

#include <sys/stat.h>

#include <functional>
#include <string>

#include "base/files/owned_file.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct WalkedEntry {
  int parent = -1;
  std::string name{};
  std::string path{};  // "" for the root, and else like "/base/1".
  struct stat info {};
  OwnedFile file{};

  // Opens `file` for reading, and updates `info`, which may then be of another type. Sets errno.
  bool open();
};

// An error of either function ends the walk.
struct TreeVisitor {
  std::function<Result<void>(WalkedEntry&)> visit;  // The walk enters directories that this opens.
  std::function<Result<void>(const std::string& path)> on_unreadable;  // errno says why.
};

// Visits each directory before its entries, and those in the order of their names.
Result<void> walk_tree(const std::string& root, const TreeVisitor&);

}  // namespace cluster::agentlib
