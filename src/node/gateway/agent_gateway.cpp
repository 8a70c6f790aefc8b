// The gateway of an agent: its metrics, and the API that it was given.
//
// Callers need rights, about which the agent asks the leading master.
#include <utility>

#include "agentlib/access_gate.hpp"
#include "agentlib/agent_parts.hpp"
#include "api/wire/member_messages.hpp"
#include "cluster/gateway.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http_api.hpp"
#include "node/gateway/on_server.hpp"
#include "node/gateway/own_address.hpp"
#include "node/gateway/stream_guard.hpp"
#include "node/gateway/web/metrics_page.hpp"
#include "runtime/http/server.hpp"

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
    auto server = http::HttpServer::start(
        {.listen = options_.listen,
         .tls = *tls,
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
    return server_ ? told_address(options_, server_->endpoint()) : Endpoint();
  }
  Metrics metrics() const override { return server_ ? server_->metrics() : Metrics(); }

  void serve(Agent& agent, const AgentOptions& of_agent) override {
    agent_ = &agent;
    host_ = &agentlib::AgentParts::host(agent);
    streams_.emplace(*host_);
    if (api_) {
      api_->serve({.agent = agent,
                   .options = of_agent,
                   .host = *host_,
                   .http = endpoint(),
                   .check = [this](Right right, HttpRequest request,
                                   std::shared_ptr<HttpReply> reply, AgentApiContext::Then then) {
                     check(right, std::move(request), std::move(reply), std::move(then));
                   }});
    }
    if (server_) server_->executor()->execute([this] { is_serving_ = true; });
  }

  void leave() override {
    if (agent_ == nullptr) return;
    if (server_) run_on_server(*server_, [this] { is_serving_ = false; });
    lifeline_ = {};
    streams_.reset();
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
    if (request.path == "/metrics") {
      return check(Right::view, std::move(request), std::move(reply), nullptr);
    }
    if (api_) return api_->handle(std::move(request), reply);
    reply->respond(request.path == "/health" ? HttpResponse() : no_such_api(request));
  }

  // Asks on the node thread, and serves the metrics there if `then` is empty.
  void check(Right right, HttpRequest request, std::shared_ptr<HttpReply> reply,
             AgentApiContext::Then then) {
    host_->post(lifeline_.guard([this, right, request = std::move(request),
                                 reply = std::move(reply), then = std::move(then)] {
      agentlib::AgentParts::check(
          *agent_, caller_of(request), right, {},
          lifeline_.guard([this, right, request, reply, then](const std::string& why) {
            if (!why.empty()) return reply->respond(refusal(403, why));
            if (!then) return serve_metrics(reply);
            server_->executor()->execute([this, admitted = guard_input(right, request),
                                          to = guard_output(right, request, reply),
                                          then]() mutable {
              if (!is_serving_) return to->respond(refusal(503, "The agent is stopping"));
              then(std::move(admitted), to);
            });
          }));
    }));
  }

  // The remaining functions are for the node thread.
  HttpRequest guard_input(Right right, HttpRequest request) {
    if (!request.incoming) return request;
    const auto body = std::make_shared<RevocableBody>(request.incoming);
    request.incoming = body;
    end_on_refusal(body, caller_of(request), right, [this, weak = std::weak_ptr(body)] {
      if (auto open = weak.lock()) server_->executor()->execute([open] { open->revoke(); });
    });
    return request;
  }

  std::shared_ptr<HttpReply> guard_output(Right right, const HttpRequest& request,
                                          std::shared_ptr<HttpReply> reply) {
    auto add = lifeline_.guard(
        [this, right, sender = caller_of(request)](const std::weak_ptr<HttpStream>& stream) {
          end_on_refusal(stream, sender, right, [stream] {
            if (const auto open = stream.lock()) open->abort();
          });
        });
    return observe_stream(std::move(reply), [host = host_, add](const auto& stream) {
      host->post([next = add, stream]() mutable { next(stream); });
    });
  }

  // While no master answers, the stream stays open, so that a failover kills no shell.
  void end_on_refusal(std::weak_ptr<void> stream, Caller sender, Right right,
                      std::function<void()> end) {
    auto on_verdict = lifeline_.guard([end = std::move(end)](const std::string& why) {
      if (!why.empty() && !agentlib::AccessGate::is_undecided(why)) end();
    });
    streams_->add(std::move(stream), [this, sender = std::move(sender), right, on_verdict] {
      agentlib::AgentParts::check(*agent_, sender, right, {}, on_verdict);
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
  std::optional<StreamGuard> streams_;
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
