#include "api/model/api_setting.hpp"
#include "base/field_json.hpp"

namespace cluster {

Result<KnownApi> find_known_api(std::string_view name) {
  std::string names;
  for (const KnownApi& known : known_apis) {
    if (known.name == name) return known;
    names.append(names.empty() ? "" : ", ").append(known.name);
  }
  return Error{Errc::invalid_argument,
               "there is no API " + std::string(name) + "; choose one of " + names};
}

std::string document_of_api(std::string_view name) { return documents::apis.name_of(name); }

std::string to_json(const ApiSetting& setting) { return fields::text_with_newer(setting); }

Result<ApiSetting> parse_api_setting(std::string_view json) {
  return fields::read_with_newer<ApiSetting>(json, "the API's setting");
}

}  // namespace cluster
