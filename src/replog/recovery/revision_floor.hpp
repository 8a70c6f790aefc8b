// The entry with which a restored or recovered log of keys begins. Revisions are fencing tokens, so
// they must exceed all that the old log has handed out. A backup knows nothing of the latest ones,
// so the wall clock orders them, as it orders terms (successor_round.hpp).
//
// The log writes this entry offline, and the registry applies it (`KeysState::raise_revision`).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes/byte_codec.hpp"
#include "cluster/members.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

// The masters' log has this before each entry about keys.
inline constexpr ByteView key_mark = "keys";
// To earlier releases this is a command of an unknown kind, at which they stop.
inline constexpr ByteView revision_floor_mark = "\x01\x0c floor";

// Counts faster than a log makes revisions. Returns 0 for an implausible time, so that revisions
// stay below 2^53, which JSON represents exactly.
constexpr std::uint64_t revision_of_clock(WallTime now) {
  constexpr WallTime first{std::chrono::sys_days(std::chrono::year(2025) / 1 / 1)};
  constexpr WallTime end{std::chrono::sys_days(std::chrono::year(2090) / 1 / 1)};
  if (now < first || now >= end) return 0;
  return static_cast<std::uint64_t>(
      std::chrono::floor<std::chrono::microseconds>(now - first).count());
}

constexpr bool has_revisions(LogContent content) {
  return content == LogContent::registry || content == LogContent::node;
}

// Only for a log that `has_revisions`.
inline Bytes encode_revision_floor(LogContent content, WallTime now) {
  ByteWriter floor;
  floor.number(revision_of_clock(now));
  std::string entry(content == LogContent::node ? key_mark : ByteView());
  entry.append(revision_floor_mark).append(floor.view());
  return Bytes(std::move(entry));
}

// Takes an entry without `key_mark`. Returns nothing for one of another kind.
inline std::optional<std::uint64_t> decode_revision_floor(ByteView entry) {
  if (!entry.starts_with(revision_floor_mark)) return std::nullopt;
  ByteReader in(entry.substr(revision_floor_mark.size()));
  const std::uint64_t floor = in.number();
  return in.is_sound() && in.at_end() ? std::optional(floor) : std::nullopt;
}

}  // namespace cluster::replog
