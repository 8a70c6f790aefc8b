#include "agentlib/process/nomad_variables.hpp"

#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "agentlib/container/plan.hpp"
#include "api/model/agent_network.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::agentlib {

void add_nomad_variables(const TaskSpec& spec, const std::string& hostname, LaunchOrder& order) {
  const auto& own = spec.command.environment;
  if (!own.contains("NOMAD_JOB_NAME")) return;
  const auto add = [&](const std::string& name, const std::string& value) {
    if (!own.contains(name)) order.environment.push_back(name + "=" + value);
  };
  add("NOMAD_ALLOC_ID", spec.id.value());
  add("NOMAD_SHORT_ALLOC_ID", spec.id.value());
  add("NOMAD_ALLOC_INDEX", std::to_string(spec.job ? spec.job->index : 0));
  const std::string sandbox = spec.settings.image.empty() ? order.sandbox : sandbox_in_image;
  for (const auto& [name, folder] :
       {std::pair{"NOMAD_TASK_DIR", "/local"}, std::pair{"NOMAD_ALLOC_DIR", "/alloc"},
        std::pair{"NOMAD_SECRETS_DIR", "/secrets"}}) {
    add(name, sandbox + folder);
    std::error_code ignored;  // Whoever needs the folder will say so.
    std::filesystem::create_directory(order.sandbox + folder, ignored);
  }
  const NetworkSettings& network = spec.settings.network;
  const bool is_private = is_private_network(network.mode);
  // A task with an address of its own has no open ports on its machine, except without root.
  const auto label = spec.labels.find(task_address_label);
  const bool has_address = label != spec.labels.end() && ::geteuid() == 0;
  const std::string host =
      has_address ? label->second.substr(0, label->second.find('/')) : hostname;
  const auto ports = mapped_ports(spec.resources, network, network.ports.size());
  for (std::size_t i = 0; i < ports.size(); ++i) {
    const PortMapping& port = network.ports[i];
    if (port.name.empty()) continue;
    std::string outside = std::to_string(ports[i]);
    const std::string inside = is_private && port.port != 0 ? std::to_string(port.port) : outside;
    if (has_address) outside = inside;
    add("NOMAD_PORT_" + port.name, inside);
    add("NOMAD_HOST_PORT_" + port.name, outside);
    for (const std::string begin : {"NOMAD_", "NOMAD_HOST_"}) {
      add(begin + "IP_" + port.name, host);
      add(begin + "ADDR_" + port.name, host + ":" + outside);
    }
  }
}

}  // namespace cluster::agentlib
