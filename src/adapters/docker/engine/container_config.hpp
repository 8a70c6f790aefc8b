// Converts the body of /containers/create into a job. Pure.
#pragma once

#include <string>
#include <vector>

#include "adapters/container/container_options.hpp"
#include "adapters/docker/engine/container.hpp"
#include "adapters/docker/resources/attachments.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::docker {

struct EndpointConfig {
  std::string network{};
  std::vector<std::string> aliases{};
  std::string mac_address{};
  Json options = Json::object();  // Links and DriverOpts.
};

// The body of /containers/create with canonical keys, and the rules by which it is converted.
struct ContainerBody {
  Json json{};
  container::ProcessModel model = container::ProcessModel::docker;
  bool is_strict = true;  // False: what cannot be honoured is ignored without a warning.
};

struct ContainerConfig {
  JobSpec job{};  // It lacks its names, its networks and its layer.
  std::vector<EndpointConfig> networks{};
  VolumeDefinitions volumes{};
  std::vector<HostPortRange> port_ranges{};
  bool auto_remove = false;
  std::vector<std::string> warnings{};
};

// Fills in what the request leaves to the image, whose OCI configuration is `image`.
Json with_image_defaults(Json body, const Json& image, const std::string& id);

// `body` has the image's defaults. Fails for fields that are set and cannot be honoured.
Result<ContainerConfig> convert_container(const Json& body, const std::string& id);
// Converts the record at `container_config_key`.
Result<ContainerConfig> convert_stored_container(const Json& record, const std::string& id);

// Reads an entry of EndpointsConfig.
EndpointConfig read_endpoint(ObjectReader& parent, const std::string& field);

}  // namespace cluster::docker
