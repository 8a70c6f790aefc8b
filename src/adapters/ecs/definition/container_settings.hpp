// Reads what each container of a task definition has for itself. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "adapters/container/container_options.hpp"
#include "adapters/ecs/definition/shared_settings.hpp"
#include "base/task/exit_rules.hpp"

namespace cluster::ecs {

struct ContainerSettings {
  container::ContainerOptions options{};
  std::vector<VolumeMount> mounts{};
  std::map<std::string, bool> volumes_from{};  // Other containers, and whether it only reads.
  std::vector<SecretUse> secrets{};
  ExitRule exit_rule{};
};

ContainerSettings read_container_settings(ContainerFields&, const SharedSettings&);

// `place` is that of the container's definition.
void report_container_losses(const container::Losses&, const std::string& place, Findings&);

}  // namespace cluster::ecs
