// The JSON of project_logins.hpp.
#include <nlohmann/json.hpp>

#include "api/model/project_logins.hpp"
#include "base/text/json_text.hpp"

namespace cluster {

std::string with_project_logins(std::string_view clusters_file, const ProjectLogins& logins) {
  auto joined = json_from<nlohmann::json>(clusters_file);
  if (!joined.is_object()) joined = nlohmann::json::object();
  joined["project"] = logins.owner;
  joined["project_file"] = logins.file;
  return printed(joined);
}

ProjectLogins project_logins_in(std::string_view joined) {
  const auto all = json_from<nlohmann::json>(joined);
  return {.owner = text_in(all, "project"), .file = text_in(all, "project_file")};
}

}  // namespace cluster
