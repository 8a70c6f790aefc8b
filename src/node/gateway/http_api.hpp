// The APIs that gateways serve beside the web UI. A gateway knows only these interfaces; whoever
// makes it lists the APIs, as src/adapters/apis does for `mesos_gateway`.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cluster/agent.hpp"
#include "cluster/gateway.hpp"
#include "cluster/result.hpp"
#include "node/gateway/admission.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http.hpp"
#include "node/gateway/leader_watch.hpp"
#include "node/gateway/node_side.hpp"
#include "runtime/http/server.hpp"

namespace cluster::gateway {

// The gateway of a master offers this to its APIs.
struct ApiContext {
  const GatewayOptions& options;
  AdmissionRules admission{};
  Endpoint http{};  // Where others reach the gateway.
  runtime::Host& host;
  http::HttpServer& server;
  std::shared_ptr<NodeSide> node;
};

// An API of a master's gateway.
class HttpApi {
 public:
  virtual ~HttpApi() = default;

  // Called once before all others. The context is valid until the server has stopped.
  virtual Result<void> open(const ApiContext&) = 0;
  // Ends what uses the server, if `open` was called. Called on neither of the following threads.
  virtual void close() = 0;

  // These are called on the server's thread. A request goes to the first API that serves it.
  virtual bool serves(const HttpRequest&) const = 0;
  // True if the client must see a redirect to the leader. Otherwise the gateway follows it.
  virtual bool shows_redirect(const HttpRequest&) const { return false; }
  virtual void handle(HttpRequest, std::shared_ptr<HttpReply>) = 0;

  // The others are called on the node thread, the last two only between `serve` and `leave`. The
  // parts may be used until `leave` returns.
  virtual void serve(const MasterParts&) = 0;
  virtual void leave() = 0;
  // Another master leads, or something else of the news has changed.
  virtual void on_leader(const LeaderNews&) = 0;
  // An agent has reported this status of a living task.
  virtual void on_report(const TaskKey&, const TaskStatus&) = 0;
};

// The gateway of an agent offers this to its API, as long as it serves the agent.
struct AgentApiContext {
  using Then = std::function<void(HttpRequest, const std::shared_ptr<HttpReply>&)>;

  Agent& agent;
  const AgentOptions& options;
  runtime::Host& host;
  Endpoint http{};  // See `AgentGateway::endpoint`. Port 0: it passes on no request.
  // Returns the sender as the request shows it, unverified.
  std::function<Caller(const HttpRequest&)> sender_of;
  // Calls `then` if the sender has this right for anything, and refuses the request if not. The API
  // must still check each object (agent_access.hpp). These functions are called on the server's
  // thread.
  std::function<void(Right, HttpRequest, std::shared_ptr<HttpReply>, Then then)> check;
};

// The API of an agent's gateway.
class AgentApi {
 public:
  virtual ~AgentApi() = default;

  // These two are called on the node thread. The context's options are valid only during the call.
  virtual void serve(const AgentApiContext&) = 0;
  virtual void leave() = 0;

  // These are called on the server's thread. True: `handle` gets the request before its body.
  virtual bool is_streamed(const HttpRequest& head) const = 0;
  // Called only between `serve` and `leave`, with every request except that for the metrics.
  virtual void handle(HttpRequest, const std::shared_ptr<HttpReply>&) = 0;
};

// They make what `mesos_gateway` and `mesos_agent_gateway` return. No API: nullptr.
std::shared_ptr<Gateway> make_gateway(GatewayOptions, std::vector<std::unique_ptr<HttpApi>>);
std::shared_ptr<AgentGateway> make_agent_gateway(GatewayOptions, std::unique_ptr<AgentApi>);

// Answers a request that neither the gateway nor an API serves, in a build without APIs.
HttpResponse no_such_api(const HttpRequest&);

}  // namespace cluster::gateway
