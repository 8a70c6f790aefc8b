#include "formats/docker_records/docker_records.hpp"

#include <utility>

#include "adapters/docker/common/body_schema.hpp"
#include "adapters/docker/common/formats.hpp"
#include "adapters/docker/engine/images.hpp"

namespace cluster::docker {
namespace {

bool is_earlier_record(const Json& record) { return !record.contains("image_user"); }

bool starts_on_host_network(const Json& body) {
  if (field_in(body, "NetworkDisabled") == true) return false;
  const std::string mode = text_in(field_in(body, "HostConfig"), "NetworkMode");
  if (!mode.empty() && mode != "default") return mode == "host";
  const Json& endpoints = field_in(field_in(body, "NetworkingConfig"), "EndpointsConfig");
  return endpoints.is_object() && !endpoints.empty() && endpoints.begin().key() == "host";
}

}  // namespace

// An earlier container keeps its init process and its user namespace. The options that its release
// ignored are neither applied nor refused. Its body has the keys as the client spelled them.
ContainerBody current_container_body(const Json& record) {
  Json body = canonical_body("/containers/create", field_in(record, "body"));
  if (!is_earlier_record(record)) return {.json = std::move(body)};
  if (!body.is_object()) body = Json::object();
  body.erase("Domainname");
  Json& host = body["HostConfig"];
  if (!host.is_object()) host = Json::object();
  host["Init"] = true;
  host.erase("DnsOptions");
  if (starts_on_host_network(body)) host.erase("DnsSearch");
  return {.json = std::move(body), .model = container::ProcessModel::native, .is_strict = false};
}

std::string image_user_of(const Scope& scope, const Json& record, const std::string& image_id) {
  if (!is_earlier_record(record)) return text_in(record, "image_user");
  const auto image = find_image(scope, image_id);
  return image ? text_in(field_in(*image, "config"), "User") : "";
}

}  // namespace cluster::docker
