#include "api/model/service_volumes.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const ServiceVolumes& volumes) { return fields::text_with_newer(volumes); }

Result<ServiceVolumes> parse_service_volumes(std::string_view json) {
  return fields::read_with_newer<ServiceVolumes>(json, "the volumes of a service");
}

}  // namespace cluster
