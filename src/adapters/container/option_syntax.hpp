// The text forms of `docker run`, which Compose, Nomad, Marathon, Aurora and Mesos also use.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "adapters/container/container_options.hpp"

namespace cluster::container {

// `apply_options` validates the results of these two.
Device parse_device(std::string_view text);         // "SOURCE[:TARGET][:PERMISSIONS]"
HostEntry parse_host_entry(std::string_view text);  // "NAME:ADDRESS" or "NAME=ADDRESS"

// Parses "SOFT[:HARD]", where -1 means unlimited.
std::optional<Ulimit> parse_ulimit(std::string name, std::string_view text);

struct ParameterLoss {
  Severity severity{};
  std::string what{};
  bool is_unknown = false;  // The key is the cause, and not the value.
};

// Reads the option `--key=value` of `docker run`. Those that need no conversion, such as `user`, go
// directly into `settings` and `environment`.
std::optional<ParameterLoss> read_run_parameter(const std::string& key, const std::string& value,
                                                ContainerOptions&, TaskSettings& settings,
                                                std::map<std::string, std::string>& environment);

}  // namespace cluster::container
