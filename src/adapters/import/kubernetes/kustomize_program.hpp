// Runs Kustomize on this machine.
#pragma once

#include "cluster/import.hpp"

namespace cluster::importing::kubernetes {

// Sets `kustomize` for the files that the request has now, which must come from this machine's
// disk. Texts that are added later never start a program.
void enable_kustomize(ImportRequest&);

}  // namespace cluster::importing::kubernetes
