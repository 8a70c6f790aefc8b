// The calls of `Client::pool_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Node pools, which add and remove machines.
class Client::PoolApi {
 public:
  explicit PoolApi(Client client) : client_(std::move(client)) {}

  // Creates or replaces a node pool. Machines that exist keep their type and settings.
  Op<PoolInfo> set(PoolSpec pool, ChangeOptions options = {}) const;
  // Lists the node pools by name, with their machines.
  Op<std::vector<PoolInfo>> list() const;
  // Yields an entry of `list`, or fails with `not_found`.
  Op<PoolInfo> get(std::string name) const;
  // Stops the pool from adding and removing machines.
  Op<PoolInfo> pause(std::string name, ChangeOptions options = {}) const;
  // Continues a pool that an operator or a restore of the masters has paused.
  Op<PoolInfo> resume(std::string name, ChangeOptions options = {}) const;
  // Begins to drain and delete all machines; the pool ends with the last one. `force` forgets the
  // pool at once, and leaves its machines running.
  Op<void> remove(std::string name, ChangeOptions options = {}) const;
  // Begins to drain and delete a machine. `force` deletes it at once, with its tasks and volumes.
  Op<void> remove_machine(std::string name, std::string machine, ChangeOptions options = {}) const;
  // Waits until the pool `is_settled` or does not exist. Fails with `failed` if it then has
  // problems, or if it is paused before.
  Op<void> wait(std::string name) const;

 private:
  Client client_;
};

inline Client::PoolApi Client::pool_api() const { return PoolApi(*this); }

}  // namespace cluster
