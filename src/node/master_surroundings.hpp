// Connects the controllers of a node to agents, machine providers, backup stores and threads.
//
// Node thread only. The destructor waits for the threads; a change of the leader does not.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/files/workers.hpp"
#include "cluster/machine_provider.hpp"
#include "master/control/controller.hpp"

namespace cluster::calls {
class Connection;
}

namespace cluster::node {

class MasterSurroundings {
 public:
  using Providers = std::function<std::shared_ptr<MachineProvider>(const std::string&)>;

  // The function may be empty. The S3 servers of confined jobs must not be in `blocked_ranges`.
  MasterSurroundings(master::ControllerParts, Providers, std::vector<std::string> blocked_ranges);

  // Returns functions that must not be called after this object's end.
  master::Surroundings functions();

 private:
  template <class T>
  using Done = master::Surroundings::Done<T>;

  void ask_agent(admin::Envelope, Done<wire::AdminBody>);
  void call_provider(const pools::ProviderCall&, std::stop_token, Done<ProviderOutput>);
  void write_backup(const master::BackupOrder&, Done<BackupSchedule>);
  void run_backup_task(const admin::VolumeBackupTask&, const std::stop_token&,
                       Done<std::vector<StoredVolumeBackup>>);
  std::shared_ptr<calls::Connection> connect() const;  // To this master.
  void compute(std::function<void()> work, std::function<void()> done);

  const master::ControllerParts parts_;
  const Providers providers_;
  const std::vector<std::string> blocked_ranges_;
  admin::Client agents_;
  std::optional<std::stop_callback<std::function<void()>>> close_backup_;
  struct BackupConnection {
    std::shared_ptr<calls::Connection> connection;  // Null: it is closed.
    std::optional<std::stop_callback<std::function<void()>>> close;
  };
  std::list<BackupConnection> backup_connections_;
  agentlib::Workers workers_;
};

}  // namespace cluster::node
