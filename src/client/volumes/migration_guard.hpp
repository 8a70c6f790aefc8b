// Keeps restores away from a project whose volumes a migration may have copied for the last time.
// Agents do not know of migrations, so the client asks the leader. It blocks.
#pragma once

#include <functional>
#include <string>

#include "client/volumes/volume_work.hpp"

namespace cluster::calls {

// Runs `replace`, which replaces data of the qualified `name`. The project's gate is checked
// before, at the commit, and afterwards, so a success without a warning precedes the last copy.
Result<void> unless_migrating(const VolumeContext&, const std::string& name,
                              const std::function<Result<void>()>& replace);

}  // namespace cluster::calls
