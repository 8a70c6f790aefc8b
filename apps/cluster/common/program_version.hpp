// Only the program links its version, so a new commit rebuilds nothing else.
#pragma once

namespace cluster::app {

// Returns the version, and the commit if the build knows it: "1.2.3+0a1b2c3d".
const char* program_version();

}  // namespace cluster::app
