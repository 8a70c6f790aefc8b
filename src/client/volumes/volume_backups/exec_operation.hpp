// Carries out an operation with exec requests (api/wire/exec_messages.hpp). That is all that a dump
// command needs, and all that agents of earlier versions offer.
#pragma once

#include <memory>

#include "client/volumes/volume_backups/agents.hpp"

namespace cluster::backups {

std::unique_ptr<Operation> make_exec_operation(Agents&, const Part&, wire::StartVolumeOperation);

}  // namespace cluster::backups
