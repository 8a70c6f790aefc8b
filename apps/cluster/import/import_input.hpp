// Reads the input of `cluster import` and `cluster deploy`, and prints what was lost.
#pragma once

#include <vector>

#include "cluster/import.hpp"
#include "services/application.hpp"

namespace cluster::app {

Result<ImportRequest> import_request_of(const ImportInput&);

// Prints fatal remarks, then warnings, then one line for all harmless ones. Returns false if one is
// fatal.
bool print_remarks(const std::vector<ImportRemark>&);
int print_import_errors(const std::vector<ImportError>&);  // Returns the exit code.

}  // namespace cluster::app
