#include "adapters/marathon/task_metadata.hpp"

#include <algorithm>

#include "adapters/json/object_reader.hpp"
#include "adapters/marathon/reading.hpp"
#include "api/model/service.hpp"

namespace cluster::marathon {

const FrameworkId& apps_framework() {
  static const FrameworkId id("jobs-marathon");
  return id;
}

TaskMetadata read_metadata(std::string_view definition) {
  const auto json = parse_json(definition);
  if (!json) return {};
  Findings ignored;
  ObjectReader app(*json, "", ignored);
  TaskMetadata metadata{.labels = app.map("labels")};
  const auto add_port = [&](const Json& item, const std::string& place) {
    ObjectReader port(item, place, ignored);
    metadata.ports.push_back({.name = port.text("name"), .labels = port.map("labels")});
  };
  ObjectReader container(app, "container");
  container.each("portMappings", add_port);
  if (metadata.ports.empty()) ObjectReader(container, "docker").each("portMappings", add_port);
  if (metadata.ports.empty()) app.each("portDefinitions", add_port);
  app.each("containers", [&](const Json& item, const std::string& place) {
    ObjectReader(item, place, ignored).each("endpoints", add_port);
  });
  return metadata;
}

std::string metadata_text(const TaskMetadata& metadata) {
  Json ports = Json::array();
  for (const TaskMetadata::Port& port : metadata.ports) {
    ports.push_back({{"name", port.name}, {"labels", port.labels}});
  }
  return printed(Json{{"labels", metadata.labels}, {"portDefinitions", ports}});
}

TaskMetadata stored_metadata(const ServiceRecord& service, const JobId& job) {
  const auto version = std::ranges::find(service.versions, job.value(), &ServiceVersion::job);
  if (version == service.versions.end()) return {};
  for (const auto& [name, text] : version->settings.notes) {
    if (name == app_note || name == pod_note) return read_metadata(text);
  }
  return {};
}

}  // namespace cluster::marathon
