#include "api/admin/relay/agent_connection.hpp"

#include <utility>

#include "api/model/caller.hpp"

namespace cluster::relay {
namespace {

constexpr Duration head_start_min = std::chrono::milliseconds(250);  // As in RFC 8305.
// Handshakes with many agents delay each other, which must not send all of them to the master.
constexpr Duration head_start_per_dial = std::chrono::milliseconds(2);
// Agents end a command whose client is silent for a minute.
constexpr Duration tunnel_idle_max = std::chrono::seconds(90);
constexpr Duration idle_check_interval = std::chrono::milliseconds(500);
// Further tunnels are closed after use, so a client can ask more agents than a master relays.
constexpr std::size_t kept_tunnels_max = 256;

}  // namespace

AgentConnection::AgentConnection(ClientContext& context, admin::AgentTarget agent)
    : context_(context),
      agent_(std::move(agent)),
      id_(context.host.transport().dial(agent_.endpoint, runtime::Lane::agent_admin, *this)),
      direct_(id_),
      alarm_(context.host.make_alarm([this] { on_alarm(); })) {
  if (context_.finder.candidates().empty()) tunnel_problem_.emplace();
  const auto others = static_cast<Duration::rep>(context_.connecting++);
  const Duration head_start = context_.relayed.contains(agent_.id)
                                  ? Duration()
                                  : head_start_min + others * head_start_per_dial;
  alarm_->set(context_.host.now() + head_start);
}

AgentConnection::~AgentConnection() {
  context_.host.transport().close(direct_);
  if (route_ == Route::undecided) --context_.connecting;
  if (route_ == Route::relayed) --context_.tunnels;
}

void AgentConnection::send(Bytes message, bool is_read_only) {
  if (route_ == Route::direct) {
    context_.host.transport().send(direct_, std::move(message));
    return;
  }
  used_at_ = context_.host.now();
  is_stateful_ = is_stateful_ || !is_read_only;
  tunnel_->send(message);
}

void AgentConnection::on_open(SessionId, const Endpoint&) {}  // The agent first says who it is.

void AgentConnection::on_message(SessionId session, Bytes message) {
  if (route_ == Route::direct) return context_.handler.on_message(id_, std::move(message));
  const Caller peer = caller_of(context_.host.transport().peer(session).names, false, "");
  const bool is_certified = !is_agent(peer) || may_be_agent(peer, agent_.id.value());
  if (is_certified && message.view() == agent_.id.value()) return choose(Route::direct);
  context_.host.transport().close(session);
  on_close(session, {Errc::unreachable, to_string(agent_.endpoint) + " leads to another agent"});
}

void AgentConnection::on_close(SessionId, const Error& why) {
  if (route_ == Route::direct) return context_.handler.on_close(id_, why);
  direct_ = {};
  direct_problem_ = why.context;
  alarm_->set(time_never);
  try_next_route();
}

void AgentConnection::on_tunnel_open() { choose(Route::relayed); }

void AgentConnection::on_tunnel_message(Bytes message) {
  used_at_ = context_.host.now();
  context_.handler.on_message(id_, std::move(message));
}

void AgentConnection::on_tunnel_close(const Error& why) {
  tunnel_problem_ = "through the masters: " + why.context;
  if (route_ == Route::relayed) return context_.handler.on_close(id_, {why.code, *tunnel_problem_});
  tunnel_.reset();
  try_next_route();
}

void AgentConnection::on_alarm() {
  if (route_ == Route::direct) return;
  if (route_ == Route::relayed) return close_if_idle();
  try_next_route();
}

void AgentConnection::try_next_route() {
  if (!tunnel_problem_) {
    Tunnel::Observer& observer = *this;
    if (tunnel_) return;
    tunnel_ = std::make_unique<Tunnel>(context_.host, context_.finder, agent_.id, observer);
    return;
  }
  if (direct_) return;
  const std::string more = tunnel_problem_->empty() ? "" : "; " + *tunnel_problem_;
  context_.handler.on_close(id_, {Errc::unreachable, direct_problem_ + more});
}

void AgentConnection::choose(Route route) {
  route_ = route;
  --context_.connecting;
  if (route == Route::direct) {
    tunnel_.reset();
    context_.relayed.erase(agent_.id);
  } else {
    context_.host.transport().close(std::exchange(direct_, {}));
    context_.relayed.insert(agent_.id);
    ++context_.tunnels;
    used_at_ = context_.host.now();
    alarm_->set(used_at_ + idle_check_interval);
  }
  context_.handler.on_open(id_, agent_.endpoint);
}

void AgentConnection::close_if_idle() {
  const Time now = context_.host.now();
  const bool is_surplus = !is_stateful_ && context_.tunnels > kept_tunnels_max;
  const Duration idle_max = is_surplus ? idle_check_interval : tunnel_idle_max;
  if (used_at_ + idle_max <= now && !context_.is_awaited(id_)) {
    return context_.handler.on_close(id_, {Errc::closed, "the connection was idle"});
  }
  alarm_->set(now + idle_check_interval);
}

}  // namespace cluster::relay
