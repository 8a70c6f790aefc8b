// The calls of `Client::framework_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/agents.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/op.hpp"

namespace cluster {

// The schedulers that are registered with the masters.
class Client::FrameworkApi {
 public:
  explicit FrameworkApi(Client client) : client_(std::move(client)) {}

  // Lists the frameworks with the resources that they use.
  Op<std::vector<FrameworkInfo>> list() const;
  // Kills the framework's tasks and rejects its scheduler from now on.
  Op<void> remove(std::string framework, ChangeOptions options = {}) const;
  // Waits until the framework has no open tasks, or is no longer listed.
  Op<void> wait_for_tasks(std::string framework) const;

 private:
  Client client_;
};

inline Client::FrameworkApi Client::framework_api() const { return FrameworkApi(*this); }

}  // namespace cluster
