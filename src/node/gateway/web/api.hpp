// The JSON API of the web UI, below /cluster/v1/. routes.hpp describes its requests.
//
// Lists are made on another thread from an immutable view of the cluster. Objects and changes are
// requests of operators (src/master/operator) with the caller that HTTP showed, so they have the
// same permissions and audit trail as those of command line tools.
//
// Used on the node thread only. It belongs to one master, which must outlive it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "master/operator/queries/queries.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/leader_watch.hpp"
#include "node/gateway/web/call.hpp"
#include "node/gateway/web/calls/client_calls.hpp"
#include "node/gateway/web/departure_watch.hpp"
#include "node/gateway/web/event_stream.hpp"
#include "node/gateway/web/history.hpp"
#include "node/gateway/web/login/sessions.hpp"
#include "node/gateway/web/routes.hpp"
#include "node/gateway/web/service_traffic.hpp"
#include "node/gateway/web/task_files.hpp"
#include "node/gateway/web/waiting_files.hpp"

namespace cluster::gateway {

struct WebSettings {
  SessionSettings sessions{};
  ReadJobFile read_job{};
};

class WebApi {
 public:
  WebApi(const MasterParts&, WebSettings, std::function<LeaderNews()> leader);
  WebApi(const WebApi&) = delete;
  WebApi& operator=(const WebApi&) = delete;

  // For paths below `web_api_path`.
  void handle(HttpRequest, std::shared_ptr<HttpReply>);
  // "/metrics", for Prometheus.
  void serve_metrics(HttpRequest, const std::shared_ptr<HttpReply>&) const;

 private:
  void redirect(const WebCall&) const;
  void serve(const WebRoute&, const WebCall&);
  void dispatch(const WebRoute&, const WebCall&);
  void change(const WebRoute&, const WebCall&);
  void perform(const WebCall&, Result<WebChange>);
  void serve_services(const WebCall&);  // The list, or one of them.
  void serve_overview(const WebCall&, const registry::CallerRights&);
  Result<void> admit(const WebRoute&, const WebCall&) const;
  void ask(const WebCall&, wire::AdminBody query);
  // Responds on another thread with what `make` returns for a view of the cluster.
  using Make = std::function<Result<std::string>(const operators::View&)>;
  void read(WebCall, Make make, operators::ViewDetail = operators::ViewDetail::basic);
  // Changes whenever the answer to a request can have changed.
  std::string tag_of(const WebCall&) const;

  MasterParts parts_;
  const WebSettings settings_;
  const std::function<LeaderNews()> leader_;
  Sessions sessions_;
  TaskFiles files_;
  ServiceTraffic traffic_;
  EventStreams events_;
  MetricsHistory history_;
  ClientCalls calls_;
  const std::shared_ptr<runtime::WorkQueue> metric_pages_;  // Formats them off the node thread.
  // A large job file can take many seconds to parse, for which no query must wait.
  const std::shared_ptr<runtime::WorkQueue> job_files_;
  WaitingFiles waiting_files_;
  DepartureWatch departures_{parts_.host};
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
