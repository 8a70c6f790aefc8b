// The JSON bodies that change_json.cpp reads. Their schemas in OpenAPI are derived from them.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "master/operator/access.hpp"

namespace cluster::gateway {

inline constexpr std::uint32_t not_given = std::numeric_limits<std::uint32_t>::max();

struct ScaleBody {
  std::uint32_t instances = not_given;
  CLUSTER_FIELDS(instances)
};
struct RetryBody {
  std::string stage{};
  std::vector<std::string> only{};
  std::vector<std::string> inputs{};
  std::vector<std::uint32_t> indexes{};
  std::string resources{};
  std::optional<std::string> file{};
  std::map<std::string, std::string> parameters{};
  CLUSTER_FIELDS(stage, only, inputs, indexes, resources, file, parameters)
};
struct RollbackBody {
  std::uint32_t version = 0;
  CLUSTER_FIELDS(version)
};
struct WeightBody {
  double weight = 0;
  CLUSTER_FIELDS(weight)
};
struct QuotaBody {
  // Texts such as "cpus:40;mem:64GiB". What is missing stays as it is.
  std::optional<std::string> guarantee{};
  std::optional<std::string> limit{};
  bool force = false;
  bool keep_others = false;
  CLUSTER_FIELDS(guarantee, limit, force, keep_others)
};
struct TokenBody {
  std::string principal{};
  std::vector<std::string> groups{};
  Duration lifetime = operators::own_token_lifetime_max;
  std::string description{};
  CLUSTER_FIELDS(principal, groups, lifetime, description)
};
struct GrantBody {
  std::string principal{};
  std::string role{};
  std::string job{};
  std::vector<std::string> rights{};
  std::vector<std::string> users{};
  CLUSTER_FIELDS(principal, role, job, rights, users)
};

}  // namespace cluster::gateway
