// The environment with which the clients of Docker, ECS and DC/OS act as the user of a command.
#pragma once

#include <map>
#include <string>

#include "client.hpp"

namespace cluster::app {

// Prints the variables for a shell, with a comment on what the user still has to do.
void print_api_variables(const std::map<std::string, std::string>&);

// Adds `cluster apis env`.
void add_api_environment(CliCommand apis);

}  // namespace cluster::app
