#include "formats/ecs_records/ecs_records.hpp"

#include <fmt/format.h>

namespace cluster::ecs {

// Release 1.0 did not record which containers have checks. The main one reports all of them.
Json current_task_record(Json task) {
  if (!field_in(task, "containers").is_array()) return task;
  for (Json& container : task["containers"]) {
    if (!container.is_object() || container.contains("checked")) continue;
    const bool is_main = text_in(container, "native").empty();
    container["checked"] = is_main;
    container["reportsAllChecks"] = is_main;
  }
  return task;
}

// Earlier releases ignored `cpuArchitecture` and recorded no required attribute. Their definitions
// keep running on any agent.
Json current_definition(Json definition) {
  if (definition.contains("runtimePlatform") && list_in(definition, "requiresAttributes").empty())
    definition.erase("runtimePlatform");
  return definition;
}

// Up to release 1.1.0, a service could be created without `desiredCount`.
void add_noted_events(const Json& note, const std::string& name, Json& service) {
  if (!note.contains("lacksCount")) return;
  service["events"].push_back(
      {{"id", name + "/count"},
       {"createdAt", field_in(service, "createdAt")},
       {"message",
        fmt::format("(service {}) was created without desiredCount, so with no tasks.", name)}});
}

}  // namespace cluster::ecs
