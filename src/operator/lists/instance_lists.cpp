// Shows the instances of services to people and to programs.
#include <nlohmann/json.hpp>

#include "base/text/json_text.hpp"
#include "operator/queries/instance_rows.hpp"

namespace cluster::operators {
namespace {

std::string place_of(const wire::InstanceRow& row, const wire::InstancePort& port) {
  return to_string(Endpoint{row.address, port.port});
}

}  // namespace

Listing list_of(const wire::InstanceRows& instances) {
  Listing list({{"service", "SERVICE"},
                {"version", "VERSION"},
                {"task", "TASK"},
                {"hostname", "HOST"},
                {"address", "ADDRESS"},
                {"state", "STATE"}});
  for (const wire::InstanceRow& row : instances.rows) {
    std::string places;
    for (const wire::InstancePort& port : row.ports) {
      places += places.empty() ? "" : ", ";
      if (!port.name.empty()) places += port.name + "=";
      places += place_of(row, port) + (port.protocol == "tcp" ? "" : "/" + port.protocol);
    }
    list.add({row.service, row.version == 0 ? Cell::none() : Cell::number(row.version), row.task,
              row.hostname, places.empty() ? row.address : places,
              row.is_ready ? "ready" : "not ready"});
  }
  return list;
}

std::string json_of(const wire::InstanceRows& instances) {
  using Json = nlohmann::ordered_json;
  Json list = Json::array();
  for (const wire::InstanceRow& row : instances.rows) {
    Json ports = Json::array();
    for (const wire::InstancePort& port : row.ports) {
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

}  // namespace cluster::operators
