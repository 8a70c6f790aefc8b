// Unpacks tar archives that may be malicious: nothing outside the directory is written, device
// files are left out, and the size is limited.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "agentlib/container/plan.hpp"
#include "agentlib/files/tar_reader.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct UnpackOptions {
  std::uint64_t bytes_max = 0;
  std::uint64_t files_max = 2'000'000;
  // For a layer of an image: "whiteouts" become those of overlayfs, and files belong to the users
  // for which the archive's users stand. Entries may contradict each other; the later one counts.
  // Otherwise all belongs to this process's user, and set-id bits are dropped.
  std::optional<IdRange> layer_ids{};
  // Called after every few megabytes; an error ends the unpacking.
  std::function<Result<void>()> look{};
  // Keeps the set-id and sticky bits. No other user may be able to enter the directory.
  bool keeps_special_bits = false;
};

struct Unpacked {
  std::uint64_t bytes = 0;  // The size of the files.
  // Only of a layer: directories that have no entry of their own, but something below them. Their
  // modes and owners are those of lower layers.
  std::set<std::string> implied{};
};

Result<Unpacked> unpack(TarReader& archive, const std::string& directory,
                        const UnpackOptions& options);

}  // namespace cluster::agentlib
