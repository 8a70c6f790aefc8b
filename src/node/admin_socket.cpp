#include "node/admin_socket.hpp"

#include <utility>

#include "api/wire/member_messages.hpp"
#include "base/metrics/metrics.hpp"
#include "cluster/text.hpp"

namespace cluster::node {

std::string socket_in(const std::string& directory) { return directory + "/socket"; }

Result<std::unique_ptr<AdminSocket>> AdminSocket::open(runtime::Host& host,
                                                       const std::string& directory, Status status,
                                                       std::string token) {
  Result<std::unique_ptr<AdminSocket>> socket = Error{Errc::closed, "the runtime is over"};
  runtime::run_on_node(host, [&] {
    auto listener = host.transport().listen(unix_endpoint(socket_in(directory)));
    if (!listener) {
      socket = std::move(listener).error();
      return;
    }
    socket = std::make_unique<AdminSocket>(host, *listener, std::move(status), std::move(token));
  });
  return socket;
}

AdminSocket::AdminSocket(runtime::Host& host, runtime::ListenerId id, Status status,
                         std::string token)
    : host_(host), id_(id), status_(std::move(status)), token_(std::move(token)) {
  listener_ = std::make_unique<operators::RequestListener>(
      host, id,
      [this](const operators::Request& request, operators::Reply reply) {
        handle(request, std::move(reply));
      },
      operators::ListenerLimits{.sessions_max = 100, .requests_max = 1000});
}

AdminSocket::~AdminSocket() {
  client_.reset();
  listener_.reset();
  host_.transport().stop_listening(id_);
}

void AdminSocket::forward_to(std::vector<Endpoint> masters) {
  masters_ = std::move(masters);
  client_ = masters_.empty()
                ? nullptr
                : std::make_unique<admin::Client>(host_, masters_, std::nullopt, token_);
}

void AdminSocket::set_masters(const std::vector<Endpoint>& masters) {
  masters_ = masters;
  if (client_) client_->set_masters(masters);
}

void AdminSocket::set_home(const Endpoint& home) {
  if (client_) client_->set_home(home);
}

void AdminSocket::handle(const operators::Request& request, operators::Reply reply) {
  if (request.body.is<wire::GetNode>()) {
    return reply(wire::NodeAnswer{status_()});
  }
  if (client_ == nullptr) {
    const NodeStatus status = status_();
    std::string why = "this node is " + std::string(to_string(status.state));
    if (!status.reason.empty()) why += ": " + status.reason;
    return reply(operators::failure(Errc::no_leader, std::move(why)));
  }
  const Duration time = admin::answer_time_max(request.body);
  // A caller that names a socket connected through it, perhaps by a path that this node does not
  // know.
  const bool is_own = request.at && unix_path(*request.at);
  std::optional<admin::AgentTarget> agent;
  if (request.at && request.at_agent) agent = {request.at_agent, *request.at};
  auto response = client_->send({.body = request.body,
                                 .timeout = time,
                                 .at = is_own ? masters_.front() : request.at,
                                 .agent = std::move(agent),
                                 .token = request.caller.token,
                                 .guard = request.guard,
                                 .cancel = request.cancel});
  std::move(response).then([reply = std::move(reply)](Result<wire::AdminBody> result) {
    reply(result ? *std::move(result) : wire::Failure{std::move(result).error()});
  });
}

Metrics AdminSocket::metrics() const {
  const operators::RequestListener::Counts& counts = listener_->counts();
  return {
      counter("cluster_socket_asked_total", "Requests to this node's own socket.", counts.requests),
      counter("cluster_socket_refused_total", "Requests and sessions over the socket's limits.",
              counts.refused + counts.sessions_refused)};
}

}  // namespace cluster::node
