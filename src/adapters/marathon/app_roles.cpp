#include "adapters/marathon/app_roles.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace cluster::marathon {
namespace {

struct RoleFields {
  std::string role;
  std::vector<std::string> accepted;
  friend bool operator==(const RoleFields&, const RoleFields&) = default;
};

RoleFields role_fields_of(const Json& definition) {
  Findings findings;  // The conversion reports them.
  ObjectReader app(definition, "", findings);
  ObjectReader scheduling(app, "scheduling");
  ObjectReader placement(scheduling, "placement");
  return {app.text("role", "*"),
          (placement.is_missing() ? app : placement).texts("acceptedResourceRoles")};
}

bool keeps_ignored_roles(const App& current, RoleFields next) {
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

void settle_roles(const App* current, const Json& definition, ConvertedService& service) {
  TaskSettings& settings = service.job.stages.front().settings;
  const RoleFields fields = role_fields_of(definition);
  if (current == nullptr || !keeps_ignored_roles(*current, fields)) {
    if (fields.accepted.empty() && role_of(service.job.stages.front()) != "*")
      settings.reserved = ReservedResources::prefer;
    return;
  }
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
}

}  // namespace cluster::marathon
