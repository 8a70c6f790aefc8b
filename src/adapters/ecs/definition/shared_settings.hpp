// Reads what the containers of a task share here: the network and the volumes. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/ecs/definition/fields.hpp"
#include "adapters/json/field_reader.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::ecs {

using DefinitionFields = FieldReader<definition_fields>;
using ContainerFields = FieldReader<container_fields>;

// Reads a list of objects that have two fields, such as `name` and `value`.
std::map<std::string, std::string> pairs_of(ObjectReader&, std::string_view list,
                                            std::string_view key, std::string_view value);

class SharedSettings {
 public:
  SharedSettings(DefinitionFields&, StageSpec&);
  void add(ContainerFields&, Findings& objections);
  void finish();
  const std::map<std::string, VolumeMount>& volumes() const { return volumes_; }
  const std::vector<std::string>& required_volumes() const { return required_volumes_; }

 private:
  void read_volume(const Json&, const std::string& place, Findings&);

  StageSpec& stage_;
  TaskSettings& settings_;
  std::string mode_;
  std::map<std::string, VolumeMount> volumes_;
  std::vector<std::string> required_volumes_;
};

}  // namespace cluster::ecs
