#include "agentlib/network/task_link.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>
#include <vector>

#include "agentlib/container/network_options.hpp"
#include "agentlib/container/network_plugins.hpp"
#include "agentlib/network/router_handle.hpp"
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
