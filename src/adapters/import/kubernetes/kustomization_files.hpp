// Finds the files that a kustomization stands for.
#pragma once

#include <string_view>
#include <vector>

#include "adapters/import/import.hpp"

namespace cluster::importing::kubernetes {

bool has_kustomization_name(std::string_view path);

// Returns the request's files without those that were found in the folder of a kustomization and
// that it does not list, followed by the listed ones that the request lacks.
// If the request can run Kustomize, its output replaces a kustomization and all that it lists.
std::vector<InputFile> select_kustomized_files(const ImportRequest&, Imported&);

}  // namespace cluster::importing::kubernetes
