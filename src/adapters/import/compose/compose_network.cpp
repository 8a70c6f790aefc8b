// The networks, ports, routes and host names of a service of Docker Compose.
#include <algorithm>
#include <optional>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"
#include "adapters/marathon/declared_routes.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::compose {
namespace {

constexpr std::size_t declared_ports_max = 32;  // Each reserves a port of the agent.
constexpr std::size_t port_range_max = 1000;

struct PortSpan {
  std::size_t first = 0;
  std::size_t count = 1;
  std::uint16_t at(std::size_t index) const {
    return static_cast<std::uint16_t>(first == 0 ? 0 : first + index);
  }
};

// Reads "80", "8000-8010", or "" for any port.
std::optional<PortSpan> port_span_of(const std::string& text) {
  if (text.empty()) return PortSpan();
  const std::vector<std::string> ends = split<std::string>(text, "-");
  const auto first = parse_whole_number(ends.front(), 0, UINT16_MAX);
  const auto last = parse_whole_number(ends.back(), 0, UINT16_MAX);
  if (ends.size() > 2 || !first || !last || *last < *first) return std::nullopt;
  return PortSpan{.first = *first, .count = *last - *first + 1};
}

std::string without_brackets(std::string address) {
  std::erase_if(address, [](char c) { return c == '[' || c == ']'; });
  return address;
}

// Expands "[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]".
Json long_port(const Json& item) {
  if (item.is_object()) return item;
  const std::vector<std::string> parts = split<std::string>(scalar_text(item), "/");
  Json port = {{"protocol", parts.size() > 1 ? parts.back() : "tcp"}};
  std::string rest = parts.front();
  for (const char* field : {"target", "published"}) {
    const std::size_t colon = rest.rfind(':');
    port[field] = rest.substr(colon + 1);
    rest.resize(colon == rest.npos ? 0 : colon);
  }
  port["host_ip"] = rest;
  return port;
}

class ComposeNetworkReader {
 public:
  ComposeNetworkReader(const std::string& name, Project& project, ImportedJob& job)
      : service_(field_in(field_in(project.files.model(), "services"), name)),
        settings_(job.settings),
        references_(project.references[name]),
        project_(project),
        job_(job.job),
        stage_(job_.stages.front()),
        network_(stage_.settings.network) {}

  void read(ServiceFields& in) {
    const std::string mode = in.text("network_mode");
    in.each("ports", [&](const Json& item, const std::string& at) { read_port(item, at, true); });
    in.each("expose", [&](const Json& item, const std::string& at) { read_port(item, at, false); });
    network_.mode = mode == "host"   ? NetworkMode::host
                    : mode == "none" ? NetworkMode::none
                                     : NetworkMode::cluster;
    read_routes(in);
    if (mode == "host" || mode == "none") {
      leave_project_network(in, mode == "host");
    } else {
      join_project_network(in);
      if (!mode.empty() && mode != "bridge" && mode != "default") {
        in.fatal("network_mode", "is " + mode +
                                     ", but services cannot share a network namespace; write both "
                                     "as `containers` of one job file");
      }
    }
  }

 private:
  void read_routes(ServiceFields& in) {
    const marathon::DeclaredRoutes routes{settings_, network_, project_.findings};
    FieldReader<extension_fields> extension(in, "x-cluster");
    extension.text("file_owner");  // It is read with the user.
    if (const Json* listed = extension.take("expose"))
      routes.read(*listed, extension.place_of("expose"));
    if (routes.read_labels(field_in(service_, "labels"), in.place_of("labels")))
      in.skip({"labels"});
    routes.read_labels(field_in(field_in(service_, "deploy"), "labels"),
                       pointer(in.place_of("deploy"), "labels"));
  }

  void leave_project_network(ServiceFields& in, bool is_host) {
    in.take("container_name");
    std::vector<HostPort> ports;
    for (const PortMapping& port : network_.ports)
      ports.push_back({.name = port.name, .port = port.port, .protocol = port.protocol});
    network_ = {.mode = is_host ? NetworkMode::host : NetworkMode::none};
    if (!is_host) return;
    use_host_ports(std::move(ports), stage_);
    job_.host_network_stages = {stage_.name};
  }

  void join_project_network(ServiceFields& in) {
    network_.route_unready = true;  // Docker resolves names regardless of health checks.
    network_.mac_address = in.text("mac_address");
    for (const std::uint16_t port : references_.ports) declare({.port = port});
    read_links();
    std::set<std::string> aliases;
    aliases.insert(in.text("container_name"));
    aliases.insert(in.text("hostname"));
    const Json* listed = in.take("networks");
    if (listed != nullptr && !listed->is_object())
      return in.fatal("networks", "is a list of names");
    const Json networks =
        listed == nullptr || listed->empty() ? Json{{"default", nullptr}} : *listed;
    network_.internal = true;
    for (const auto& [name, value] : networks.items()) {
      const std::string at = pointer(in.place_of("networks"), name);
      FieldReader<network_use_fields> use(value, at, project_.findings);
      for (const std::string& alias : use.texts("aliases")) aliases.insert(alias);
      network_.mac_address = use.text("mac_address", network_.mac_address);
      network_.segments.push_back(job_name(name));
      if (!is_internal(name, at)) network_.internal = false;
    }
    std::ranges::replace(network_.mac_address, '-', ':');
    if (networks.size() == 1 && networks.contains("default")) network_.segments.clear();
    if (network_.internal && !std::exchange(network_.publish, {}).empty()) {
      in.refuse(
          "ports",
          "are not published, as in Docker, because all networks of the service are internal");
    }
    add_aliases(aliases);
  }

  void read_links() {
    for (const Json& link : field_in(service_, "links")) {
      const std::vector<std::string> names = split<std::string>(lower_case(scalar_text(link)), ":");
      const std::string& name = names.back();
      const std::string target = job_name(names.front());
      if (!name.empty() && name != "localhost" && name != target) network_.links[name] = target;
    }
  }

  void add_aliases(const std::set<std::string>& aliases) {
    const bool is_headless = field_in(field_in(service_, "deploy"), "endpoint_mode") == "dnsrr";
    if (is_headless) network_.aliases.push_back({.name = lower_case(job_.name), .headless = true});
    std::set<std::string> taken{"", "localhost", lower_case(job_.name)};
    for (const std::string& alias : aliases) {
      if (taken.insert(lower_case(alias)).second)
        network_.aliases.push_back({.name = lower_case(alias), .headless = is_headless});
    }
  }

  bool is_internal(const std::string& name, const std::string& place) {
    const Json* found = name == "default"
                            ? &field_in(field_in(project_.files.model(), "networks"), name)
                            : project_.definition("networks", name, place);
    if (found == nullptr) return false;
    FieldReader<network_fields> in(*found, pointer("/networks", name), project_.findings);
    const std::string driver = in.text("driver", "bridge");
    if (driver != "bridge" && driver != "overlay")
      in.fatal("driver", "is " + driver + "; use a CNI network in a job file");
    if (!is_external_object(*found))
      project_.check_shared_name(in, "`cluster projects set --allow` admits others");
    in.take("name");
    read_driver_options(in);
    return in.truth("internal", false);
  }

  void read_driver_options(FieldReader<network_fields>& in) {
    for (const auto& [key, value] : in.map("driver_opts")) {
      const std::string name = key.substr(key.rfind('.') + 1);
      const bool is_off = value == "0" || lower_case(value) == "false";
      if (name == "host_binding_ipv4") {
        for (PublishedPort& port : network_.publish) {
          if (port.address.empty() && value != "0.0.0.0") port.address = value;
        }
      } else if (is_off && (name == "enable_icc" ||
                            (name == "enable_ip_masquerade" && !in.truth("internal", false)))) {
        in.fatal("driver_opts", "turns off " + name +
                                    ", which is not supported; use separate or internal networks");
      } else {
        in.note("driver_opts", "has no effect");
      }
    }
  }

  void read_port(const Json& item, const std::string& place, bool is_published) {
    const Json fields = long_port(item);
    FieldReader<port_fields> in(fields, place, project_.findings);
    const auto targets = port_span_of(in.text("target"));
    const auto published = port_span_of(in.text("published"));
    const std::string protocol = lower_case(in.text("protocol", "tcp"));
    const std::string name = variable_name(in.text("name"));
    std::string address = without_brackets(in.text("host_ip"));
    if (!targets || !published || targets->first == 0 || (protocol != "tcp" && protocol != "udp") ||
        (published->first != 0 && targets->count > 1 && published->count != targets->count)) {
      return project_.findings.push_back(
          fatal_finding(place, "is no port; write 80, 8080:80 or 127.0.0.1:53:53/udp"));
    }
    // All ports of a published range may lead to one target.
    std::size_t count = std::max(targets->count, published->count);
    if (count > targets->count && network_.publish.size() + count > port_range_max) {
      count = 1;
      project_.findings.push_back({place, "has too many ports, so only the first is published"});
    }
    if (is_published && network_.publish.size() + count > port_range_max) {
      return project_.findings.push_back(
          fatal_finding(place, "publishes more than 1000 ports; use network_mode: host"));
    }
    if (address.find(':') != address.npos) {
      return project_.findings.push_back(
          {place, "is not published, because " + address + " is an IPv6 address"});
    }
    if (address == "0.0.0.0") address.clear();
    for (std::size_t i = 0; i < std::min(count, port_range_max); ++i) {
      const std::uint16_t target = targets->at(i % targets->count);
      declare({.name = i == 0 ? name : "", .port = target, .protocol = protocol});
      const PublishedPort port{
          .address = address, .port = published->at(i), .target = target, .protocol = protocol};
      if (is_published && std::ranges::count(network_.publish, port) == 0)
        network_.publish.push_back(port);
    }
  }

  // Agents without root forward only the ports that they know.
  void declare(const PortMapping& port) {
    const bool is_known = std::ranges::any_of(network_.ports, [&](const PortMapping& one) {
      return one.port == port.port && one.protocol == port.protocol;
    });
    if (!is_known && network_.ports.size() < declared_ports_max) network_.ports.push_back(port);
  }

  const Json& service_;
  ServiceSettings& settings_;
  const ServiceReferences& references_;
  Project& project_;
  JobSpec& job_;
  StageSpec& stage_;
  NetworkSettings& network_;
};

}  // namespace

void read_network(ServiceFields& in, const std::string& name, Project& project, ImportedJob& job) {
  ComposeNetworkReader(name, project, job).read(in);
}

}  // namespace cluster::importing::compose
