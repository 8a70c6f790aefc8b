// The records with which a `Client` (cluster/client.hpp) reads and copies the files of tasks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct FileInfo {
  std::string name{};
  std::uint32_t mode = 0;  // As stat(2) returns it: with the kind of the file.
  std::uint64_t size = 0;
  WallTime modified{};
  CLUSTER_FIELDS(name, mode, size, modified)
  friend bool operator==(const FileInfo&, const FileInfo&) = default;
};

struct ReadFileOptions {
  std::uint64_t offset = 0;
  std::optional<std::uint64_t> size_max{};  // Default: up to the end of the file.
  CLUSTER_FIELDS(offset, size_max)
};

struct CopyFilesOptions {
  std::string container{};  // One of the task's containers. Default: its own command.
  CLUSTER_FIELDS(container)
};

}  // namespace cluster
