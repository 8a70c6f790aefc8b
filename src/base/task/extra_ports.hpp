// On an agent without the task network, an instance with the mode `cluster` is reachable only at
// mapped ports. So it also gets mappings for ports that `network.ports` does not list: the targets
// of `publish` and of aliases, and its images' EXPOSE.
//
// Only the agent knows the images. The job scheduler therefore reserves spare ports of the machine,
// and the agent reports in the data of the task's status what it has mapped them to.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/resources.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

// Returns `need` with ports for `network.ports` and spare ones, as far as `free` has them.
// The ports for EXPOSE leave `reserve` ports free.
Resources with_spare_ports(const TaskSettings&, const Resources& need, const Resources& free,
                           std::uint64_t reserve);

// Returns the mappings that follow `network.ports`. `exposed` has the form of `extra_ports_text`.
std::vector<PortMapping> extra_ports(const NetworkSettings&, std::string_view exposed);

// "5432/tcp 53/udp". Parsing skips malformed words, and takes "80" as TCP.
std::string extra_ports_text(const std::vector<PortMapping>&);
std::vector<PortMapping> parse_extra_ports(std::string_view);

}  // namespace cluster
