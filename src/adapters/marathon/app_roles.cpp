#include "adapters/marathon/app_roles.hpp"

#include "formats/marathon_records/marathon_records.hpp"

namespace cluster::marathon {

RoleFields role_fields_of(const Json& definition) {
  Findings findings;  // The conversion reports them.
  ObjectReader app(definition, "", findings);
  ObjectReader scheduling(app, "scheduling");
  ObjectReader placement(scheduling, "placement");
  return {app.text("role", "*"),
          (placement.is_missing() ? app : placement).texts("acceptedResourceRoles")};
}

void settle_roles(const App* current, const Json& definition, ConvertedService& service) {
  if (current != nullptr && keep_ignored_roles(*current, definition, service)) return;
  StageSpec& stage = service.job.stages.front();
  if (role_fields_of(definition).accepted.empty() && role_of(stage) != "*")
    stage.settings.reserved = ReservedResources::prefer;
}

}  // namespace cluster::marathon
