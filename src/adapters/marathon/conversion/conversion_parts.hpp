// The parts of which conversions of apps and pods consist.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/container/container_options.hpp"
#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/fields.hpp"

namespace cluster::marathon {

inline constexpr const char* stop_delay_label = "CLUSTER_STOP_DELAY";

struct Conversion {
  const std::string& service;  // Its name.
  StageSpec& stage;
  ServiceSettings& settings;
  Findings& findings;
  std::map<std::string, std::string> secrets{};  // Marathon's names -> names of the cluster.
  // For each port of the task the port of the machine that it needs; 0: any.
  std::vector<std::uint16_t> machine_ports{};
  bool has_persistent_volume = false;
  std::set<std::uint32_t> assigned_ports{};  // Service ports that no user has chosen.
};

// The fields of apps and pods that say how many instances there are, where they run and how new
// ones replace old ones. `id` is that of the app or pod.
void read_secrets(ObjectReader&, Conversion&);
void read_constraints(ObjectReader&, Conversion&);
void read_backoff(ObjectReader&);
void read_upgrade(ObjectReader&, std::string_view field, Conversion&);
void read_unreachable(ObjectReader&, Conversion&);
void read_roles(ObjectReader&, ObjectReader& placement, Conversion&);
void read_dependencies(ObjectReader&, const std::string& id, Conversion&);

// Reads "environment" or "env": texts, and references to secrets.
void read_environment(ObjectReader&, std::string_view field, std::map<std::string, std::string>& to,
                      Conversion&);
// Adds what Marathon tells each task about its labels.
void add_label_variables(const std::map<std::string, std::string>& labels,
                         std::map<std::string, std::string>& environment);

void read_stop_delay(ObjectReader&, const std::map<std::string, std::string>& labels, Conversion&);
// Publishes the service as the labels of marathon-lb say. Call it when its ports are known.
void read_published(ObjectReader&, const std::map<std::string, std::string>& labels, Conversion&);

// Lets clients use the service's latest port under a number that stays: that of its label VIP_0, or
// else `service_port`, if it is not 0. `port` defines it.
void read_client_port(ObjectReader& port, std::uint32_t service_port, Conversion&);

// Reads "container", "networks", and the definitions of ports.
void read_container(FieldReader<app_fields>&, Conversion&);
void read_parameters(FieldReader<docker_fields>&, container::ContainerOptions&, Conversion&);
void read_downloads(ObjectReader&, std::string_view field, Conversion&);
// Requires these ports of the machine, if any is given.
void require_ports(Conversion&);
// The name of a port as it appears in PORT_<NAME>.
std::string port_name(std::string_view name);

// Reads "healthChecks" and "readinessChecks".
void read_checks(ObjectReader& app, Conversion&);
// Reads "intervalSeconds" and "timeoutSeconds", given their defaults. As for Mesos, an interval of
// 0 is the shortest one, and a timeout of 0 is no limit.
void read_check_times(ObjectReader&, double interval, double timeout, HealthCheck&);

// "128.0", as Marathon writes numbers.
std::string marathon_number(double);

}  // namespace cluster::marathon
