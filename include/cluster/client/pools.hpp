// Node pools, which add and remove machines as tasks need them. docs/operations/pools.md is their
// guide.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct PoolMachineType {
  std::string name{};
  std::string resources{};  // "cpus:4;mem:16GiB". The first machine that joins corrects this.
  double price = 1;         // Per hour, in the same currency in all pools.
  std::map<std::string, std::string> attributes{};  // These override those of the pool.
  std::map<std::string, std::string> settings{};    // These override those of the pool.
  CLUSTER_FIELDS(name, resources, price, attributes, settings)
  friend bool operator==(const PoolMachineType&, const PoolMachineType&) = default;
};

struct PoolSpec {
  std::string name{};
  std::string provider{};  // The name of a provider that is installed on the masters: "ec2".
  std::vector<PoolMachineType> types{};
  std::uint32_t machines_min = 0;
  std::uint32_t machines_max = 10;
  std::map<std::string, std::string> attributes{};  // Each agent of the pool has these.
  std::map<std::string, std::string> settings{};    // The provider gets these. They are not secret.
  Duration idle_max = std::chrono::minutes(2);  // A machine is removed if it is spare for so long.
  Duration join_timeout = std::chrono::minutes(10);  // A machine that takes longer is deleted.
  // Limits how long the files of an ended batch keep their machine if no other agent can take them.
  // By default, outputs keep it until they are downloaded or their job expires.
  std::optional<Duration> keep_outputs{};
  bool consolidate = true;      // False: only empty machines are removed.
  bool keep_host_paths = true;  // False: files in host paths are deleted with a spare machine.

  // Parses a pool file in TOML or JSON. Errors begin with the file's name.
  static Result<PoolSpec> parse(std::string_view text, std::string_view file_name = "pool");

  CLUSTER_FIELDS(name, provider, types, machines_min, machines_max, attributes, settings, idle_max,
                 join_timeout, keep_outputs, consolidate, keep_host_paths)
  friend bool operator==(const PoolSpec&, const PoolSpec&) = default;
};

enum class PoolMachineState : std::uint8_t {
  requested = 0,  // The intent is committed, and the provider has not confirmed the machine.
  created = 1,
  joined = 2,
  cordoned = 3,  // It gets no new tasks, but returns to service if tasks need it.
  draining = 4,
  deleting = 5,
  deleted = 6,
  unknown = 7,  // It has the pool's tags, but may belong to a copy of this cluster.
};
template <>
struct Words<PoolMachineState> {
  static constexpr std::array<std::string_view, 8> all{
      "requested", "created", "joined", "cordoned", "draining", "deleting", "deleted", "unknown"};
};

struct PoolMachineInfo {
  std::string id{};  // This is also its tag at the provider.
  std::string type{};
  PoolMachineState state = PoolMachineState::requested;
  WallTime since{};  // When it entered this state.
  double price = 0;
  std::string provider_id{};
  std::string agent{};   // Empty: it has not joined.
  std::string reason{};  // Why it was added.
  std::string status{};  // Why it cannot be removed, or why it is being removed.
  CLUSTER_FIELDS(id, type, state, since, price, provider_id, agent, reason, status)
  friend bool operator==(const PoolMachineInfo&, const PoolMachineInfo&) = default;
};

enum class PoolState : std::uint8_t {
  active = 0,
  paused = 1,  // It creates, drains and deletes nothing.
  removing = 2,
};
template <>
struct Words<PoolState> {
  static constexpr std::array<std::string_view, 3> all{"active", "paused", "removing"};
};

struct PoolInfo {
  PoolSpec spec{};
  PoolState state = PoolState::active;
  std::vector<PoolMachineInfo> machines{};  // Deleted machines are left out.
  double cost_per_hour = 0;
  std::vector<std::string> problems{};  // The provider's errors, and unavailable types.
  std::vector<std::string> drained{};   // It adds no machine with these attributes: "cloud=a".
  bool is_full = false;                 // Tasks wait because of `machines_max`.
  bool is_settled = false;  // The leader has acted on the spec, and no machine comes or goes.
  std::uint64_t revision = 0;
  CLUSTER_FIELDS(spec, state, machines, cost_per_hour, problems, drained, is_full, is_settled,
                 revision)
  friend bool operator==(const PoolInfo&, const PoolInfo&) = default;
};

struct DrainAgentsOptions {
  // Drains each agent as `AgentApi::drain` does, for machines that will return with their data.
  bool keep_volumes = false;
  bool force = false;  // Leaves all volumes behind except those of ordered instances.
  // As in `ChangeOptions`.
  std::string idempotency_key{};
  Duration deadline{};  // Tasks of batches may run for this long.
  CLUSTER_FIELDS(keep_volumes, force, idempotency_key, deadline)
};

}  // namespace cluster
