// A `MachineProvider` creates and deletes the machines of node pools (docs/operations/pools.md).
// Give the same ones to all members in `NodeOptions::machine_providers`; only the leader calls
// them.
//
// Threads: each call has its own thread and may block, and several run at once. A call must return
// soon after its stop token is requested, which happens after a minute and when the node closes.
#pragma once

#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/result.hpp"

namespace cluster {

struct MachineRequest {
  // A provider stores these three as tags, atomically with the creation. `list` gets no `machine`.
  std::string cluster{};
  std::string pool{};
  std::string machine{};
  // Operators set these through the API, so never take a command or a local path from them.
  std::map<std::string, std::string> settings{};
  std::string provider_id{};  // Only `remove` gets this.

  // Only `create` gets the following.
  std::string type{};
  std::map<std::string, std::string> type_settings{};  // These override `settings`.
  std::string resources{};
  std::map<std::string, std::string> attributes{};  // The machine's agent must have all of these.
  std::vector<std::string> masters{};               // HOST:PORT
  std::string join_token{};  // It can be used once. Empty: the cluster has no CA of its own.
  CLUSTER_FIELDS(cluster, pool, machine, settings, provider_id, type, type_settings, resources,
                 attributes, masters, join_token)
};

struct ProvidedMachine {
  std::string machine{};  // The tag.
  std::string provider_id{};
  bool is_interrupted = false;  // The provider will reclaim it soon.
  bool is_stopped = false;      // It is powered off, but has its disks.
  bool has_ended = false;       // It no longer exists. Listing such machines is optional.
  std::string reason{};         // Why it has stopped or ended.
  CLUSTER_FIELDS(machine, provider_id, is_interrupted | named("interrupted"),
                 is_stopped | named("stopped"), has_ended, reason)
};

// Each call may fail with `overloaded` if it was throttled and has changed nothing.
class MachineProvider {
 public:
  virtual ~MachineProvider() = default;

  // Starts a machine, and returns the provider's id without waiting for it to boot. `insufficient`
  // means that the type is sold out, and `invalid_argument` that the request was rejected. After
  // any other error, the machine may exist. Only a throttled call is repeated for a `machine`.
  virtual Result<std::string> create(const MachineRequest&, const std::stop_token&) = 0;
  // Returns all machines with the tags `cluster` and `pool`, including stopped ones, or fails.
  virtual Result<std::vector<ProvidedMachine>> list(const MachineRequest&,
                                                    const std::stop_token&) = 0;
  // Deletes a machine with its disks. It also succeeds if the machine does not exist.
  virtual Result<void> remove(const MachineRequest&, const std::stop_token&) = 0;
};

// Returns a provider that runs the program `name` in the first of these directories that has it, or
// null. The program gets the environment of this process.
std::shared_ptr<MachineProvider> find_provider_program(const std::string& name,
                                                       const std::vector<std::string>& directories);

}  // namespace cluster
