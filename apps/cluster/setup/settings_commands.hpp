// `cluster node settings` and `cluster node set`.
#pragma once

#include "cli.hpp"

namespace cluster::app {

void add_settings_commands(CliCommand node);

}  // namespace cluster::app
