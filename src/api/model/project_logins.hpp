// Adds a project's credentials for registries to those of the cluster, for their way to an agent.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace cluster {

struct ProjectLogins {
  std::string owner{};  // The project's name and id. Empty: there are no logins.
  std::string file{};   // As `docker login` writes it.
  // The cluster's logins, and the images that agents have pulled with them, serve a team only for
  // the repositories of `shared_images`.
  bool is_of_team = false;
  std::set<std::string> shared_images{};
  bool cluster_has_logins = false;  // Then images that release 1.1 has cached may be private.
};

// A reader that takes the result for a file of `docker login` finds only the cluster's logins.
std::string with_project_logins(std::string_view clusters_file, const ProjectLogins&);
ProjectLogins project_logins_in(std::string_view joined);

}  // namespace cluster
