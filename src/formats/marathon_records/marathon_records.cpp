#include "formats/marathon_records/marathon_records.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

#include "adapters/marathon/app_roles.hpp"
#include "adapters/marathon/pages.hpp"

namespace cluster::marathon {
namespace {

bool has_ignored_roles(const App& current, RoleFields next) {
  if (current.job == nullptr || !current.job->spec.stages.front().settings.role.empty())
    return false;
  RoleFields stored = role_fields_of(current.definition);
  // Responses show this default for such an app, and clients send it back.
  for (RoleFields* fields : {&stored, &next}) {
    if (fields->accepted.empty()) fields->accepted.emplace_back("*");
  }
  const auto is_role = [](const std::string& name) { return !name.empty() && name != "*"; };
  return stored == next && (is_role(stored.role) || std::ranges::any_of(stored.accepted, is_role));
}

}  // namespace

// Earlier releases wrote no such note, so every port of the range that they chose from counts.
Json current_ports_note(const App& app) {
  Json note = definition_of(*app.version, ports_note);
  if (note.is_object() && note.contains("ports")) return note;
  note = Json::object();
  Json& ports = note["ports"] = Json::array();
  for (const std::uint32_t port : service_ports(app.definition)) {
    if (port >= 10'000 && port <= 20'000) ports.push_back(port);
  }
  return note;
}

bool keep_ignored_roles(const App& current, const Json& definition, ConvertedService& service) {
  if (!has_ignored_roles(current, role_fields_of(definition))) return false;
  TaskSettings& settings = service.job.stages.front().settings;
  settings.role.clear();
  settings.reserved = ReservedResources::never;
  std::erase_if(service.findings, [](const Finding& one) {
    return one.place == "/role" || one.place.ends_with("/acceptedResourceRoles");
  });
  service.findings.push_back(
      {"/role",
       "and acceptedResourceRoles have no effect, because an earlier release stored this app; "
       "change one of them, or create the app again",
       false});
  return true;
}

}  // namespace cluster::marathon
