#include "api/model/service.hpp"
#include "base/field_json.hpp"
#include "base/text/json_text.hpp"

namespace cluster {
namespace {

constexpr std::string_view what_settings = "the service's settings";
constexpr std::string_view what_record = "the service's data";

// A job file may write all routes as a list.
struct RouteList {
  std::vector<ExposeSettings> expose;
  CLUSTER_FIELDS(expose)
};

}  // namespace

const std::vector<std::string>& service_setting_names() {
  static const std::vector<std::string> names = fields::names_of(shape_of<ServiceSettings>());
  return names;
}

std::string to_json(const ServiceSettings& settings) { return printed(fields::json_of(settings)); }

Result<ServiceSettings> parse_service_settings(std::string_view json) {
  auto object = fields::parse_object(json, what_settings);
  if (!object) return std::move(object).error();
  ServiceSettings settings;
  fields::Reader reader;
  RouteList list;
  if (const auto routes = object->find("expose"); routes != object->end() && routes->is_array()) {
    reader.read(fields::Json{{"expose", *routes}}, list);
    object->erase(routes);
  }
  if (reader.problem.empty()) reader.read(*object, settings);
  for (ExposeSettings& route : list.expose) add_ingress_route(settings, std::move(route));
  if (reader.problem.empty()) return settings;
  return Error{Errc::invalid_argument,
               (reader.place.empty() ? "" : reader.place + ": ") + reader.problem};
}

std::string to_json(const ServiceRecord& record) { return fields::text_with_newer(record); }

Result<ServiceRecord> parse_service_record(std::string_view json) {
  return fields::read_with_newer<ServiceRecord>(json, what_record);
}

}  // namespace cluster
