// Says what `--project` means for each command.
#pragma once

#include <cstdint>
#include <string_view>

namespace cluster::app {

enum class ProjectUse : std::uint8_t {
  none,      // The command concerns the whole cluster, and rejects the option.
  names,     // Plain names mean this project. The default is the user's only one.
  scope,     // The option limits what the command shows or grants.
  argument,  // The command's argument names a project, and the option must agree with it.
};

// `command` is a path such as "secrets set". The result for an unknown one is `none`, so a new
// command cannot ignore the option by accident.
ProjectUse project_use_of(std::string_view command);

}  // namespace cluster::app
