// Reads the fields that containers and services have in common, and reports those that are set but
// not honoured. Pure.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/container/container_options.hpp"
#include "adapters/docker/common/formats.hpp"
#include "adapters/json/object_reader.hpp"
#include "cluster/task.hpp"

namespace cluster::docker {

// False for null, false, 0, "", and lists and objects of only these, which Go sends for unset
// fields.
bool is_really_set(const Json&);
// Warns about those of the fields that are set.
void warn_if_set(ObjectReader&, std::initializer_list<std::string_view> names);

// Returns the notes as warnings, or fails with the refusals. Call `ObjectReader::finish` without
// an argument for each object of `body` first: only the fields that are really set count.
Result<std::vector<std::string>> warnings_of(const Json& body, Findings);

Duration read_nanoseconds(ObjectReader&, std::string_view name, Duration if_zero = {});
Labels read_environment(ObjectReader&);                                     // Env
container::HealthOptions read_health_options(ObjectReader&, CheckPurpose);  // Healthcheck
std::vector<container::Ulimit> read_ulimit_options(ObjectReader&);          // Ulimits

}  // namespace cluster::docker
