#include "adapters/docker/engine/container_json.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <set>
#include <utility>

#include "adapters/docker/engine/image_selection.hpp"
#include "adapters/docker/resources/attachments.hpp"
#include "base/text/line_pattern.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

std::string_view container_state(const Container& container) {
  if (container.is_paused) return "paused";
  return container.phase == ContainerPhase::starting ? "created" : word_of(container.phase);
}

std::string elapsed_words(std::uint64_t since, WallTime now) {
  const auto seconds = static_cast<std::size_t>(
      std::max<std::int64_t>((now - time_of(since)) / std::chrono::seconds(1), 0));
  if (seconds == 0) return "Less than a second";
  if (seconds < 60) return count_of(seconds, "second");
  if (seconds < 3600) return seconds < 120 ? "About a minute" : count_of(seconds / 60, "minute");
  const std::size_t hours = seconds / 3600;
  return hours == 1   ? "About an hour"
         : hours < 48 ? count_of(hours, "hour")
                      : std::to_string(hours / 24) + " days";
}

std::string container_status(const Container& container, WallTime now) {
  if (container.phase <= ContainerPhase::starting) return "Created";
  if (container.phase != ContainerPhase::running) {
    return (container.is_running() ? "Restarting (" : "Exited (") +
           std::to_string(container.exit_code) + ") " + elapsed_words(container.finished, now) +
           " ago";
  }
  if (container.is_paused) return "Up " + elapsed_words(container.started, now) + " (Paused)";
  const std::string& health = container.health;
  return "Up " + elapsed_words(container.started, now) +
         (health.empty()         ? ""
          : health == "starting" ? " (health: starting)"
                                 : " (" + health + ")");
}

std::string container_port_name(const PublishedPort& port) {
  return std::to_string(port.target) + "/" + port.protocol;
}
std::string bound_address(const PublishedPort& port) {
  return port.address.empty() ? "0.0.0.0" : port.address;
}
std::string network_mode_of(const Container& container) {
  return container.networks.empty() ? "none" : container.networks.front().name;
}

Json container_ports(const Container& container) {
  Json ports = Json::array();
  if (!container.is_running()) return ports;
  for (const PublishedPort& port : container.ports) {
    ports.push_back({{"IP", bound_address(port)},
                     {"PrivatePort", port.target},
                     {"PublicPort", port.port},
                     {"Type", port.protocol}});
  }
  for (const std::string& name : container.exposed) {
    if (std::ranges::count(container.ports, name, container_port_name) > 0) continue;
    ports.push_back({{"PrivatePort", std::strtoul(name.c_str(), nullptr, 10)},
                     {"Type", name.ends_with("udp") ? "udp" : "tcp"}});
  }
  return ports;
}

Json container_networks(const Container& container) {
  const std::string& address = container.address;
  Json networks = Json::object();
  for (const ContainerNetwork& network : container.networks) {
    networks[is_network_name(network.name) ? network.name : network.id] = {
        {"NetworkID", network.id},
        {"IPAddress", address},
        {"Gateway", address.empty() ? "" : address.substr(0, address.rfind('.')) + ".1"}};
  }
  return {{"Networks", std::move(networks)}};
}

Json container_network_details(const Container& container) {
  Json settings = container_networks(container);
  for (const ContainerNetwork& network : container.networks) {
    Json& endpoint = settings["Networks"][network.name];
    endpoint["Aliases"] = network.aliases.empty() ? Json() : Json(network.aliases);
    const Json options = endpoint_of(container, network.id);
    for (const char* name : {"Links", "DriverOpts", "IPAMConfig"})
      endpoint[name] = field_in(options, name);
    endpoint["EndpointID"] = container.is_running() ? container.id : "";
    endpoint["IPPrefixLen"] = container.address.empty() ? 0 : 24;
    endpoint["MacAddress"] = container.mac_address;
    endpoint["GlobalIPv6Address"] = "";
  }
  for (const char* name : {"IPAddress", "Gateway", "MacAddress"})
    settings[name] = text_in(field_in(settings["Networks"], "bridge"), name);
  Json& ports = settings["Ports"] = Json::object();
  if (!container.is_running()) return settings;
  for (const std::string& name : container.exposed) ports[name] = nullptr;
  for (const PublishedPort& port : container.ports)
    ports[container_port_name(port)].push_back(
        {{"HostIp", bound_address(port)}, {"HostPort", std::to_string(port.port)}});
  return settings;
}

Json container_state_details(const Container& container) {
  Json state = {{"Status", container_state(container)},
                {"Running", container.is_running()},
                {"Paused", container.is_paused},
                {"Restarting", container.phase == ContainerPhase::restarting},
                {"OOMKilled", container.is_out_of_memory},
                {"Dead", false},
                {"Pid", 0},
                {"ExitCode", container.exit_code},
                {"Error", container.error},
                {"StartedAt", time_text(time_of(container.started))},
                {"FinishedAt", time_text(time_of(container.finished))}};
  if (!container.health.empty()) state["Health"] = health_of(container);
  return state;
}

// `wanted` is "80", "80/udp" or "8000-8080/tcp".
bool is_port_in(const std::string& wanted, unsigned long port, bool is_udp) {
  char* end = nullptr;
  const unsigned long first = std::strtoul(wanted.c_str(), &end, 10);
  const unsigned long last = *end == '-' ? std::strtoul(end + 1, nullptr, 10) : first;
  return first <= port && port <= last && is_udp == wanted.ends_with("udp");
}

// As in Docker, either filter suffices, and a stopped container has no ports.
bool has_wanted_port(const Container& one, const Filters& filters) {
  if (filters.values("publish").empty() && filters.values("expose").empty()) return true;
  const auto has = [&](const char* key, unsigned long port, bool is_udp) {
    return std::ranges::any_of(filters.values(key), [&](const std::string& wanted) {
      return is_port_in(wanted, port, is_udp);
    });
  };
  const auto is_published = [&](const PublishedPort& port) {
    return has("publish", port.port, port.protocol == "udp");
  };
  const auto is_exposed = [&](const std::string& port) {
    return has("expose", std::strtoul(port.c_str(), nullptr, 10), port.ends_with("udp"));
  };
  return one.is_running() && (std::ranges::any_of(one.ports, is_published) ||
                              std::ranges::any_of(one.exposed, is_exposed));
}

bool passes_filters(const Container& one, const Filters& filters) {
  const auto some = [&](const char* key, const auto& items, auto fits) {
    return filters.any(key, [&](const std::string& value) {
      return std::ranges::any_of(items, [&](const auto& item) { return fits(item, value); });
    });
  };
  return filters.match_labels(one.labels) && filters.is_prefix_of("id", one.id) &&
         filters.equals("status", container_state(one)) &&
         filters.equals("is-task", one.service_job.empty() ? "false" : "true") &&
         filters.equals("health", one.health.empty() ? "none" : one.health) &&
         filters.equals("exited",
                        one.phase == ContainerPhase::exited ? std::to_string(one.exit_code) : "") &&
         some("network", one.networks,
              [](const auto& network, const auto& value) {
                return network.name == value || network.id.starts_with(value);
              }) &&
         some("volume", one.mounts,
              [](const auto& mount, const auto& value) {
                return mount.source == value || mount.target == value;
              }) &&
         has_wanted_port(one, filters);
}

// The images of services have no records, so their names count.
bool has_wanted_ancestor(const Container& one, const Filters& filters,
                         const std::set<std::string>& ids) {
  return ids.contains(one.image_id) || filters.any("ancestor", [&](const std::string& name) {
    return name == one.image_id || (!one.service_job.empty() &&
                                    familiar_image_name(name) == familiar_image_name(one.image));
  });
}

Result<void> check_state_filters(const Filters& filters) {
  const auto invalid = [](const std::string& text) {
    return Error{Errc::invalid_argument, "invalid filter '" + text + "'"};
  };
  for (const std::string& state : filters.values("status")) {
    if (!has_word("created restarting running removing paused exited dead", state))
      return invalid("status=" + state);
  }
  for (const std::string& health : filters.values("health")) {
    if (!has_word("starting healthy unhealthy none", health)) return invalid("health=" + health);
  }
  for (const std::string& code : filters.values("exited")) {
    if (!parse_whole_number(code.substr(code.starts_with('-') ? 1 : 0), 0, INT32_MAX))
      return invalid("exited=" + code);
  }
  return {};
}

Result<void> keep_named_containers(std::vector<const Container*>& rows, const Filters& filters) {
  if (filters.values("name").empty()) return {};
  std::set<const Container*> named;
  for (const std::string& expression : filters.values("name")) {
    const auto pattern = LinePattern::compile(expression, false);
    if (!pattern) return pattern.error();
    for (const Container* one : rows) {
      const std::string forms = one->name + "\n/" + one->name + "\n";
      if (std::string_view lines = forms; pattern->take_match(lines)) named.insert(one);
    }
  }
  std::erase_if(rows, [&](const Container* one) { return !named.contains(one); });
  return {};
}

}  // namespace

Result<std::vector<const Container*>> select_containers(const std::vector<Container>& all,
                                                        const Query& query,
                                                        const ImagesByDigest& images) {
  const auto filters = Filters::parse(
      query, {"ancestor", "before", "since", "expose", "publish", "exited", "health", "id",
              "isolation", "is-task", "label", "name", "network", "status", "volume"});
  if (!filters) return filters.error();
  if (auto valid = check_state_filters(*filters); !valid) return valid.error();
  const auto image_ids = with_descendants(images, filters->values("ancestor"));
  const auto limit = parse_whole_number(query_text(query, "limit"), 1, UINT32_MAX);
  const bool shows_all = query_flag(query, "all") || limit || !filters->values("status").empty();
  std::vector<const Container*> rows;
  for (const Container& one : all) {
    if ((shows_all || one.is_running()) && passes_filters(one, *filters) &&
        has_wanted_ancestor(one, *filters, image_ids))
      rows.push_back(&one);
  }
  if (auto kept = keep_named_containers(rows, *filters); !kept) return kept.error();
  for (const bool is_before : {true, false}) {
    for (const std::string& name : filters->values(is_before ? "before" : "since")) {
      auto other = std::ranges::find(all, name, &Container::name);
      if (other == all.end())
        other = std::ranges::find_if(
            all, [&](const Container& one) { return one.id.starts_with(name); });
      if (other == all.end()) return Error{Errc::not_found, "No such container: " + name};
      std::erase_if(rows, [&](const Container* one) {
        return is_before ? one->created >= other->created : one->created <= other->created;
      });
    }
  }
  std::ranges::sort(rows, std::greater(), &Container::created);
  if (limit && rows.size() > *limit) rows.resize(*limit);
  return rows;
}

Json container_summary(const Container& container, WallTime now) {
  std::string command;
  for (const std::string& word : container.command)
    command +=
        (command.empty() ? "" : " ") + (word.find(' ') == word.npos ? word : "'" + word + "'");
  return {{"Id", container.id},
          {"Names", Json::array({"/" + container.name})},
          {"Image", container.image},
          {"ImageID", container.image_id},
          {"Command", command},
          {"Created", container.created / 1000},
          {"State", container_state(container)},
          {"Status", container_status(container, now)},
          {"Ports", container_ports(container)},
          {"Labels", container.labels},
          {"HostConfig", {{"NetworkMode", network_mode_of(container)}}},
          {"NetworkSettings", container_networks(container)},
          {"Mounts", mounts_json({.volumes = container.mounts})}};
}

Json container_details(const Container& container, Json body) {
  Json host = body["HostConfig"];
  body.erase("HostConfig");
  body.erase("NetworkingConfig");
  body["Image"] = container.image;
  body["Tty"] = container.has_terminal;
  body["Labels"] = container.labels;
  for (const char* name : {"OpenStdin", "StdinOnce", "AttachStdin", "AttachStdout", "AttachStderr"})
    body[name] = body[name] == true;
  const std::string driver = text_in(host["LogConfig"], "Type");
  host["LogConfig"] = {{"Type", driver.empty() ? "json-file" : driver},
                       {"Config", map_in(host["LogConfig"], "Config")}};
  if (text_in(host, "Runtime").empty()) host["Runtime"] = "runc";
  if (const std::string mode = text_in(host, "NetworkMode"); mode.empty() || mode == "default")
    host["NetworkMode"] = network_mode_of(container);
  host["AutoRemove"] = container.auto_remove;
  if (host["RestartPolicy"].is_null())
    host["RestartPolicy"] = {{"Name", "no"}, {"MaximumRetryCount", 0}};
  const std::vector<std::string>& command = container.command;
  return {{"Id", container.id},
          {"Name", "/" + container.name},
          {"Created", time_text(time_of(container.created))},
          {"Path", command.empty() ? "" : command.front()},
          {"Args", std::vector(command.begin() + (command.empty() ? 0 : 1), command.end())},
          {"State", container_state_details(container)},
          {"Image", container.image_id},
          {"RestartCount", container.restarts},
          {"Driver", "overlay"},
          {"Platform", "linux"},
          {"Node", {{"ID", container.agent}, {"Name", container.host}}},
          {"Config", std::move(body)},
          {"HostConfig", std::move(host)},
          {"Mounts", mounts_json({.volumes = container.mounts})},
          {"NetworkSettings", container_network_details(container)}};
}

}  // namespace cluster::docker
