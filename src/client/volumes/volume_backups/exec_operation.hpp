// Carries out a dump, or a restore that streams one, with exec requests
// (api/wire/exec_messages.hpp).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/volumes/volume_backups/agents.hpp"

namespace cluster::backups {

std::unique_ptr<Operation> make_exec_operation(Agents&, const Part&,
                                               std::vector<std::string> command);

}  // namespace cluster::backups
