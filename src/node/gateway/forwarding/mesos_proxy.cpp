#include "cluster/mesos_proxy.hpp"

#include <deque>
#include <functional>
#include <stop_token>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/caller.hpp"
#include "api/wire/access_messages.hpp"
#include "base/files/client_socket.hpp"
#include "client/start.hpp"
#include "cluster/text.hpp"
#include "node/gateway/forwarding/leader_relay.hpp"
#include "node/gateway/forwarding/master_origins.hpp"
#include "node/gateway/on_server.hpp"
#include "runtime/net/text_file.hpp"
#include "runtime/transport.hpp"

namespace cluster {
namespace gateway {
namespace {

std::optional<HttpResponse> refusal_of_other_user(int socket) {
  if (agentlib::is_own_client(socket)) return std::nullopt;
  return refusal(403,
                 "This proxy belongs to another user; start yours with `cluster apis env mesos`\n");
}

// Returns the response to a request that does not go to the cluster.
std::optional<HttpResponse> own_response_of_proxy(const HttpRequest& request,
                                                  const Endpoint& proxy) {
  // The user's browser runs the pages of others, even of other users of this machine.
  const std::string_view site = request.header("sec-fetch-site");
  const std::string_view host = request.header("host").substr(0, request.header("host").find(':'));
  const bool is_own_host = host.empty() || host == proxy.host || host == "localhost";
  if ((!site.empty() && site != "none") || request.has_header("origin") || !is_own_host)
    return refusal(403, "This proxy serves no web pages, and only the address " + to_string(proxy));
  const std::string& path = request.path;
  if (path == "/" || path.starts_with("/ui") || path.starts_with("/cluster/"))
    return refusal(
        404,
        "This proxy serves the APIs of Mesos, Marathon and Chronos; `cluster ui` opens the web UI");
  if (path == "/redirect" || path == "/master/redirect")
    return HttpResponse{.status = 307, .headers = {{"Location", "//" + to_string(proxy)}}};
  return std::nullopt;
}

}  // namespace
}  // namespace gateway

class MesosProxy::Impl {
 public:
  explicit Impl(const Client& client) : client_(client), call_(ClientAccess::call_of(client)) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    stop_.request_stop();
    if (server_) gateway::run_on_server(*server_, [this] { relay_.reset(); });
    server_.reset();
  }

  Result<void> start(const MesosProxyOptions& options) {
    runtime::Host& host = ClientAccess::host_of(client_);
    runtime::run_on_node(host, [&] { certificates_ = host.transport().certificate_source(); });
    const auto masters = gateway::find_master_origins(client_, false).get();
    if (!masters) return masters.error();
    if (auto usable = check_credentials(masters->front()); !usable) return usable;
    auto server = http::HttpServer::start({.listen = {"127.0.0.1", options.port},
                                           .logger = host.logger(),
                                           .refusal_of_client = gateway::refusal_of_other_user},
                                          std::bind_front(&Impl::handle, this));
    if (!server) return std::move(server).error();
    server_ = *std::move(server);
    loop_ = server_->executor();
    gateway::run_on_server(*server_, [&] {
      relay_ = std::make_unique<gateway::LeaderRelay>(gateway::LeaderRelay::Parts{
          .server = *server_,
          .certificates = certificates_,
          .token = [this](const auto&, const auto& leader) { return token_for(leader); },
          .refresh = [this] { find_leader(); }});
      relay_->set_leader(masters->front());
    });
    return {};
  }

  Endpoint endpoint() const { return server_->endpoint(); }

 private:
  struct SchedulerCall {
    http::HttpRequest request;
    std::shared_ptr<http::HttpReply> reply;
  };

  Result<void> check_credentials(const gateway::HttpOrigin& leader) const {
    const auto token = token_for(leader);
    if (!token) return token.error();
    if (leader.is_https || !token->empty()) return {};
    const auto caller = call_.ask<wire::AccessAnswer>(wire::CheckAccess()).get();
    if (!caller) return caller.error();
    if (!caller->is_enforced) return {};
    if (!is_loopback(leader.endpoint)) return plain_text_refusal(leader);
    // The master knows its own account without a credential.
    if (caller->principal.empty() || is_owner_name(caller->principal)) return {};
    return Error{Errc::permission, leader.url() +
                                       " has no TLS, so it cannot see your certificate; use a "
                                       "token from `cluster tokens make` (--token)"};
  }

  Result<std::string> token_for(const gateway::HttpOrigin& leader) const {
    if (leader.is_https && !certificates_)
      return Error{Errc::permission, leader.url() +
                                         " needs a user's certificate, or the CA and a token; use "
                                         "a context from `cluster login`"};
    Result<std::string> token = call_.token();
    if (token->empty() && !call_.token_file().empty()) token = net::read_file(call_.token_file());
    if (!token) return token;
    token->erase(token->find_last_not_of(" \t\r\n") + 1);
    if (token->empty() || leader.is_https || is_loopback(leader.endpoint)) return token;
    return plain_text_refusal(leader);
  }

  static Error plain_text_refusal(const gateway::HttpOrigin& leader) {
    return {Errc::permission, "the proxy sends no credentials to " + leader.url() +
                                  " in plain text; let the masters serve HTTPS, or use --direct "
                                  "and give the client a token"};
  }

  // The remaining functions run on the server's thread.
  void handle(http::HttpRequest request, std::shared_ptr<http::HttpReply> reply) {
    if (!relay_) return reply->respond(gateway::refusal(503, "The proxy is starting or stopping"));
    if (auto own = gateway::own_response_of_proxy(request, endpoint()))
      return reply->respond(*std::move(own));
    if (!call_.project().empty() && !request.has_header("cluster-project"))
      request.headers.emplace_back("cluster-project", call_.project());
    const std::string stream(request.header("mesos-stream-id"));
    if (stream.empty()) return relay_->pass(std::move(request), std::move(reply));
    // A framework may pipeline its calls, and a KILL must not overtake its ACCEPT.
    const auto [queue, is_first] = calls_.try_emplace(stream);
    queue->second.push_back({std::move(request), std::move(reply)});
    if (is_first) pass_next_call(stream);
  }

  void pass_next_call(const std::string& stream) {
    std::deque<SchedulerCall>& queue = calls_.at(stream);
    if (queue.empty() || !relay_) return static_cast<void>(calls_.erase(stream));
    SchedulerCall next = std::move(queue.front());
    queue.pop_front();
    relay_->pass(std::move(next.request), std::move(next.reply),
                 [this, stream] { loop_->execute([this, stream] { pass_next_call(stream); }); });
  }

  // While no master responds, the last leader stays, so a slow network ends no subscription.
  void find_leader() {
    if (std::exchange(is_finding_, true)) return;
    gateway::find_master_origins(ClientAccess::borrow(client_, stop_.get_token()), false)
        .then([this, loop = loop_](Result<std::vector<gateway::HttpOrigin>> masters) {
          loop->execute([this, masters = std::move(masters)] {
            is_finding_ = false;
            if (masters && relay_) relay_->set_leader(masters->front());
          });
        });
  }

  const Client client_;
  const calls::Call call_;  // It has the client's token and project.
  std::shared_ptr<CertificateSource> certificates_;
  std::stop_source stop_;
  std::unique_ptr<http::HttpServer> server_;
  std::shared_ptr<Executor> loop_;  // It runs nothing once the server is destroyed.
  std::unique_ptr<gateway::LeaderRelay> relay_;
  // These wait for the call of their subscription that is under way.
  std::map<std::string, std::deque<SchedulerCall>> calls_;
  bool is_finding_ = false;
};

Result<MesosProxy> MesosProxy::start(const Client& client, const MesosProxyOptions& options) {
  auto impl = std::make_unique<Impl>(client);
  if (auto started = impl->start(options); !started) return std::move(started).error();
  return MesosProxy(std::move(impl));
}

MesosProxy::MesosProxy(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
MesosProxy::MesosProxy(MesosProxy&&) noexcept = default;
MesosProxy::~MesosProxy() = default;

Endpoint MesosProxy::endpoint() const { return impl_->endpoint(); }

}  // namespace cluster
