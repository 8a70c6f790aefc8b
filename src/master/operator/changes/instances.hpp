// Answers GetInstances at the leading master: it feeds `InstanceWaits` and sends its answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "master/driver.hpp"
#include "master/operator/changes/instance_waits.hpp"
#include "master/operator/known_ingresses.hpp"
#include "master/operator/queries/query_thread.hpp"
#include "master/operator/request.hpp"
#include "master/parts/activity.hpp"
#include "master/replica/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

// Used only on the node thread. The drivers must outlive it.
class Instances {
 public:
  Instances(runtime::Host&, const Log&, registry::RegistryDriver&, master::MasterDriver&);
  Instances(const Instances&) = delete;
  Instances& operator=(const Instances&) = delete;

  // Handles a GetInstances. The caller must have been identified.
  void on(Request, Reply);
  // Call it for each change that is not in the log.
  void on_live(const master::LiveChange&);

  std::size_t waiting() const { return waits_ ? waits_->waiting() : 0; }
  const KnownIngresses& ingresses() const { return ingresses_; }

 private:
  void lead(bool leading);
  void answer_due();
  void set_alarm();
  std::string address_of(const master::Core&, const AgentRecord&);

  runtime::Host& host_;
  const Log& log_;
  registry::RegistryDriver& registry_;
  master::MasterDriver& master_;
  std::unique_ptr<InstanceWaits> waits_;  // Set while this master leads.
  std::uint64_t term_ = 0;
  // The addresses of agents whose endpoint has none, as their connections showed them.
  std::map<AgentId, std::string> addresses_;
  KnownIngresses ingresses_;
  std::unique_ptr<runtime::Alarm> alarm_;
  bool is_sending_ = false;  // The thread is busy.
  runtime::Lifeline lifeline_;
  QueryThread thread_;  // Declared last: its work must end first.
};

}  // namespace cluster::operators
