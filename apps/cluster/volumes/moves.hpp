// `cluster volumes move`: the masters move an instance with its volumes, and this command follows.
#pragma once

#include <memory>
#include <string>

#include "cli.hpp"
#include "volumes/volume_finder.hpp"

namespace cluster::app {

void add_volume_moves(CliCommand volumes, const std::shared_ptr<VolumeScope>&);

// Returns a service whose volumes are moving away from the agent, or have to because it drains;
// empty if there is none.
Result<std::string> service_that_leaves(CliClient&, const AgentId&);

}  // namespace cluster::app
