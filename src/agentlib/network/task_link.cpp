#include "agentlib/network/task_link.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>
#include <vector>

#include "agentlib/container/network_options.hpp"
#include "agentlib/container/network_plugins.hpp"
#include "agentlib/network/guard_setup.hpp"
#include "agentlib/network/router_handle.hpp"
#include "api/model/host_ports.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::agentlib {
namespace {

// The file may describe a router that has ended with an earlier agent.
bool is_status_current(const NetworkStatus& status) {
  if (status.router.empty()) return true;
  const auto router = RouterHandle::find(status.router_directory);
  return router && router->name() == status.router;
}

// Returns an empty text if the task has no mapped ports that need rules.
std::string gate_request(const TaskSpec& task, const std::vector<PortMapping>& closed) {
  std::string text;
  if (const auto address = address_of_task(task)) {
    if (!task.job || is_app_with_host_ports(task.command, task.settings))
      put_field(text, "address", std::to_string(address->address));
    return text;
  }
  const NetworkSettings& network = task.settings.network;
  for (const std::uint64_t port : mapped_ports(task.resources, network, network.ports.size())) {
    const bool is_closed = std::ranges::count(closed, port, &PortMapping::port) > 0;
    put_field(text, is_closed ? "private" : "open", std::to_string(port));
  }
  return text;
}

}  // namespace

std::string device_name(std::string_view prefix, std::uint32_t address) {
  return fmt::format("{}{:08x}", prefix, address);
}

NetworkStatus read_network_status(const std::string& directory) {
  NetworkStatus status;
  const std::string text = read_file(directory + "/" + network_status_file).value_or("");
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    if (name == "mtu") parse_number(value, status.mtu);
    if (name == "task") status.tasks.emplace(value);
    if (name == "problem") status.problem = value;
    if (name == "router") status.router = value;
    if (name == "router_directory") status.router_directory = value;
    if (name == "machine") status.machine = value;
    if (name == "range") status.range = value;
  }
  return status;
}

std::string encode(const NetworkStatus& status) {
  std::string out;
  put_field(out, "mtu", std::to_string(status.mtu));
  put_field(out, "problem", status.problem);
  put_field(out, "router", status.router);
  put_field(out, "router_directory", status.router_directory);
  put_field(out, "machine", status.machine);
  put_field(out, "range", status.range);
  for (const std::string& task : status.tasks) put_field(out, "task", task);
  return out;
}

std::string status_entry(std::uint32_t address, const std::string& project) {
  return task_address_text(address) + " " + project;
}

Result<void> await_task_network(const std::string& directory, const TaskSpec& task,
                                const std::stop_token& cancel) {
  using namespace std::chrono_literals;
  const auto address = address_of_task(task);
  if (!address) return {};
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  for (auto pause = 2ms; !cancel.stop_requested(); pause = std::min(2 * pause, 100ms)) {
    const NetworkStatus status = read_network_status(directory);
    if (status.tasks.contains(status_entry(address->address, task.settings.project)) &&
        is_status_current(status))
      return {};
    if (!status.problem.empty()) return Error{Errc::unsupported, "network: " + status.problem};
    if (std::chrono::steady_clock::now() >= deadline) {
      return Error{Errc::unreachable,
                   "network: the masters have not sent the rules for " + address->text()};
    }
    std::this_thread::sleep_for(pause);
  }
  return Error{Errc::cancelled, "the preparation was cancelled"};
}

Result<void> await_port_gate(const std::string& agent_directory, const NetworkContext& context,
                             const TaskKey& key, const TaskSpec& task,
                             const std::stop_token& cancel) {
  using namespace std::chrono_literals;
  const auto label = task.labels.find(private_ports_label);
  if (!is_private_network(task.settings.network.mode) || (task.job && label == task.labels.end()) ||
      !expects_guard_news(agent_directory))
    return {};
  std::vector<PortMapping> closed;
  if (task.job && context.is_isolating && !address_of_task(task))
    closed = parse_extra_ports(label->second);
  const bool is_root = ::geteuid() == 0;
  if (!is_root || !has_program("nft")) {
    if (closed.empty() || (!is_root && context.host_address.starts_with("127."))) return {};
    return Error{Errc::unsupported,
                 "network: this agent cannot keep other machines from the task's ports; install "
                 "nftables and iproute2 (see network.internal in `cluster agents --features`), or "
                 "open the ports to all with `publish` or `host_port`"};
  }
  const std::string text = gate_request(task, closed);
  if (text.empty()) return {};
  const std::string directory = gate_directory(agent_directory);
  const std::string name = gate_file(key) + gate_request_suffix;
  const std::string path = directory + "/" + name;
  ::mkdir(context.directory.c_str(), 0700);
  ::mkdir(directory.c_str(), 0700);
  if (const int error = write_file(directory, name, text, {}))
    return Error{Errc::storage, "cannot write to " + directory + ": " + std::strerror(error)};
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  while (::access(path.c_str(), F_OK) == 0) {
    if (cancel.stop_requested()) return Error{Errc::cancelled, "the preparation was cancelled"};
    if (std::chrono::steady_clock::now() >= deadline) {
      return Error{Errc::unsupported,
                   "network: the rules for the task's ports are missing; the agent's log says why"};
    }
    std::this_thread::sleep_for(10ms);
  }
  return {};
}

NetworkPlugin veth_plugin(const std::string& directory, const SubnetAddress& address) {
  const NetworkStatus status = read_network_status(directory);
  return {.program = find_program(veth_program),
          .config =
              fmt::format("{} {} {} {} {} {}", device_name(task_device_prefix, address.address),
                          task_address_text(address.address), task_address_text(address.gateway()),
                          status.mtu, status.router, status.router_directory)};
}

Result<void> map_extra_ports(TaskSpec& task, std::string_view exposed, const std::string& run) {
  NetworkSettings& network = task.settings.network;
  const std::uint64_t held = count_ports(task.resources);
  if (network.mode != NetworkMode::cluster || (address_of_task(task) && ::geteuid() == 0) ||
      held <= network.ports.size()) {
    return {};
  }
  std::vector<PortMapping> extra = extra_ports(network, exposed);
  extra.resize(std::min<std::uint64_t>(extra.size(), held - network.ports.size()));
  network.ports.insert(network.ports.end(), extra.begin(), extra.end());
  const int error = write_file(run, extra_ports_file, extra_ports_text(extra), {});
  if (error == 0) return {};
  return Error{Errc::storage, "cannot write to " + run + ": " + std::strerror(error)};
}

}  // namespace cluster::agentlib
