// Lists the built-in packages and those in a directory of the master, such as a copy of Universe.
#pragma once

#include <string>
#include <vector>

#include "adapters/dcos/package.hpp"

namespace cluster::dcos {

// Sorts by name, and puts each package's default version first: the built-in one, or else the
// latest release. It reads only the files package.json. `directory` may be empty.
Result<std::vector<Package>> read_catalog(const std::string& directory);
// Reads the other files of one of these packages.
Result<Package> load_package(Package);

}  // namespace cluster::dcos
