// The optional APIs through which the clients of Docker, Amazon ECS and DC/OS use the cluster
// (docs/reference/docker-ecs-dcos.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"

namespace cluster {

struct OptionalApiOptions {
  // Default: the present port, or else the API's usual one, or a free one above that.
  std::uint32_t port = 0;
  // For "dcos": a directory with Universe packages on every master. Empty removes it.
  std::optional<std::string> packages{};
  CLUSTER_FIELDS(port, packages)
};

struct OptionalApiInfo {
  std::string name{};  // "docker", "ecs" or "dcos"
  bool is_enabled = false;
  std::uint32_t port = 0;
  std::vector<std::string> urls{};                   // Masters serve it here.
  std::map<std::string, std::string> environment{};  // These variables point clients to it.
  std::vector<std::string> problems{};               // They say why a master does not serve it.
  CLUSTER_FIELDS(name, is_enabled, port, urls, environment, problems)
};

}  // namespace cluster
