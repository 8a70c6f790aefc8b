// The cluster's limits, and the shares that teams have of them (docs/operations/shares.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"

namespace cluster {

// Says how a limit keeps one team from using it up.
enum class LimitSharing : std::uint8_t {
  stored = 0,          // Beyond its share, a team's new objects fail with `too_large`.
  open = 1,            // Beyond its share at one master, its requests fail with `overloaded`.
  largest_first = 2,   // Nothing is refused. The largest user loses its oldest rows.
  administrators = 3,  // Members cannot add such objects.
};
template <>
struct Words<LimitSharing> {
  static constexpr std::array<std::string_view, 4> all{"stored", "open", "largest_first",
                                                       "administrators"};
};

struct LimitInfo {
  std::string name{};
  std::string description{};
  LimitSharing sharing = LimitSharing::stored;
  std::uint64_t limit = 0;
  std::optional<std::uint64_t> used{};  // None: it is not measured, or hidden from the caller.
  std::uint64_t share = 0;              // The default for each team; 0: the limit has no shares.
  CLUSTER_FIELDS(name, description, sharing, limit, used, share)
  friend bool operator==(const LimitInfo&, const LimitInfo&) = default;
};

struct ShareUsage {
  std::string limit{};
  std::string team{};
  std::string user{};                   // It is set instead of `team` for a caller who is in none.
  std::optional<std::uint64_t> used{};  // None: it is not measured.
  std::uint64_t share = 0;
  CLUSTER_FIELDS(limit, team, user, used, share)
  friend bool operator==(const ShareUsage&, const ShareUsage&) = default;
};

struct LimitList {
  std::vector<LimitInfo> limits{};
  std::vector<ShareUsage> shares{};
  CLUSTER_FIELDS(limits, shares)
  friend bool operator==(const LimitList&, const LimitList&) = default;
};

struct LimitListOptions {
  // Lists all shares of this team. Empty: the shares of all teams that are in use or were changed.
  std::string team{};
  CLUSTER_FIELDS(team)
};

// Shares that it does not name stay as they are.
struct ShareChange {
  std::string team{};                             // Empty: it changes the default for all teams.
  std::map<std::string, std::uint64_t> shares{};  // By the limit's name.
  std::vector<std::string> reset{};               // These get their default again.
  CLUSTER_FIELDS(team, shares, reset)
  friend bool operator==(const ShareChange&, const ShareChange&) = default;
};

}  // namespace cluster
