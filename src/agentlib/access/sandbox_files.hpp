// Reads the files in the sandboxes of this agent's tasks, for its HTTP endpoints. Tasks control
// these files, so no path and no link leads out of a sandbox.
//
// Paths are those on the agent's machine: they begin with `sandbox_directory(agent, task)`. Every
// other path fails with `not_found`. Calls block, and may be made on any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/model/task_key.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

struct SandboxFile {
  std::string path{};
  std::uint32_t mode = 0;  // As stat(2) returns it: with the kind of the file.
  std::uint32_t links = 0;
  std::uint64_t size = 0;
  WallTime modified{};
  std::string user{};  // The name, or the number if it has none.
  std::string group{};
};

std::string mode_text(std::uint32_t mode);  // "drwxr-xr-x"

struct SandboxFilePart {
  std::string data{};
  std::uint64_t offset =
      0;  // Where `data` begins: later than requested if the agent has released that part.
  std::uint64_t size = 0;  // The size of the whole file.
};

Error no_sandbox_file(const std::string& path);

class SandboxFiles {
 public:
  explicit SandboxFiles(std::string agent_directory)
      : agent_directory_(std::move(agent_directory)) {}

  // Returns the files of a directory, sorted by name.
  Result<std::vector<SandboxFile>> list(const std::string& path) const;
  Result<SandboxFilePart> read(const std::string& path, std::uint64_t offset,
                               std::size_t size_max) const;
  // Returns the tasks that have a sandbox, also those that have ended and are forgotten elsewhere.
  std::vector<TaskKey> tasks() const;
  // Returns the task in whose sandbox the path is. It reads nothing, so it does not block.
  Result<TaskKey> task_of(const std::string& path) const;

 private:
  struct Place {
    std::string sandbox;
    std::string below;  // The path in the sandbox; empty: the sandbox itself.
    TaskKey task{};
  };
  Result<Place> place_of(const std::string& path) const;
  static Result<OwnedFile> open(const Place&, int flags);

  std::string agent_directory_;
};

}  // namespace cluster::agentlib
