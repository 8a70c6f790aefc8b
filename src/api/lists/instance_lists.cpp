// Shows the instances of services to people and to programs.

#include "api/lists/service_lists.hpp"
#include "api/lists/tables.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

std::string instance_addresses(const InstanceInfo& row) {
  std::string places;
  for (const InstancePortInfo& port : row.ports) {
    places += places.empty() ? "" : ", ";
    if (!port.name.empty()) places += port.name + "=";
    places += to_string(Endpoint{row.address, port.port}) +
              (port.protocol == "tcp" ? "" : "/" + port.protocol);
  }
  return places.empty() ? row.address : places;
}

const FieldTable<InstanceInfo>& instance_row_table() {
  using Row = InstanceInfo;
  static const auto& table = *new FieldTable<Row>{
      {"service", &Row::service, "SERVICE"},
      {"version", or_null(&Row::version), "VERSION"},
      {"task", &Row::task, "TASK"},
      {"hostname", &Row::hostname, "HOST"},
      {"address", instance_addresses, "ADDRESS"},
      {"state", [](const Row& row) { return row.is_ready ? "ready" : "not ready"; }, "STATE"}};
  return table;
}

const FieldTable<InstancePortInfo>& instance_port_table() {
  using Row = InstancePortInfo;
  static const auto& table = *new FieldTable<Row>("InstancePortInfo", "",
                                                  {{"name", &Row::name},
                                                   {"port", &Row::port},
                                                   {"protocol", &Row::protocol},
                                                   {"service_port", &Row::service_port}});
  return table;
}

}  // namespace

const FieldTable<InstanceInfo>& instance_address_table() {
  using Row = InstanceInfo;
  static const auto& table = *new FieldTable<Row>(
      "InstanceAddress", "An instance. Clients should use only those that are ready.",
      {{"service", &Row::service},
       {"version", &Row::version},
       {"job", &Row::job},
       {"task", &Row::task},
       {"agent", &Row::agent},
       {"hostname", &Row::hostname},
       {"address", &Row::address},
       {"ports", &Row::ports, instance_port_table()},
       {"ready", &Row::is_ready},
       {"index", &Row::index, omit_empty},
       {"allow_from", &Row::allow_from, omit_empty}});
  return table;
}

Listing list_of(const wire::InstanceRows& instances) {
  return cluster::list_of(instances_in(instances));
}

std::string json_of(const wire::InstanceRows& instances) {
  return cluster::to_json(instances_in(instances));
}

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<InstanceInfo>& instances) {
  return operators::instance_row_table().list(instances);
}

std::string to_json(const std::vector<InstanceInfo>& instances) {
  std::string text;
  JsonWriter out(text);
  out.open_array();
  for (const InstanceInfo& row : instances) out.raw(operators::instance_address_table().json(row));
  out.close_array();
  return text;
}

}  // namespace cluster
