// Defines the rights, the grants that give them, and the tokens that prove who a caller is. Pure.
//
// A cluster without stored grants belongs to its owner alone (`is_owner_name`). Otherwise one grant
// always gives somebody the right `permissions` for the whole cluster.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/access_records.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The names in `to_string` appear in grants, commands and errors.
enum class Right : std::uint8_t {
  view = 0,          // See the cluster, its jobs and its tasks.
  output = 1,        // Read the output and the files of tasks.
  run = 2,           // Submit, change and stop jobs.
  run_as = 3,        // Run tasks as a named user of the agents.
  kill = 4,          // Kill tasks.
  exec = 5,          // Run commands in tasks, attach to them, and write their files.
  framework = 6,     // Register, replace and remove frameworks.
  keys = 7,          // Read and change the users' keys.
  secrets = 8,       // Store secrets, and use them in tasks.
  agents = 9,        // Drain agents, declare them gone, and set the weights and quotas of roles.
  members = 10,      // Change the masters, and back them up.
  permissions = 11,  // Change grants and tokens.
  host = 12,         // Run and enter tasks that have privileges on their machine.
  ingress = 13       // Read all routes, and share ACME certificates with other ingresses.
};
inline constexpr std::size_t right_count = 14;
constexpr Right last_value(Right) { return Right::ingress; }

std::string_view to_string(Right);

// A set of rights.
class Rights {
 public:
  constexpr Rights() = default;
  constexpr bool has(Right right) const { return (bits_ >> static_cast<unsigned>(right) & 1) != 0; }
  constexpr void add(Right right) { bits_ |= 1u << static_cast<unsigned>(right); }
  constexpr void add(Rights others) { bits_ |= others.bits_; }
  constexpr bool empty() const { return bits_ == 0; }
  friend constexpr bool operator==(Rights, Rights) = default;

 private:
  std::uint32_t bits_ = 0;
};

// Returns the rights with this name: that of one right, or "viewer", "developer", "operator" or
// "admin". None for an unknown name.
Rights rights_named(std::string_view name);

// "alice", or "alice role=web job=front-*".
std::string grant_id(const GrantRecord&);

// A grant for the whole cluster that includes the right `permissions`.
bool is_for_permissions(const GrantRecord&);

// True if masters know one of these rights only from format 11 of the state on.
bool has_right_of_format_11(const std::vector<std::string>& rights);

// Returns what is wrong with the grant, or "".
std::string problem_of(const GrantRecord&);

// A token proves that its holder is a principal. Only the hash of its secret part is stored.
struct TokenRecord {
  std::string id;  // Public: the middle part of the token.
  std::string principal;
  std::vector<std::string> groups;  // "web-team"
  std::array<std::uint8_t, 32> hash{};
  std::string description;
  WallTime made_at{};
  WallTime expires_at{};
  std::string made_by;  // As `who` in the audit trail.

  CLUSTER_FIELDS(id, principal, groups, hash, description, made_at, expires_at, made_by)
  friend bool operator==(const TokenRecord&, const TokenRecord&) = default;
};

// Returns what is wrong with the token, or "".
std::string problem_of(const TokenRecord&);

// Names the object of a request: the role, job or user that it concerns.
struct AccessObject {
  std::string role{};  // The role of a task, job or framework.
  std::string job{};   // The id of the job, or of the framework if it is not a job's.
  std::string user{};  // Only for `run_as`.
  // With a role: tells a job, service or schedule from a framework, which has no versions and runs.
  // Messages do not have it.
  bool is_job = false;

  CLUSTER_FIELDS(role, job, user)
  friend bool operator==(const AccessObject&, const AccessObject&) = default;
};

// A task that calls with its own token has its submitter's grants within these limits.
struct TaskScope {
  TaskId task{};
  JobId job{};
  std::string project{};  // It is "default" for the default project.
  std::string role{};  // Teams share the default project, so there the job's role is a limit too.
  Rights rights{};
  std::string submitter{};
  bool is_of_master = false;  // The submitter needs no grants.
  GrantRecord own_grant{};    // The task has it from its project, beside those of its submitter.

  friend bool operator==(const TaskScope&, const TaskScope&) = default;
};

// The sender of a request, as far as the connection shows it.
struct Caller {
  // "alice" from the certificate `cluster:client:alice`; empty: nobody has logged in.
  std::string name{};
  std::vector<std::string> groups{};
  std::string token{};            // If it is not empty, it decides who the caller is.
  std::string from{};             // The address, for the audit trail.
  bool is_trusted = false;        // A master, or the account that runs the node: may do everything.
  std::vector<NodeId> members{};  // The members that its certificate names.
  // It is set for a task, whose name is "task ID of alice" and whose groups are the submitter's.
  std::optional<TaskScope> workload{};

  friend bool operator==(const Caller&, const Caller&) = default;
};

}  // namespace cluster
