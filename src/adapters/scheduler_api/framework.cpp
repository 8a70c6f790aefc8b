#include "adapters/scheduler_api/framework.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include "adapters/marathon/task_metadata.hpp"
#include "adapters/mesos/ids.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::gateway {
namespace {

constexpr double failover_seconds_max = 100.0 * 365 * 24 * 3600;

std::string problem_of_role(const std::string& role) {
  if (role == "*") return {};
  if (role.empty()) return "Role cannot be the empty string";
  if (role.starts_with('/')) return "Role '" + role + "' cannot start with a slash";
  if (role.ends_with('/')) return "Role '" + role + "' cannot end with a slash";
  for (std::size_t at = 0; at <= role.size();) {
    const std::size_t end = std::min(role.find('/', at), role.size());
    const std::string part = role.substr(at, end - at);
    at = end + 1;
    if (part.empty()) return "Role '" + role + "' cannot contain two adjacent slashes";
    if (part == "." || part == ".." || part == "*" || part.starts_with('-')) {
      return "Role '" + role + "' cannot have the part '" + part + "'";
    }
    if (part.find_first_of("\x09\x0a\x0b\x0c\x0d\x20\x7f\\") != std::string::npos) {
      return "Role '" + role + "' cannot contain backspace, whitespace or backslash";
    }
  }
  return {};
}

}  // namespace

FrameworkTraits traits_of(const mesos::FrameworkInfo& framework) {
  using Capability = mesos::FrameworkInfo::Capability;
  FrameworkTraits traits;
  for (const auto& capability : framework.capabilities()) {
    switch (capability.type()) {
      case Capability::MULTI_ROLE: traits.is_multi_role = true; break;
      case Capability::PARTITION_AWARE: traits.is_partition_aware = true; break;
      case Capability::TASK_KILLING_STATE: traits.knows_killing = true; break;
      case Capability::RESERVATION_REFINEMENT: traits.refines_reservations = true; break;
      case Capability::GPU_RESOURCES: traits.takes_gpus = true; break;
      case Capability::SHARED_RESOURCES: traits.takes_shared_volumes = true; break;
      case Capability::REVOCABLE_RESOURCES: traits.takes_revocable = true; break;
      default: break;  // There is nothing that the others would get.
    }
  }
  if (traits.is_multi_role) {
    traits.roles.assign(framework.roles().begin(), framework.roles().end());
  } else {
    traits.roles = {framework.role().empty() ? "*" : framework.role()};
  }
  return traits;
}

std::string problem_of(const mesos::FrameworkInfo& framework) {
  const FrameworkTraits traits = traits_of(framework);
  if (traits.is_multi_role && framework.has_role()) {
    return "'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable";
  }
  if (!traits.is_multi_role && framework.roles_size() > 0) {
    return "'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable";
  }
  std::set<std::string> seen;
  for (const std::string& role : traits.roles) {
    if (std::string problem = problem_of_role(role); !problem.empty()) {
      return "'FrameworkInfo.role' is not a valid role: " + problem;
    }
    if (!seen.insert(role).second) {
      return "'FrameworkInfo.roles' contains duplicate items: " + role;
    }
  }
  const double timeout = framework.failover_timeout();
  if (!(timeout >= 0)) return "The framework failover_timeout is invalid: it must be from 0 on";
  const std::string& id = framework.id().value();
  if (id.empty()) return {};
  if (id == marathon::apps_framework().value())
    return "FrameworkID '" + id + "' belongs to the cluster's Marathon API; choose another";
  if (std::string problem = mesos::problem_of_id("FrameworkID", id); !problem.empty()) {
    return problem;
  }
  return mesos::to_cluster_id(id).size() <= rules::framework_id_length_max
             ? ""
             : "FrameworkID '" + id + "' is too long for this cluster";
}

wire::Subscribe to_subscribe(const mesos::FrameworkInfo& framework) {
  const double seconds = std::min(framework.failover_timeout(), failover_seconds_max);
  mesos::FrameworkInfo info = framework;
  info.clear_id();  // The record has it.
  return {.framework = FrameworkId(mesos::to_cluster_id(framework.id().value())),
          .name = framework.name().empty() ? "unnamed" : framework.name(),
          .failover_timeout = Duration(std::llround(seconds * 1e6)),
          .info = Bytes(info.SerializePartialAsString()),
          .takes_reserved = true,
          .leaves_revocable = !traits_of(framework).takes_revocable};
}

}  // namespace cluster::gateway
