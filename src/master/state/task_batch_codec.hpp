// The encoding of the commands that end tasks, or launch many. Only for command_codec.cpp.
#pragma once

#include "api/model/commands.hpp"
#include "api/wire/common_codec.hpp"

namespace cluster::registry {

void write_launches(schema::registry::LaunchTasks::Builder, const LaunchTasks&);
// The tasks that this returns have complete specs.
LaunchTasks read_launches(wire::Decoding&, schema::registry::LaunchTasks::Reader);

void write_end(schema::registry::EndTask::Builder, const EndTask&);
EndTask read_end(wire::Decoding&, schema::registry::EndTask::Reader);

void write_ends(schema::registry::EndTasks::Builder, const EndTasks&);
EndTasks read_ends(wire::Decoding&, schema::registry::EndTasks::Reader);

}  // namespace cluster::registry
