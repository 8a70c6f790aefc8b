// Shows the instances of services to people and to programs.
#include <nlohmann/json.hpp>

#include "api/lists/service_lists.hpp"
#include "base/text/json_text.hpp"
#include "cluster/client/listings.hpp"

namespace cluster {
namespace {

std::string instance_address(const InstanceInfo& row, const InstancePortInfo& port) {
  return to_string(Endpoint{row.address, port.port});
}

}  // namespace

Listing list_of(const std::vector<InstanceInfo>& instances) {
  Listing list({{"service", "SERVICE"},
                {"version", "VERSION"},
                {"task", "TASK"},
                {"hostname", "HOST"},
                {"address", "ADDRESS"},
                {"state", "STATE"}});
  for (const InstanceInfo& row : instances) {
    std::string places;
    for (const InstancePortInfo& port : row.ports) {
      places += places.empty() ? "" : ", ";
      if (!port.name.empty()) places += port.name + "=";
      places += instance_address(row, port) + (port.protocol == "tcp" ? "" : "/" + port.protocol);
    }
    list.add({row.service, row.version == 0 ? Cell::none() : Cell::number(row.version), row.task,
              row.hostname, places.empty() ? row.address : places,
              row.is_ready ? "ready" : "not ready"});
  }
  return list;
}

std::string to_json(const std::vector<InstanceInfo>& instances) {
  using Json = nlohmann::ordered_json;
  Json list = Json::array();
  for (const InstanceInfo& row : instances) {
    Json ports = Json::array();
    for (const InstancePortInfo& port : row.ports) {
      ports.push_back({{"name", port.name},
                       {"port", port.port},
                       {"protocol", port.protocol},
                       {"service_port", port.service_port}});
    }
    list.push_back({{"service", row.service},
                    {"version", row.version},
                    {"job", row.job},
                    {"task", row.task},
                    {"agent", row.agent},
                    {"hostname", row.hostname},
                    {"address", row.address},
                    {"ports", std::move(ports)},
                    {"ready", row.is_ready}});
    if (row.index) list.back()["index"] = *row.index;
    if (!row.allow_from.empty()) list.back()["allow_from"] = row.allow_from;
  }
  return printed(list);
}

}  // namespace cluster

namespace cluster::operators {

std::vector<InstanceInfo> instances_in(const wire::InstanceRows& instances) {
  std::vector<InstanceInfo> all;
  all.reserve(instances.rows.size());
  for (const wire::InstanceRow& row : instances.rows) {
    all.push_back({.service = row.service,
                   .version = row.version,
                   .job = row.job,
                   .task = row.task,
                   .agent = row.agent,
                   .hostname = row.hostname,
                   .address = row.address,
                   .is_ready = row.is_ready,
                   .index = row.index,
                   .allow_from = row.allow_from});
    for (const wire::InstancePort& port : row.ports)
      all.back().ports.push_back({port.name, port.port, port.protocol, port.service_port});
  }
  return all;
}

Listing list_of(const wire::InstanceRows& instances) {
  return cluster::list_of(instances_in(instances));
}

std::string json_of(const wire::InstanceRows& instances) {
  return cluster::to_json(instances_in(instances));
}

}  // namespace cluster::operators
