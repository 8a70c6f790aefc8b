// Runs the engine of services at the leading master: it feeds the core with applied entries and
// agents' reports, and proposes its commands.
//
// Created when this master begins to lead, and destroyed when it stops. Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "master/control/http.hpp"
#include "master/controllers/services/core.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::services {

// The functions that the engine needs of other parts of the process.
struct ServiceSurroundings {
  HttpClient http{};  // Empty: this process sends no HTTP requests.
  // Called when `ServiceManager::counts` returns something new for a service.
  std::function<void(const std::string& service)> on_counts{};
  // Sends the request to its agent, and calls `done` once on the node thread, never inside the
  // call. Empty: this process asks no agents.
  using OnProgress = std::function<void(const Result<wire::VolumeProgress>&)>;
  std::function<void(const VolumeRequest&, OnProgress done)> ask_agent{};
};

class ServiceManager {
 public:
  // `state` and the driver must outlive this object.
  ServiceManager(runtime::Host&, const ClusterState& state, master::MasterDriver&,
                 ServiceSurroundings = {}, ServiceTuning = {});
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  // Call it after each applied entry, when the state already shows the effects.
  void on_applied(const std::vector<ClusterEvent>&);
  // Call it when an agent has reported a task's status.
  void on_report(const TaskKey&, const TaskStatus&);

  // See `ServiceCore`.
  std::vector<wire::VersionCount> counts(const std::string& service) const {
    return core_.counts(service);
  }
  Metrics metrics() const { return core_.metrics(); }

 private:
  void settle();
  void ask(const ApprovalRequest&);
  void ask(const VolumeRequest&);
  void set_alarm() { alarm_->set(core_.deadline()); }

  runtime::Host& host_;
  const ClusterState& state_;
  master::MasterDriver& master_;
  const ServiceSurroundings surroundings_;
  ServiceCore core_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::services
