// Merges what ECS sets for each container, but the containers of a task share here: network,
// volumes, secrets and privileges. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "adapters/ecs/definition/fields.hpp"
#include "adapters/marathon/field_reader.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::ecs {

using DefinitionFields = marathon::FieldReader<definition_fields>;
using ContainerFields = marathon::FieldReader<container_fields>;

// Reads a list of objects that have two fields, such as `name` and `value`.
std::map<std::string, std::string> pairs_of(marathon::ObjectReader&, std::string_view list,
                                            std::string_view key, std::string_view value);

class SharedSettings {
 public:
  SharedSettings(DefinitionFields&, StageSpec&);
  void add(ContainerFields&);
  void finish();

 private:
  void read_volume(const marathon::Json&, const std::string& place, marathon::Findings&);
  void add_network(ContainerFields&);
  void add_mounts(ContainerFields&);
  void mount(VolumeMount, marathon::ObjectReader&);
  void add_secrets(ContainerFields&);
  void add_privileges(ContainerFields&);
  void add_linux_parameters(ContainerFields&);

  StageSpec& stage_;
  TaskSettings& settings_;
  std::string mode_;
  std::map<std::string, VolumeMount> volumes_;
  std::optional<bool> is_privileged_;
  std::optional<bool> is_read_only_;
};

}  // namespace cluster::ecs
