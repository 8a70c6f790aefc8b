// `cluster volumes` shares these parts with its subcommands.
#pragma once

#include <memory>
#include <string>

#include "cli.hpp"
#include "client.hpp"

namespace cluster::app {

struct VolumeScope {
  ConnectOptions client;
  std::string agent;  // An id or host name; empty: all agents.
  ChangeOptions change;
  bool json = false;
};

// Prints the output of commands, notices and warnings. With `json`, all goes to standard error.
void print_messages(const VolumeResult&, bool json);

void add_volume_moves(CliCommand volumes, const std::shared_ptr<VolumeScope>&);
void add_volume_ownership(CliCommand volumes, const std::shared_ptr<VolumeScope>&);
void add_volume_copies(CliCommand volumes, const std::shared_ptr<VolumeScope>&);
void add_volume_backups(CliCommand volumes, const std::shared_ptr<VolumeScope>&);
void add_volume_protection(CliCommand volumes, const std::shared_ptr<VolumeScope>&);
void add_volume_backup_list(CliCommand volumes, const std::shared_ptr<VolumeScope>&);

}  // namespace cluster::app
