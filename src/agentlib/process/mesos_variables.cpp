#include "agentlib/process/mesos_variables.hpp"

#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "base/task/app_task_id.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t listed_ports_max = 100;

class Variables {
 public:
  Variables(const TaskSpec& spec, LaunchOrder& order) : spec_(spec), order_(order) {}

  bool has(const char* name) const { return spec_.command.environment.contains(name); }
  void add(const std::string& name, const std::string& value) {
    if (!spec_.command.environment.contains(name)) order_.environment.push_back(name + "=" + value);
  }

  void add_ports() {
    const std::vector<std::uint64_t> ports =
        mapped_ports(spec_.resources, spec_.settings.network, listed_ports_max);
    if (ports.empty()) return;
    const auto& mapped = spec_.settings.network.ports;
    std::string list;
    for (std::size_t i = 0; i < ports.size(); ++i) {
      const std::string port = std::to_string(ports[i]);
      list += (list.empty() ? "" : ",") + port;
      const PortMapping mapping = i < mapped.size() ? mapped[i] : PortMapping();
      add("PORT_" + (mapping.port == 0 ? port : std::to_string(mapping.port)), port);
      if (!has("MARATHON_APP_RESOURCE_CPUS")) add_endpoint(mapping, port);
    }
    add("PORT", std::to_string(ports.front()));
    add("PORTS", list);
  }

 private:
  // Only pods have endpoints. Only apps know their resources.
  void add_endpoint(const PortMapping& mapping, const std::string& outside) {
    if (mapping.name.empty()) return;
    const std::string name = upper_case(mapping.name);
    const bool is_shared = spec_.settings.network.mode == NetworkMode::host;
    const std::string inside = mapping.port == 0 ? outside : std::to_string(mapping.port);
    add("ENDPOINT_" + name, is_shared ? outside : inside);
    add("EP_HOST_" + name, outside);
    add("EP_PORT_" + name, outside);
    add("EP_CONTAINER_" + name, inside);
  }

  const TaskSpec& spec_;
  LaunchOrder& order_;
};

}  // namespace

std::string find_mesos_library() {
  std::vector<std::string> places;
  if (const char* own = std::getenv("MESOS_NATIVE_JAVA_LIBRARY")) places.emplace_back(own);
  utsname machine{};
  ::uname(&machine);
  const std::string folder = std::string("/") + machine.machine + "-linux-gnu";
  for (const char* root : {"/usr/local/lib", "/usr/lib"}) {
    for (const std::string& inner : {std::string("/jni"), folder + "/jni", std::string()}) {
      places.push_back(root + inner + "/libmesos.so");
    }
  }
  const auto found = std::ranges::find_if(
      places, [](const std::string& path) { return ::access(path.c_str(), R_OK) == 0; });
  return found == places.end() ? std::string() : *found;
}

void add_mesos_sandbox(const LaunchOrder& order, std::vector<MountPlan>& mounts) {
  const std::string told = std::string("MESOS_SANDBOX=") + mesos_sandbox_in_image;
  if (std::ranges::find(order.environment, told) == order.environment.end()) return;
  const std::string one = std::string(sandbox_in_image) + "/";
  const std::string other = std::string(mesos_sandbox_in_image) + "/";
  std::vector<MountPlan> copies;
  for (const MountPlan& volume : mounts) {
    if (volume.type != "bind") continue;
    MountPlan copy = volume;
    if (volume.target.starts_with(one)) {
      copy.target.replace(0, one.size(), other);
    } else if (volume.target.starts_with(other)) {
      copy.target.replace(0, other.size(), one);
    } else {
      continue;
    }
    copies.push_back(std::move(copy));
  }
  mounts.insert(mounts.begin(), {.target = mesos_sandbox_in_image, .source = order.sandbox});
  mounts.insert(mounts.end(), copies.begin(), copies.end());
}

void add_mesos_variables(const TaskSpec& spec, const MesosMachine& machine, LaunchOrder& order) {
  Variables variables(spec, order);
  const bool is_of_marathon = variables.has("MARATHON_APP_ID");
  if (!is_of_marathon && !variables.has("MESOS_FRAMEWORK_ID")) return;
  const bool has_image = !spec.settings.image.empty();
  const std::string sandbox = has_image ? mesos_sandbox_in_image : order.sandbox;
  for (const char* name : {"MESOS_SANDBOX", "MESOS_DIRECTORY"}) variables.add(name, sandbox);
  if (!machine.library.empty() && !has_image) {
    variables.add("MESOS_NATIVE_JAVA_LIBRARY", machine.library);
    variables.add("MESOS_NATIVE_LIBRARY", machine.library);
  }
  if (!is_of_marathon) return;
  variables.add("HOST", machine.hostname);
  variables.add("MESOS_TASK_ID",
                variables.has("CLUSTER_SERVICE") ? app_task_id(spec.id) : spec.id.value());
  variables.add_ports();
}

}  // namespace cluster::agentlib
