// The ports of a group, and the services that are offered there.
#include <algorithm>
#include <limits>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::importing::nomad {
namespace {

constexpr std::uint32_t port_most = std::numeric_limits<std::uint16_t>::max();

class NetworkReader {
 public:
  explicit NetworkReader(Group& group) : group_(group), network_(group.stage.settings.network) {}

  void read(const Json& object, const std::string& place) {
    FieldReader<network_fields> in(object, place, group_.findings);
    const std::string mode = in.text("mode", "host");
    if (mode == "bridge") network_.mode = NetworkMode::cluster;
    if (mode == "none") network_.mode = NetworkMode::none;
    if (mode.starts_with("cni/")) {
      network_.mode = NetworkMode::cni;
      network_.name = mode.substr(4);
    }
    if (const std::string name = in.text("hostname"); !name.empty()) {
      group_.stage.settings.hostname = name;
    }
    const auto port = [&](const Json& one, const std::string& at) { read_port(one, at); };
    blocks(in, "port", port);
    blocks(in, "dynamic_ports", port);
    blocks(in, "reserved_ports", port);
    blocks(in, "dns", [&](const Json& dns, const std::string& at) {
      network_.dns = FieldReader<dns_fields>(dns, at, group_.findings).texts("servers");
    });
  }

  // Looks whether a driver gives its task a network of its own. `config` is read later.
  void look_at(const Json& task) {
    const Json driver = task.value("driver", Json());
    each_block(task.value("config", Json()), "", [&](const Json& config, const std::string&) {
      if (!config.is_object()) return;
      const bool is_on_host = config.value("network_mode", Json()) == "host";
      has_ports_ =
          has_ports_ || (!is_on_host && (config.contains("ports") || config.contains("port_map")));
      needs_host_ = needs_host_ || is_on_host || !config.contains("image");
      each_block(config.value("port_map", Json()), "", [&](const Json& map, const std::string&) {
        Findings reported_later;
        const Json holder = {{"map", map}};
        for (const auto& [label, inside] : ObjectReader(holder, "", reported_later).map("map")) {
          for (Port& port : group_.ports) {
            if (port.label == label)
              port.inside = static_cast<std::uint16_t>(std::atoi(inside.c_str()));
          }
        }
      });
    });
  }

  void finish() {
    // Docker gives each container a private network, also in a group on the machine's.
    if (network_.mode == NetworkMode::host && (has_ports_ || !needs_host_))
      network_.mode = NetworkMode::cluster;
    group_.is_private = network_.mode == NetworkMode::cluster || network_.mode == NetworkMode::cni;
    if (!group_.is_private) {
      std::vector<HostPort> ports;
      for (const Port& port : group_.ports)
        ports.push_back({.name = port.label, .port = port.fixed});
      return use_host_ports(std::move(ports), group_.stage);
    }
    const bool is_published = group_.is_service && network_.mode == NetworkMode::cluster;
    std::uint16_t dynamic = 20000;  // Nomad's range begins here.
    for (Port& port : group_.ports) {
      if (port.inside == 0) port.inside = port.fixed == 0 && is_published ? dynamic++ : port.fixed;
      if (is_published) network_.publish.push_back({.port = port.fixed, .target = port.inside});
      network_.ports.push_back({.name = variable_name(port.label), .port = port.inside});
    }
    if (is_published) return;
    for (const auto& [port, place] : fixed_) {
      group_.findings.push_back(
          {place, "is port " + std::to_string(port) +
                      " of the machine, which is not reserved: the task gets another one, which "
                      "`cluster instances` shows"});
    }
  }

 private:
  void read_port(const Json& object, const std::string& place) {
    if (object.is_string()) {  // The first versions of Nomad had a list of names.
      group_.ports.push_back({.label = object.get<std::string>()});
      return;
    }
    FieldReader<port_fields> in(object, place, group_.findings);
    const std::string own = in.text("label");
    Port port{.label = in.text("name", own)};
    const std::uint32_t value = in.whole("value", 0, port_most);
    port.fixed = static_cast<std::uint16_t>(in.whole("static", value, port_most));
    const double inside = in.number("to", 0);  // -1: the same as outside.
    if (inside > 0 && inside <= port_most) port.inside = static_cast<std::uint16_t>(inside);
    if (port.fixed != 0) fixed_.emplace_back(port.fixed, in.place_of("static"));
    const bool is_known =
        std::ranges::find(group_.ports, port.label, &Port::label) != group_.ports.end();
    if (!is_known) group_.ports.push_back(std::move(port));
  }

  Group& group_;
  NetworkSettings& network_;
  bool has_ports_ = false;
  bool needs_host_ = false;
  std::vector<std::pair<std::uint16_t, std::string>> fixed_;
};

void read_check(const Json& object, const std::string& place, const std::string& of_service,
                const Group& group, std::vector<HealthCheck>& checks) {
  FieldReader<check_fields> in(object, place, group.findings);
  const std::string type = in.text("type", "tcp");
  HealthCheck check{
      .purpose = CheckPurpose::readiness,
      .interval = std::max<Duration>(read_duration(in, "interval", std::chrono::seconds(10)),
                                     std::chrono::seconds(1)),
      .timeout = std::max<Duration>(read_duration(in, "timeout", std::chrono::seconds(5)),
                                    std::chrono::milliseconds(100))};
  const std::string path = in.text("path", "/");
  const std::string protocol = in.text("protocol", "http");
  const std::string label = in.text("port", of_service);
  const std::string program = in.text("command");
  const std::vector<std::string> arguments = in.texts("args");
  if (const std::string method = in.text("method", "GET"); method != "GET" && !method.empty()) {
    in.refuse("method", "is " + method + "; checks use GET");
  }
  blocks(in, "check_restart", [&](const Json& restart, const std::string& at) {
    FieldReader<check_restart_fields> policy(restart, at, group.findings);
    check.purpose = CheckPurpose::liveness;
    check.failures_max = std::max(policy.whole("limit", 3, 1'000'000), 1u);
    check.grace = read_duration(policy, "grace", std::chrono::seconds(1));
  });
  if (type == "script") {
    check.command = arguments;
    check.command.insert(check.command.begin(), program);
    return checks.push_back(std::move(check));
  }
  if (type != "http" && type != "tcp")
    return in.refuse("type", "is " + type + "; the check was left out");
  check.kind = type == "tcp"         ? CheckKind::tcp
               : protocol == "https" ? CheckKind::https
                                     : CheckKind::http;
  if (type == "http") check.path = path.starts_with('/') ? path : "/" + path;
  const auto& ports = group.stage.settings.network.ports;
  const auto found = std::ranges::find(ports, variable_name(label), &PortMapping::name);
  if (found != ports.end()) {
    check.port = found->port;
    if (check.port == 0) check.port_index = static_cast<std::uint16_t>(found - ports.begin());
  } else {
    const std::uint32_t number =
        label.find_first_not_of("0123456789") == label.npos && !label.empty()
            ? static_cast<std::uint32_t>(std::atoi(label.c_str()))
            : 0;
    if (number == 0 || number > port_most) {
      return in.refuse("port", "names no port of the group; the check was left out");
    }
    check.port = static_cast<std::uint16_t>(number);
  }
  checks.push_back(std::move(check));
}

}  // namespace

void read_networks(FieldReader<group_fields>& in, Group& group) {
  NetworkReader reader(group);
  blocks(in, "network", [&](const Json& one, const std::string& at) { reader.read(one, at); });
  // Earlier versions of Nomad have the network within the resources of a task.
  blocks(in, "task", [&](const Json& task, const std::string& at) {
    if (!task.is_object()) return;
    each_block(task.value("resources", Json()), pointer(at, "resources"),
               [&](const Json& resources, const std::string& place) {
                 if (!resources.is_object() || !resources.contains("network")) return;
                 each_block(
                     resources["network"], pointer(place, "network"),
                     [&](const Json& one, const std::string& its) { reader.read(one, its); });
               });
  });
  blocks(in, "task", [&](const Json& task, const std::string&) {
    if (task.is_object()) reader.look_at(task);
  });
  reader.finish();
}

void read_services(const Json& object, const std::string& place, Group& group,
                   std::vector<HealthCheck>& checks) {
  FieldReader<service_fields> in(object, place, group.findings);
  const std::string name = in.text("name", group.job + "-" + group.name);
  const std::string port = in.text("port");
  if (rules::is_id(name)) group.services[name] = port;
  const bool is_alias =
      rules::is_id(name) && group.stage.settings.network.mode == NetworkMode::cluster;
  if (!is_alias && in.has("name") && name != group.stage.name && name != group.job) {
    in.refuse("name", "is " + name + "; DNS has the service under the name of its job");
  }
  blocks(in, "check", [&](const Json& check, const std::string& at) {
    read_check(check, at, port, group, checks);
  });
}

Texts read_map(const Json& value, const std::string& place, Findings& findings) {
  const Json holder = {{place.substr(place.rfind('/') + 1), value}};
  const std::string around = place.substr(0, place.rfind('/'));
  return ObjectReader(holder, around, findings).map(place.substr(place.rfind('/') + 1));
}

}  // namespace cluster::importing::nomad
