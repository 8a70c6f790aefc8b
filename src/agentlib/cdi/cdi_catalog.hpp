// The CDI specifications of a machine, and which of their devices are which GPUs.
//
// Names such as "0" need not follow the driver's order, so a GPU is recognized by its device files.
#pragma once

#include <string>
#include <vector>

#include "agentlib/cdi/cdi_spec.hpp"
#include "cluster/agent_extensions.hpp"

namespace cluster::agentlib {

struct CdiCatalog {
  std::vector<CdiSpec> specs{};         // The first takes precedence.
  std::vector<std::string> problems{};  // Each names a file that cannot be used.
};

// Reads *.json and *.yaml. Later directories take precedence, and missing ones are skipped.
CdiCatalog read_cdi_catalog(const std::vector<std::string>& directories);

// Returns the GPUs of the kinds VENDOR/gpu, each once. Groups such as "all" do not count.
Gpus gpus_in_catalog(const CdiCatalog&);

// Returns the edits for those of `gpus` whose files are among `devices`. They never include a file
// of another GPU. A GPU without a specification needs none, unless a file is unusable or outdated.
Result<CdiEdits> edits_for_gpus(const CdiCatalog&, const Gpus& gpus,
                                const std::vector<std::string>& devices);

}  // namespace cluster::agentlib
