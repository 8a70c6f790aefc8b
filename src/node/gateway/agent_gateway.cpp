// The gateway of an agent: its metrics, and the API that it was given.
//
// Callers need rights, about which the agent asks the leading master.
#include <memory>
#include <optional>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "api/model/caller.hpp"
#include "api/wire/member_messages.hpp"
#include "cluster/gateway.hpp"
#include "cluster/text.hpp"
#include "node/gateway/agent_access.hpp"
#include "node/gateway/agent_address.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http_api.hpp"
#include "node/gateway/on_server.hpp"
#include "node/gateway/own_address.hpp"
#include "node/gateway/stream_guard.hpp"
#include "node/gateway/web/metrics_page.hpp"
#include "runtime/http/server.hpp"
#include "runtime/transport.hpp"

namespace cluster::gateway {
namespace {

class HttpAgentGateway final : public AgentGateway {
 public:
  HttpAgentGateway(GatewayOptions options, std::unique_ptr<AgentApi> api)
      : options_(std::move(options)), api_(std::move(api)) {}
  ~HttpAgentGateway() override { close(); }

  Result<void> open(runtime::Host& host) override {
    if (options_.listen == Endpoint()) return {};
    const Logger logger = host.logger().with_part("gateway");
    const auto tls = server_tls(options_, host);
    if (!tls) return tls.error();
    runtime::run_on_node(host, [&] {
      const auto certificates = host.transport().certificate_source();
      is_secure_ = options_.tls || host.transport().uses_tls();
      is_enrolled_ = certificates && certificates->revokes_connections();
    });
    auto server = http::HttpServer::start(
        {.listen = options_.listen,
         .tls = *tls,
         .needs_certificate = options_.needs_certificate,
         .logger = host.logger(),
         .is_streamed =
             [this](const HttpRequest& head) { return api_ && api_->is_streamed(head); }},
        [this](HttpRequest request, std::shared_ptr<HttpReply> reply) {
          handle(std::move(request), std::move(reply));
        });
    if (!server && options_.may_be_taken && server.error().code == Errc::address_in_use) {
      logger.warning("no HTTP for Mesos' tools", "why", server.error().context);
      return {};
    }
    if (!server) return std::move(server).error();
    server_ = *std::move(server);
    logger.info(api_ ? "serving Mesos' tools and executors" : "serving metrics", "at",
                server_->endpoint());
    return {};
  }

  Endpoint endpoint() const override {
    if (!server_) return {};
    Endpoint told = told_address(options_, server_->endpoint());
    // The cluster's CA certifies the agent's address, which may change.
    if (is_enrolled_ && has_open_host(options_)) told.host = options_.listen.host;
    return told;
  }

  void announce(AgentOptions& agent) const override {
    Endpoint told = endpoint();
    if (told.port == 0) return;
    const bool shares_host = is_enrolled_ && options_.advertise.host.empty() &&
                             told.host == agent.listen.host && !is_loopback(told);
    if (shares_host && !agent.advertise.host.empty()) told.host = agent.advertise.host;
    agent.attributes[http_attribute] = to_string(told);
    if (options_.tls) agent.attributes[http_scheme_attribute] = "https";
  }

  Metrics metrics() const override { return server_ ? server_->metrics() : Metrics(); }

  void serve(Agent& agent, const AgentOptions& of_agent) override {
    agent_ = &agent;
    host_ = &agentlib::AgentParts::host(agent);
    access_.emplace(agent);
    if (api_) {
      api_->serve({.agent = agent,
                   .options = of_agent,
                   .host = *host_,
                   .http = endpoint(),
                   .sender_of = [this](const HttpRequest& request) { return sender_of(request); },
                   .check =
                       [this](Right right, HttpRequest request, std::shared_ptr<HttpReply> reply,
                              AgentApiContext::Then then) {
                         check(right, std::move(request), std::move(reply), std::move(then));
                       }});
    }
    if (server_) server_->executor()->execute([this] { is_serving_ = true; });
  }

  void leave() override {
    if (agent_ == nullptr) return;
    if (server_) run_on_server(*server_, [this] { is_serving_ = false; });
    lifeline_ = {};
    access_.reset();
    if (api_) api_->leave();
    agent_ = nullptr;
  }

  void close() override { server_.reset(); }

 private:
  void handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
    if (std::string problem = problem_of_origin(request, own_names_); !problem.empty()) {
      return reply->respond(refusal(403, std::move(problem)));
    }
    if (!is_serving_) return reply->respond(refusal(503, "The agent is starting or stopping"));
    if (is_secure_) recognize_owner(request);
    if (request.path == "/metrics") {
      return host_->post(lifeline_.guard([this, sender = sender_of(request), reply] {
        access_->require(access_to(sender, Right::view), reply,
                         [this](const auto& to) { serve_metrics(to); });
      }));
    }
    if (api_) return api_->handle(std::move(request), reply);
    reply->respond(request.path == "/health" ? HttpResponse() : no_such_api(request));
  }

  Caller sender_of(const HttpRequest& request) const {
    Caller sender = caller_of(request);
    if ((options_.tls || is_enrolled_) && !options_.needs_certificate && sender.name.empty())
      sender.name = anonymous_peer;
    return sender;
  }

  void check(Right right, HttpRequest request, std::shared_ptr<HttpReply> reply,
             AgentApiContext::Then then) {
    wire::AccessQuery query = access_to(sender_of(request), right);
    query.job = wire::any_job;
    auto on_admitted = [this, query, kept = std::make_shared<HttpRequest>(std::move(request)),
                        next = std::move(then)](const std::shared_ptr<HttpReply>& to) {
      guard_input(query, *kept);
      server_->executor()->execute([this, kept, to, next] {
        if (!is_serving_) return to->respond(refusal(503, "The agent is stopping"));
        next(std::move(*kept), to);
      });
    };
    host_->post(lifeline_.guard([this, query, on_admitted, to = std::move(reply)] {
      access_->require(query, to, on_admitted);
    }));
  }

  // The remaining functions are for the node thread.
  void guard_input(const wire::AccessQuery& query, HttpRequest& request) {
    if (!request.incoming) return;
    const auto body = std::make_shared<RevocableBody>(request.incoming);
    request.incoming = body;
    access_->end_on_refusal(query, body, [this, weak = std::weak_ptr(body)] {
      if (auto open = weak.lock()) server_->executor()->execute([open] { open->revoke(); });
    });
  }

  void serve_metrics(const std::shared_ptr<HttpReply>& reply) {
    agentlib::AgentParts::ask(*agent_, wire::GetMetrics{}, [reply](const wire::AdminBody& answer) {
      const auto* all = answer.get_if<wire::MetricsAnswer>();
      reply->respond(all == nullptr ? refusal(503, "The agent has no metrics at present")
                                    : prometheus_page(all->metrics));
    });
  }

  const GatewayOptions options_;
  const std::unique_ptr<AgentApi> api_;  // None in a build without APIs.
  const OwnNames own_names_ = own_names(options_);
  std::unique_ptr<http::HttpServer> server_;
  std::optional<AgentAccess> access_;
  bool is_secure_ = false;
  bool is_enrolled_ = false;
  bool is_serving_ = false;  // Used on the server's thread.
  // The server's thread uses these while `is_serving_`, except for the agent itself.
  runtime::Host* host_ = nullptr;
  Agent* agent_ = nullptr;
  runtime::Lifeline lifeline_;
};

}  // namespace

std::shared_ptr<AgentGateway> make_agent_gateway(GatewayOptions options,
                                                 std::unique_ptr<AgentApi> api) {
  return std::make_shared<HttpAgentGateway>(std::move(options), std::move(api));
}

}  // namespace cluster::gateway
