// Mesos' scheduler API v1: POST /api/v1/scheduler.
//
// Used on the gateway's thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "adapters/scheduler_api/session.hpp"
#include "node/gateway/http.hpp"
#include "node/gateway/leader_watch.hpp"

namespace cluster::gateway {

class SchedulerApi {
 public:
  using MakeAlarm = std::function<std::unique_ptr<runtime::Alarm>(std::function<void()>)>;
  struct Parts {
    std::shared_ptr<NodeSide> node;
    std::shared_ptr<Executor> loop;  // The gateway's thread.
    bool is_private = false;         // See `MasterDriver::open_scheduler`.
    MakeAlarm make_alarm;
    std::function<MasterFacts()> facts;
    std::function<std::optional<HttpResponse>(const HttpRequest&)> redirect;  // None: it leads.
  };
  explicit SchedulerApi(Parts parts);
  SchedulerApi(const SchedulerApi&) = delete;
  SchedulerApi& operator=(const SchedulerApi&) = delete;
  ~SchedulerApi();  // Ends all streams.

  void handle(HttpRequest, std::shared_ptr<HttpReply>);
  // Tells all frameworks that the cluster has given up an agent.
  void on_agent_lost(const AgentId&);
  void on_maintenance(std::shared_ptr<const MaintenancePlan>);
  std::size_t sessions() const { return sessions_.size(); }

 private:
  void subscribe(const HttpRequest&, const SchedulerCall&, std::shared_ptr<HttpReply>);
  // Responds to a call of a framework that has no session.
  void refuse_unsubscribed(const std::string& framework_id, std::shared_ptr<HttpReply>);

  const Parts parts_;
  std::shared_ptr<const MaintenancePlan> maintenance_ = std::make_shared<const MaintenancePlan>();
  const SchedulerSession::Environment environment_;
  std::set<std::shared_ptr<SchedulerSession>> sessions_;
  // The key has both ids of a framework, because those of two projects may choose the same.
  std::map<std::pair<std::string, FrameworkId>, std::shared_ptr<SchedulerSession>> subscribed_;
};

}  // namespace cluster::gateway
