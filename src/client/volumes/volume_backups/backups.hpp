// Backs up, restores and copies volumes. Agents do the work; these functions coordinate them, and
// carry the bytes between them and the store (store.hpp). They block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/steps/step_runner.hpp"
#include "client/volumes/volume_backups/agents.hpp"

namespace cluster::backups {

struct Request {
  std::vector<Part> parts{};
  std::string place{};
  // It runs in each instance, and prints or reads a dump. Empty: the parts are volumes.
  std::vector<std::string> command{};
  bool stops_tasks = false;
  bool snapshot = false;   // Only for backups, like `keep`.
  std::uint32_t keep = 0;  // 0: all.
  std::string at{};        // The time of the backup to restore; empty: the latest.
  std::function<void(const std::string& place)> on_expired{};  // `keep` has removed this file.
  std::vector<ScheduleMark> marks{};  // A scheduled backup has one for each part.
};

// Checks that the place suits the request, and lists it if it is a directory.
Result<Catalog> open_catalog(const Store&, const Request&);

// No file gets its name before all are complete.
using OnWritten = std::function<void(const Part&, const std::string& place, std::uint64_t size)>;
Result<void> back_up(calls::StepRunner&, Agents&, const Request&, const OnWritten&);
// Verifies and stages all parts before it stops a task or runs the command.
Result<void> restore(calls::StepRunner&, Agents&, const Request&);

// Copies each volume to its name with this suffix, all as they are at one moment.
Result<void> take_snapshots(Agents&, const std::vector<Part>&, const std::string& suffix);

struct CopyRequest {
  Part from;
  Part to;
  bool is_in_use = false;  // Tasks use `from`.
  bool replaces = false;   // `to` may exist, and its tasks are stopped.
  // If `from` names a task, which must have ended, this directory of its sandbox is the source.
  std::string directory{};
};
Result<void> copy_volume(Agents&, const CopyRequest&);

}  // namespace cluster::backups
