// The formats of the cluster's state. A format determines the commands in its log entries and the
// parts of its snapshots.
//
// docs/PROTOCOL.md, "Several versions at once", lists what format 13 adds, and
// src/formats/README.md what the earlier ones did.
//
// Masters of different versions write the newest format that all of them read. Only a log entry
// raises the format: docs/concepts/key-value-store.md, "Formats".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster::registry {

inline constexpr std::uint32_t format_first = 4;  // Every state begins with it.

// A leader raises an older state to this format before it serves anything, so live code need not
// know earlier ones. Every master that may join the log reads it.
inline constexpr std::uint32_t format_oldest_served = 12;

// The newest format that this program reads. It is alone in format.cpp, because tests build a
// program of an earlier version by recompiling only that file.
std::uint32_t format_newest();

// Returns the newest format that a program knows which reads all formats up to `reads`.
constexpr std::uint32_t format_up_to(std::uint32_t reads) {
  return reads < 8 ? format_first : reads;
}

// Only for 1.1.0: once `format_oldest_served` is 13, move this to formats/state_rules.hpp, and
// delete its gates outside `apply`.
inline constexpr std::uint32_t format_of_safe_defaults = 13;

// Fails with `unsupported` if this program cannot read the format. `by` is the version that raised
// the format.
inline Result<void> check_format(std::uint32_t format, std::string_view by) {
  const bool is_newer = format > format_newest();
  if (!is_newer && format == format_up_to(format)) return {};
  const std::string wrote = by.empty() ? "" : "version " + std::string(by);
  std::string text = "the cluster's state is of format " + std::to_string(format);
  if (is_newer) {
    text += ", and this program reads up to format " + std::to_string(format_newest()) +
            ": start " + (by.empty() ? "a newer version" : wrote + " or a later one") + " here";
  } else {
    text += ", which no release has: start " + (by.empty() ? "the version that wrote it" : wrote) +
            " here";
  }
  return Error{Errc::unsupported, std::move(text)};
}

}  // namespace cluster::registry
