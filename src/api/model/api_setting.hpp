// The document that enables an optional API, such as Docker's (docs/adr/0043-optional-apis.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "api/model/document_kind.hpp"
#include "api/model/project.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"

namespace cluster {

struct KnownApi {
  std::string_view name;
  std::uint16_t port = 0;
  std::uint16_t tls_port = 0;
};
inline constexpr std::array known_apis{KnownApi{"dcos", 5080, 5080}, KnownApi{"docker", 2375, 2376},
                                       KnownApi{"ecs", 4566, 4566}};
Result<KnownApi> find_known_api(std::string_view name);

// The records of the APIs are in the namespaces of keys that begin with this.
inline constexpr std::string_view api_namespace_prefix = "cluster.apis/";
inline constexpr std::uint64_t api_records_bytes_max = 256u << 20;  // The quota of each.

// The name includes the project's id, so a later project of the same name inherits no records.
inline std::string records_namespace(const std::string& api, const ProjectRecord& project) {
  return std::string(api_namespace_prefix) + api + '/' + project.name + '/' + project.id;
}

struct ApiSetting {
  std::uint32_t port = 0;
  std::string packages{};
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(port, packages)
};

std::string document_of_api(std::string_view name);
std::string to_json(const ApiSetting&);
Result<ApiSetting> parse_api_setting(std::string_view json);

namespace documents {
inline constexpr DocumentKind<ApiSetting> apis{
    .prefix = "settings/apis/", .decode = parse_api_setting, .encode = to_json};
}  // namespace documents

}  // namespace cluster
