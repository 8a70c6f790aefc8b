// What keyed calls and actors store in the registry. docs/PROTOCOL.md lists the keys.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "functions/messages.hpp"

namespace cluster::functions {

inline constexpr std::size_t row_name_max = 1024;  // For keys of calls, and names of actors.

inline std::string result_key(const std::string& key) { return "functions/results/" + key; }
inline std::string actor_key(const std::string& type, const std::string& name) {
  return "functions/actors/" + type + "/" + name;
}

// An open call's row is its `Recipe`, with the attempts that remain.
struct ResultRow {
  std::string digest{};  // Of the function and its arguments.
  Ending ending{};
  CLUSTER_FIELDS(digest, ending)
};

struct ActorRow {
  // The last batch of a caller, by which a repetition is recognized.
  struct Caller {
    std::uint64_t copy = 0;
    std::uint64_t number = 0;
    std::chrono::milliseconds seen_at{};  // Since 1970.
    std::uint32_t applied = 0;
    std::vector<Ending> endings{};  // Empty if they are no longer kept.
    CLUSTER_FIELDS(copy, number, seen_at, applied, endings)
  };
  std::string shape{};
  Bytes state{};
  std::vector<Caller> callers{};  // The latest is the last.
  CLUSTER_FIELDS(shape, state, callers)
};

// True if the shapes differ only in members that `present` has at the end of structs.
bool can_read_shape(std::string_view stored, std::string_view present);

}  // namespace cluster::functions
