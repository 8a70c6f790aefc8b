#include "agentlib/container/network.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "agentlib/container/network_plugins.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* usual_plugin_path = "/opt/cni/bin:/usr/lib/cni:/usr/libexec/cni";

// The network of the mode `bridge`. Tasks reach other machines with the address of their own.
std::string bridge_list(const NetworkContext& context) {
  const std::string mtu = context.mtu == 0 ? "" : " \"mtu\": " + std::to_string(context.mtu) + ",";
  return R"({"cniVersion": "0.4.0", "name": "cluster", "plugins": [
  {"type": "bridge", "bridge": "cluster0", "isGateway": true, "ipMasq": true, "hairpinMode": true,)" +
         mtu + R"(
   "ipam": {"type": "host-local", "ranges": [[{"subnet": ")" +
         context.bridge_range + R"("}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "snat": true, "capabilities": {"portMappings": true}}]})";
}

// Returns the end of the JSON value at `from`, or npos.
std::size_t end_of_value(std::string_view json, std::size_t from) {
  int depth = 0;
  bool is_text = false;
  for (std::size_t i = from; i < json.size(); ++i) {
    const char c = json[i];
    if (is_text) {
      if (c == '\\') ++i;
      if (c == '"') is_text = false;
    } else if (c == '"') {
      is_text = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      if (--depth < 0) return i;  // The end of the object around a number or word.
    } else if (c == ',' && depth == 0) {
      return i;
    }
    if (depth == 0 && (c == '}' || c == ']' || (c == '"' && !is_text))) return i + 1;
  }
  return json.npos;
}

std::string_view trim(std::string_view text) {
  constexpr const char* spaces = " \t\r\n";
  const std::size_t first = text.find_first_not_of(spaces);
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(spaces) - first + 1);
}

// Splits a JSON object into its members, or an array into its elements with empty names.
std::vector<std::pair<std::string_view, std::string_view>> parts_of(std::string_view json) {
  std::vector<std::pair<std::string_view, std::string_view>> parts;
  json = trim(json);
  if (json.size() < 2) return parts;
  const bool is_object = json.front() == '{';
  std::size_t at = 1;
  while (at < json.size()) {
    at = json.find_first_not_of(" \t\r\n,", at);
    if (at == json.npos || json[at] == '}' || json[at] == ']') break;
    std::string_view name;
    if (is_object) {
      const std::size_t end = end_of_value(json, at);
      if (end == json.npos || end < at + 2) return {};
      name = json.substr(at + 1, end - at - 2);
      at = json.find_first_not_of(" \t\r\n:", end);
      if (at == json.npos) return {};
    }
    const std::size_t end = end_of_value(json, at);
    if (end == json.npos || end == at) return {};
    parts.emplace_back(name, trim(json.substr(at, end - at)));
    at = end;
  }
  return parts;
}

std::string_view member(std::string_view json, std::string_view name) {
  for (const auto& [key, value] : parts_of(json)) {
    if (key == name) return value;
  }
  return {};
}

std::string_view text_of(std::string_view value) {
  return value.size() < 2 || value.front() != '"' ? std::string_view()
                                                  : value.substr(1, value.size() - 2);
}

std::vector<PluginConfig> find_network(const NetworkSettings& network,
                                       const NetworkContext& context) {
  if (network.mode != NetworkMode::cni) return plugins_in(bridge_list(context), "cluster");
  std::error_code error;
  for (std::filesystem::directory_iterator at(cni_config_directory, error), end;
       !error && at != end; at.increment(error)) {
    const std::string text = read_file(at->path().string()).value_or(std::string());
    if (auto plugins = plugins_in(text, network.name); !plugins.empty()) return plugins;
  }
  return {};
}

std::string find_plugin(const std::string& type) {
  if (type.find('/') != type.npos) return {};
  std::istringstream directories(plugin_path());
  for (std::string directory; std::getline(directories, directory, ':');) {
    std::string path = directory + "/" + type;
    if (!directory.empty() && ::access(path.c_str(), X_OK) == 0) return path;
  }
  return {};
}

}  // namespace

std::vector<PluginConfig> plugins_in(std::string_view json, std::string_view network) {
  const std::string_view name = member(json, "name");
  if (network.empty() || text_of(name) != network) return {};
  std::string_view version = member(json, "cniVersion");
  if (version.empty()) version = "\"0.4.0\"";
  std::vector<PluginConfig> plugins;
  for (const auto& [key, plugin] : parts_of(member(json, "plugins"))) {
    const std::string_view type = text_of(member(plugin, "type"));
    if (type.empty()) return {};
    plugins.push_back({.type = std::string(type),
                       .config = "{\"cniVersion\":" + std::string(version) + ",\"name\":" +
                                 std::string(name) + "," + std::string(plugin.substr(1))});
  }
  return plugins;
}

Result<std::vector<NetworkPlugin>> network_plugins(const NetworkSettings& network,
                                                   const Resources& resources,
                                                   const NetworkContext& context) {
  const std::vector<PluginConfig> found = find_network(network, context);
  if (found.empty()) {
    return Error{Errc::unsupported,
                 "network: there is no network '" + network.name + "' in " + cni_config_directory};
  }
  const std::vector<std::uint64_t> ports = mapped_ports(resources, network, network.ports.size());
  std::string mappings;
  for (std::size_t i = 0; i < ports.size(); ++i) {
    const PortMapping& port = network.ports[i];
    mappings += std::string(i == 0 ? "" : ",") + "{\"hostPort\":" + std::to_string(ports[i]) +
                ",\"containerPort\":" + std::to_string(port.port == 0 ? ports[i] : port.port) +
                ",\"protocol\":\"" + port.protocol + "\"}";
  }
  std::vector<NetworkPlugin> plugins;
  for (const PluginConfig& one : found) {
    std::string program = find_plugin(one.type);
    if (program.empty()) {
      return Error{Errc::unsupported, "network: the CNI plugin '" + one.type +
                                          "' is not installed; Debian's package is "
                                          "containernetworking-plugins"};
    }
    std::string config = one.config;
    if (!mappings.empty()) {
      config.resize(config.rfind('}'));
      config += ",\"runtimeConfig\":{\"portMappings\":[" + mappings + "]}}";
    }
    plugins.push_back({.program = std::move(program), .config = std::move(config)});
  }
  return plugins;
}

Result<std::vector<NetworkPlugin>> user_network_plugins(const NetworkSettings& network,
                                                        const Resources& resources,
                                                        const NetworkContext& context) {
  const auto lacks = [](const std::string& what) {
    return Error{Errc::unsupported, "network: the agent does not run as root, and " + what};
  };
  if (network.mode == NetworkMode::cni) return lacks("only root can use networks of CNI");
  NetworkPlugin plugin{.program = find_program(user_network_program)};
  std::string missing =
      plugin.program.empty() ? "slirp4netns is not installed (package slirp4netns)" : "";
  if (::access("/dev/net/tun", R_OK | W_OK) != 0) {
    missing += missing.empty() ? "" : ", and ";
    missing += "it may not open /dev/net/tun (sudo modprobe tun; sudo chmod 666 /dev/net/tun)";
  }
  if (!missing.empty()) return lacks(missing);
  const std::vector<std::uint64_t> ports = mapped_ports(resources, network, network.ports.size());
  for (std::size_t i = 0; i < ports.size(); ++i) {
    const PortMapping& port = network.ports[i];
    plugin.config += R"({"execute": "add_hostfwd", "arguments": {"proto": ")" + port.protocol +
                     R"(", "host_addr": ")" +
                     (context.host_address.empty() ? "0.0.0.0" : context.host_address) +
                     R"(", "host_port": )" + std::to_string(ports[i]) + R"(, "guest_port": )" +
                     std::to_string(port.port == 0 ? ports[i] : port.port) + "}}\n";
  }
  return std::vector{std::move(plugin)};
}

std::string_view plugin_setting(const NetworkPlugin& plugin, std::string_view name) {
  return member(plugin.config, name);
}

std::string plugin_path() {
  const char* own = std::getenv("CNI_PATH");
  return own == nullptr || *own == '\0' ? usual_plugin_path
                                        : std::string(own) + ":" + usual_plugin_path;
}

std::string network_id_of(std::string_view sandbox) {
  return "cluster-" + std::to_string(std::hash<std::string_view>()(sandbox));
}

}  // namespace cluster::agentlib
