// The part of `cluster deploy` for whole applications. It needs the importers.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"

namespace cluster::app {

struct ImportInput {
  std::vector<std::string> files;           // Folders, too; "-": standard input.
  std::vector<std::string> variables;       // NAME=VALUE
  std::vector<std::string> variable_files;  // As Nomad has them.
  std::vector<std::string> env_files;
  std::vector<std::string> profiles;
  bool no_override = false;
  std::optional<std::string> piped;  // The standard input, if it has been read.
};

struct DeployOptions {
  ConnectOptions client;
  ImportInput input;
  JobFileOptions parameters;
  ChangeOptions change;
  ApplicationOptions application;
  std::string role;
  WaitOption wait;
  bool check = false;
  bool accept_losses = false;
  bool json = false;
  std::string label;  // Names the context in JSON, if the command has several.
  // Gets the batch of `ApplicationOptions::one_time`.
  std::function<void(JobSpec)> take_batch;
};

void add_import_input(CliCommand, ImportInput&);  // Adds all options but `files`.

int deploy_application(const DeployOptions&);

}  // namespace cluster::app
