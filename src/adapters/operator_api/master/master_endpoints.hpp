// Serves Mesos' operator API v1 and the older endpoints of a master: everything except the
// scheduler API.
//
// Lists are made on another thread, from an immutable view of the cluster (cluster_reader.hpp).
// Changes are requests of operators (src/master/operator), so they appear in the audit trail.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/operator_api/master/cluster_reader.hpp"
#include "adapters/operator_api/master/master_events.hpp"
#include "adapters/operator_api/master/master_facts.hpp"
#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"
#include "schema/mesos/master.pb.h"

namespace cluster::gateway {

// The parts must outlive the endpoints. The functions are called on the node thread.
struct MasterEndpointParts {
  runtime::Host& host;
  registry::RegistryDriver& registry;
  master::MasterDriver& master;
  operators::Service& operators;
  std::function<Metrics()> metrics;  // Returns the metrics of the process.
  // Returns the response of a master that does not lead: to the same target at the leader, or 503.
  std::function<HttpResponse(const std::string& target)> redirect;
  // The leading master has given up an agent; empty: nobody wants to know.
  std::function<void(const AgentId&)> on_agent_lost{};
  const Log* log = nullptr;  // Null: the flags have no quorum.
};

class MasterEndpoints {
 public:
  // Called on the node thread, like the destructor. No request may arrive any more by then.
  MasterEndpoints(MasterEndpointParts, MasterFacts);

  // Called on the gateway's thread. Returns false, and leaves the request as it is, if its path is
  // none of these endpoints.
  bool handle(HttpRequest&, const std::shared_ptr<HttpReply>&);

  // An agent reported this status of a living task. Node thread only.
  void on_report(const TaskKey& key, const TaskStatus& status) { events_.on_report(key, status); }

 private:
  using Call = mesos::master::Call;
  using Response = mesos::master::Response;
  // The result of a call: the response if the status is 200, and otherwise what is wrong.
  using OnAnswer = std::function<void(int status, const std::string& problem, const Response*)>;
  struct Asked {  // Keeps a request without its body, which has been read.
    std::string target;
    std::string who;
    Caller caller;
    std::shared_ptr<HttpReply> reply;
  };
  static Asked asked_by(const HttpRequest&, std::shared_ptr<HttpReply>);

  void handle_api(const HttpRequest&, const std::shared_ptr<HttpReply>&);
  void handle_old(std::string_view endpoint, HttpRequest&, const std::shared_ptr<HttpReply>&);
  void handle_change(std::string_view endpoint, const HttpRequest&,
                     const std::shared_ptr<HttpReply>&);
  // The functions from here on run on the node thread.
  void serve_page(std::string_view endpoint, const HttpRequest&, std::shared_ptr<HttpReply>);
  void update_facts();
  registry::CallerRights rights_of(const Caller& sender) const;
  bool is_redirected(const Asked&);
  void run(const Call&, const Asked&, OnAnswer);
  void change(const Call&, const Asked&, const OnAnswer&);
  // Called on any thread; null: all requests were applied.
  using OnApplied = std::function<void(const Error*)>;
  // Makes one request after another, and stops at the first that fails.
  void apply(const Asked&, std::vector<wire::AdminBody> requests, OnApplied);

  MasterEndpointParts parts_;
  MasterFacts facts_;
  ClusterReader reader_;
  MasterEvents events_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
