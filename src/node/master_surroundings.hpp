// Connects the controllers of a node to agents, machine providers, backup stores and threads.
//
// Node thread only. The destructor waits for the threads; a change of the leader does not.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "base/files/workers.hpp"
#include "cluster/machine_provider.hpp"
#include "master/control/controller.hpp"

namespace cluster::node {

class MasterSurroundings {
 public:
  using Providers = std::function<std::shared_ptr<MachineProvider>(const std::string&)>;

  MasterSurroundings(master::ControllerParts, Providers);  // The function may be empty.

  // Returns functions that must not be called after this object's end.
  master::Surroundings functions();

 private:
  template <class T>
  using Done = master::Surroundings::Done<T>;

  void ask_agent(admin::Envelope, Done<wire::AdminBody>);
  void call_provider(const pools::ProviderCall&, std::stop_token, Done<ProviderOutput>);
  void write_backup(const master::BackupOrder&, Done<BackupSchedule>);
  void compute(std::function<void()> work, std::function<void()> done);

  const master::ControllerParts parts_;
  const Providers providers_;
  admin::Client agents_;
  std::optional<std::stop_callback<std::function<void()>>> close_backup_;
  agentlib::Workers workers_;
};

}  // namespace cluster::node
