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
  joined["team"] = nullptr;
  if (logins.is_of_team)
    joined["team"] = {{"images", logins.shared_images}, {"has_logins", logins.cluster_has_logins}};
  return printed(joined);
}

ProjectLogins project_logins_in(std::string_view joined) {
  const auto all = json_from<nlohmann::json>(joined);
  ProjectLogins logins{.owner = text_in(all, "project"), .file = text_in(all, "project_file")};
  const auto team = all.find("team");
  if (team == all.end() || !team->is_object()) return logins;
  logins.is_of_team = true;
  logins.cluster_has_logins = team->value("has_logins", nlohmann::json()) == true;
  for (const auto& image : team->value("images", nlohmann::json())) {
    if (image.is_string()) logins.shared_images.insert(image.get<std::string>());
  }
  return logins;
}

}  // namespace cluster
