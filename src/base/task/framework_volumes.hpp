// A reserved volume belongs to the project of the framework that has created it. The volume that a
// framework of "blog" knows as "v" is stored as "framework-blog.v" (ADR 0089).
#pragma once

#include <string>
#include <string_view>

#include "base/task/framework_names.hpp"

namespace cluster {

// Returns an empty text for the default project.
constexpr std::string_view project_of_reserved_volume(std::string_view stored) {
  return project_of_framework(stored);
}

inline std::string stored_volume_id(std::string_view framework, std::string_view offered) {
  return framework_id_in(project_of_framework(framework)).append(offered);
}

inline std::string offered_volume_id(std::string_view stored) {
  return std::string(stored.substr(framework_id_in(project_of_reserved_volume(stored)).size()));
}

}  // namespace cluster
