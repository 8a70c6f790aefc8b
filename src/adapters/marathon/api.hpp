// Marathon's REST API: "/v2/..." and "/ping". docs/reference/marathon.md lists its requests.
//
// Apps, pods and groups are services of this cluster. A request is answered from one view of the
// cluster, on the thread that answers queries. What it changes becomes requests of operators
// (src/master/operator) with the caller that HTTP showed, so they have the same permissions and
// audit trail as those of command line tools.
//
// Used on the node thread only. It belongs to one master, which must outlive it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "adapters/marathon/api_pages.hpp"
#include "adapters/marathon/changes.hpp"
#include "adapters/marathon/events.hpp"
#include "adapters/marathon/leader_api.hpp"
#include "adapters/marathon/request_path.hpp"
#include "adapters/marathon/team_scope.hpp"
#include "node/gateway/admission.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/leader_watch.hpp"

namespace cluster::marathon {

using gateway::HttpReply;

struct MarathonSettings {
  gateway::AdmissionRules admission{};
  std::string cluster_name{};
  Endpoint http{};  // Where this master serves HTTP.
  bool is_secure = false;
};

class MarathonApi final : public LeaderApi {
 public:
  MarathonApi(const gateway::MasterParts&, MarathonSettings,
              std::function<gateway::LeaderNews()> leader);
  MarathonApi(const MarathonApi&) = delete;
  MarathonApi& operator=(const MarathonApi&) = delete;

  bool is_ready(const HttpRequest&) const override;
  void handle(HttpRequest, std::shared_ptr<HttpReply>) override;
  void on_report(const TaskKey& task, const TaskStatus& status) override {
    events_.on_report(task, status);
  }

 private:
  struct Call {
    HttpRequest request;
    RequestPath path;
    Caller caller;
    std::shared_ptr<HttpReply> reply;
    TeamScope scope{};
  };
  using Planner = std::function<Plan(const Reading&)>;

  // Returns null if this API has no such request. `right` is what the request needs. Neither
  // depends on the body (request_planners.cpp).
  static Planner planner_for(const Call&, const Json& body, const ChangeOptions&, Right& right);
  static Planner app_planner(const Call&, const Json& body, const ChangeOptions&, Right& right);
  static Planner group_planner(const Call&, const Json& body, const ChangeOptions&);

  // Each responds with a refusal and returns false, unless the caller may go on.
  bool select_team(Call&, const std::string& project) const;
  bool check_right(const Call&, Right, const AccessObject& = {}) const;
  AccessObject object_of_change(const Call&) const;

  void redirect(const Call&) const;
  void respond_info(const Call&) const;
  void respond_leader(const Call&) const;
  void read(const Call&, Page, const registry::CallerRights&, bool with_waiting_tasks = true);
  void change(const std::shared_ptr<Call>&, const Planner&);
  void apply(const std::shared_ptr<Call>&, std::shared_ptr<Changes>, std::size_t next);
  void finish(const std::shared_ptr<Call>&, const std::shared_ptr<Changes>&);
  void respond_after(const Call&, const std::shared_ptr<Changes>&);
  void tell_listeners(const Call&, const Changes&);
  // "/v2/eventSubscriptions" and DELETE "/v2/leader" (cluster_requests.cpp).
  void respond_subscriptions(const Call&) const;
  void change_subscription(const std::shared_ptr<Call>&);
  void abdicate(const std::shared_ptr<Call>&);
  std::string next_version();

  gateway::MasterParts parts_;
  const MarathonSettings settings_;
  const std::function<gateway::LeaderNews()> leader_;
  WallTime last_version_{};
  MarathonEvents events_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::marathon
