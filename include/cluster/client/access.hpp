// Secrets, permissions and access tokens, for `Client` (cluster/client.hpp).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client/access_records.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// No call returns the value of a secret.
struct SecretInfo {
  std::string name{};      // "web/db-password"
  std::uint32_t size = 0;  // The value has this many bytes.
  WallTime set_at{};
  std::string set_by{};
  std::string key{};           // The name of the key that encrypts it.
  std::uint64_t revision = 0;  // For `ChangeOptions`.
  CLUSTER_FIELDS(name, size, set_at, set_by, key, revision)
  friend bool operator==(const SecretInfo&, const SecretInfo&) = default;
};

// Lets a program reject a name before it asks its user for the value.
Result<void> check_secret_name(const std::string& name);

// The scope of a grant. Default: the whole cluster.
struct GrantOptions {
  std::string role{};                // Only this role and its subroles. It may end in "*".
  std::string job{};                 // Only this job or framework. It may end in "*".
  std::vector<std::string> users{};  // For "run-as": only these users of the machines.
  CLUSTER_FIELDS(role, job, users)
};

struct TokenInfo {
  std::string id{};  // It is not secret.
  std::string principal{};
  std::vector<std::string> groups{};
  std::string description{};
  WallTime created_at{};
  std::string created_by{};
  WallTime expires_at{};
  CLUSTER_FIELDS(id, principal, groups, description, created_at, created_by, expires_at)
  friend bool operator==(const TokenInfo&, const TokenInfo&) = default;
};

struct TokenOptions {
  std::string principal{};  // Default: the caller.
  std::vector<std::string> groups{};
  Duration lifetime = std::chrono::hours(720);  // From one second to ten years.
  std::string description{};
  CLUSTER_FIELDS(principal, groups, lifetime, description)
};

struct NewToken {
  std::string id{};
  std::string principal{};
  std::string token{};  // The secret text. The masters store only its hash.
  // Clients of the ECS API use this as their access key id, and `token` as their secret key. It is
  // empty if the leading master has no secrets key.
  std::string aws_access_key_id{};
  CLUSTER_FIELDS(id, principal, token, aws_access_key_id)
  friend bool operator==(const NewToken&, const NewToken&) = default;
};

struct CallerInfo {
  std::string principal{};  // Empty: the caller is anonymous.
  std::vector<std::string> groups{};
  // All grants of the caller are limited to this project, so it suits `Client::with_project`. It is
  // empty for a caller with permissions elsewhere.
  std::string project{};
  CLUSTER_FIELDS(principal, groups, project)
  friend bool operator==(const CallerInfo&, const CallerInfo&) = default;
};

// The object for which a right is checked. Default: the whole cluster.
struct PermissionOptions {
  std::string role{};
  std::string job{};
  std::string user{};  // Only for "run-as".
  CLUSTER_FIELDS(role, job, user)
};

struct PermissionCheck {
  bool is_allowed = false;
  bool is_enforced = false;  // False: the cluster is insecure, so everybody may do everything.
  std::string reason{};      // Why it is not allowed.
  CLUSTER_FIELDS(is_allowed, is_enforced, reason)
  friend bool operator==(const PermissionCheck&, const PermissionCheck&) = default;
};

struct AuditOptions {
  // Only the latest records that match; with `after`, the earliest. Default: all.
  std::optional<std::uint32_t> limit{};
  std::optional<WallTime> since{};
  std::uint64_t after = 0;  // Only records after this position.
  std::string who{};        // Only records whose author has this text in the name.
  bool only_refused = false;
  bool allow_missing = false;  // Accepts that records after `after` or `since` were evicted.
  CLUSTER_FIELDS(limit, since, after, who, only_refused, allow_missing)
};

}  // namespace cluster
