#include "api/admin/client.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "api/admin/client_records.hpp"
#include "api/admin/relay/agent_connection.hpp"
#include "api/admin/request_policy.hpp"
#include "api/wire/member_messages.hpp"
#include "runtime/leader_finder.hpp"
#include "runtime/transport.hpp"

namespace cluster::admin {
namespace {

using runtime::SessionId;

constexpr Duration retry_pause = std::chrono::milliseconds(100);
// An agent that loses its home names the next one in this time, which saves its polls a search.
constexpr Duration home_switch_max = std::chrono::milliseconds(500);
// A direct dial has this long before a detour is tried, and detours are tried no more often.
constexpr Duration detour_delay = std::chrono::milliseconds(500);
// An open connection is replaced by a detour if it has not responded to a ping for this long.
constexpr Duration detour_patience = std::chrono::seconds(2);

// Returns the text of an error whose outcome is reported with that of the whole request.
std::string problem_of(const Error& error) { return Error{error.code, error.context}.message(); }

}  // namespace

// Lives on the node thread.
class Client::Impl final : public runtime::SessionHandler {
 public:
  Impl(runtime::Host& host, std::vector<Endpoint> masters, std::optional<Endpoint> gate,
       std::string token)
      : host_(host),
        finder_(
            {.candidates = std::move(masters), .pause_min = retry_pause, .pause_max = retry_pause},
            host.random_seed()),
        gate_(std::move(gate)),
        token_(std::move(token)) {}

  ~Impl() override {
    for (const auto& [endpoint, link] : links_) host_.transport().close(link.session);
  }

  void add_masters(const std::vector<Endpoint>& masters) {
    awaits_masters_ = true;
    for (const Endpoint& master : masters) finder_.add_candidate(master);
  }

  void set_masters(const std::vector<Endpoint>& masters) { finder_.set_candidates(masters); }

  void set_home(const std::optional<Endpoint>& home) {
    home_ = home;
    std::vector<SessionId> left;
    for (auto& [id, request] : requests_) {
      const bool is_there = request.session && request.is_at_home && request.at == home_;
      // The home's machine may have restarted without closing the connection.
      if (Link* link = is_there ? find(request.session) : nullptr) ping(*link);
      if (is_there || !prefers_home(request.body) || !may_go_home(request)) continue;
      if (request.session) left.push_back(request.session);
      request.skips_home = false;
      attempt(id);
      wake_for(request);
    }
    for (const SessionId session : left) {
      if (!has_requests(session)) drop(session);
    }
  }

  void start(Envelope envelope, Promise<wire::AdminBody> promise) {
    std::optional<Endpoint> only = envelope.agent ? envelope.agent->endpoint : envelope.at;
    if (!only && finder_.candidates().empty() && !gate_ && !awaits_masters_) {
      return promise.complete(Error{Errc::invalid_argument, "no master's address is known"});
    }
    if (auto valid = check_request(envelope.body); !valid)
      return promise.complete(std::move(valid).error());
    if (!alarm_) alarm_ = host_.make_alarm([this] { wake(); });
    std::uint64_t id = ++last_id_;
    Request& request = requests_[id];
    request.only = std::move(only);
    if (envelope.agent) request.agent = envelope.agent->id;
    request.body = std::move(envelope.body);
    request.skips_home = !prefers_home(request.body);
    request.token = envelope.token.empty() ? token_ : std::move(envelope.token);
    request.guard = std::move(envelope.guard);
    request.cancel = std::move(envelope.cancel);
    request.promise = std::move(promise);
    request.deadline = host_.now() + envelope.timeout;
    attempt(id);
    wake_for(request);
  }

  void on_open(SessionId session, const Endpoint&) override {
    Link* link = find(session);
    if (link == nullptr) return;
    if (!link->route.is_detour) return open(*link);
    const relay::Forward request{.leader = link->route.endpoint, .is_admin = true};
    host_.transport().send(session, relay::encode(request));
  }

  void on_message(SessionId session, Bytes bytes) override {
    if (Link* link = find(session); link != nullptr && link->route.is_detour && !link->is_open) {
      const auto verdict = relay::decode(bytes);
      if (verdict && std::holds_alternative<relay::Ping>(*verdict)) return open(*link);
      return end_detour(*link);
    }
    auto message = wire::decode_admin_message(bytes.view());
    if (!message) {
      drop(session);
      return lose(session, std::move(message).error());
    }
    if (Link* link = find(session)) note_message(*link);
    auto at = requests_.find(message->id);
    // The request timed out, or this is the response to a ping.
    if (at == requests_.end()) return;
    if (at->second.left_at == session) at->second.left_at = {};
    if (at->second.session == session) {
      return respond(at->first, at->second, std::move(message->body));
    }
    // A peer that seemed to hang may still respond. A refusal from it is ignored, because another
    // master has the request now.
    const bool is_refusal = message->body.is<wire::AdminRedirect, wire::Failure>();
    if (!is_refusal) finish(at->first, std::move(message->body));
  }

  void on_slow_message(SessionId session) override {
    if (Link* link = find(session); link != nullptr && link->is_open) note_message(*link);
  }

  void on_close(SessionId session, const Error& why) override {
    if (Link* link = find(session); link != nullptr && !link->is_open) {
      if (link->route.is_detour) return end_detour(*link);
      if (is_transient(why.code) && why.code != Errc::overloaded) await_detour(*link, why);
    }
    forget(session);
    lose(session, why);
  }

 private:
  using Route = ClientRoute;
  using Link = ClientLink;
  using Request = ClientRequest;

  void attempt(std::uint64_t id) {
    Request& request = requests_.at(id);
    request.give_up_answer();
    if (!request.only && !gate_ && finder_.candidates().empty()) {
      request.last_problem = "this node belongs to no cluster yet";
      return retry(request, retry_pause);
    }
    request.retry_at = time_never;
    request.is_at_home = !request.skips_home && may_go_home(request);
    request.skips_home = request.skips_home || request.is_at_home;
    const std::optional<Endpoint>& fixed = request.is_at_home ? home_ : request.only;
    request.at = fixed ? *fixed : next_master(request);
    const bool has_others = !request.only && !gate_ && finder_.candidates().size() > 1;
    // A home holds requests during an election, so only pings tell whether it hangs.
    request.attempt_ends =
        request.only || (request.is_at_home && has_others)
            ? time_never
            : host_.now() + attempt_of(request.body, request.deadline - host_.now());
    request.check_at =
        has_others ? host_.now() + silence_of(request.body, request.is_at_home) : time_never;
    const Route to = gate_ ? Route{{}, *gate_} : Route{request.agent, request.at};
    const Link& link = choose_link(to, request.body);
    request.session = link.session;
    if (link.is_open) send(id, request, link);
  }

  // The direct route is dialed even while a detour works, so that the client returns to it.
  Link& choose_link(const Route& to, const wire::AdminBody& request) {
    if (!links_.contains(to)) links_.emplace(to, dial(to, request));
    Link& direct = links_.at(to);
    if (direct.is_open && !hangs(direct, detour_patience)) {
      finder_.forget_detour_to(to.endpoint);
      return direct;
    }
    plan_detour();
    Link* detour = alternative_to(direct);
    return detour != nullptr && detour->is_open ? *detour : direct;
  }

  // The first route that opens takes the requests that wait for the other one.
  void open(Link& link) {
    link.is_open = true;
    note_message(link);
    const Link* other = alternative_to(link);
    const SessionId dialing = other != nullptr && !other->is_open ? other->session : link.session;
    if (link.route.is_detour) finder_.set_detour({link.route.endpoint, link.follower});
    for (auto& [id, request] : requests_) {
      if (request.session == dialing) request.session = link.session;
      if (request.session == link.session) send(id, request, link);
    }
  }

  Link* alternative_to(const Link& link) {
    const auto other = links_.find({link.route.id, link.route.endpoint, !link.route.is_detour});
    return other == links_.end() ? nullptr : &other->second;
  }

  void offer_detour(const Endpoint& follower, const Endpoint& leader) {
    if (gate_ || follower == leader) return;
    offer_ = {.leader = leader, .follower = follower};
    plan_detour();
  }

  // Returns when the direct route to the leader of `offer_` counts as broken.
  Time detour_time() const {
    const auto found = offer_ ? links_.find({{}, offer_->leader}) : links_.end();
    if (found == links_.end()) return time_never;
    const Link& direct = found->second;
    if (direct.is_in_background || direct.awaited_since == time_never) return time_never;
    return std::max(direct.awaited_since + (direct.is_open ? detour_patience : detour_delay),
                    next_detour_at_);
  }

  void plan_detour() {
    if (detour_time() == time_never) return;
    if (!detour_alarm_) {
      detour_alarm_ = host_.make_alarm(
          [this] { detour_time() <= host_.now() ? start_detour() : plan_detour(); });
    }
    detour_alarm_->set(detour_time());
  }

  void start_detour() {
    const runtime::Detour offer = *std::exchange(offer_, std::nullopt);
    const Route route{{}, offer.leader, true};
    if (const auto old = links_.find(route); old != links_.end()) {
      if (old->second.follower == offer.follower || !hangs(old->second, detour_patience)) return;
      end_detour(old->second);
    }
    next_detour_at_ = host_.now() + detour_delay;
    const SessionId session = host_.transport().dial(offer.follower, runtime::Lane::relay, *this);
    links_.emplace(route, Link{.route = route,
                               .session = session,
                               .awaited_since = host_.now(),
                               .follower = offer.follower});
  }

  // Requests for one master are not repeated, so they outlast a failed dial if a detour may open.
  void await_detour(const Link& direct, const Error& why) {
    if (direct.is_in_background || direct.agent) return;
    if (offer_ && offer_->leader == direct.route.endpoint && next_detour_at_ <= host_.now())
      start_detour();
    Link* detour = alternative_to(direct);
    if (detour == nullptr || detour->is_open) return;
    detour->direct_problem = why;
    for (auto& [id, request] : requests_) {
      if (request.session == direct.session && request.only) request.session = detour->session;
    }
  }

  void end_detour(const Link& detour) {
    const SessionId session = detour.session;
    const Error why = detour.direct_problem;
    drop(session);
    lose(session, why);
  }

  bool may_go_home(const Request& request) const {
    return home_ && !request.only && !gate_ && is_served_by_home(request.body) &&
           may_respond(*home_, patience_of(request.body, true));
  }

  Link dial(const Route& to, const wire::AdminBody& request) {
    Link link{.route = to, .session = {}, .awaited_since = host_.now()};
    if (to.id) {
      link.agent =
          std::make_unique<relay::AgentConnection>(agents_, AgentTarget{to.id, to.endpoint});
      link.session = link.agent->id();
    } else if (is_agent_discovery(request)) {
      link.is_in_background = true;
      link.session = host_.transport().dial_in_background(to.endpoint, runtime::Lane::admin, *this);
    } else {
      link.session = host_.transport().dial(to.endpoint, runtime::Lane::admin, *this);
    }
    return link;
  }

  bool has_requests(SessionId session) const {
    return std::ranges::any_of(requests_,
                               [&](const auto& one) { return one.second.session == session; });
  }

  bool hangs(const Link& link, Duration patience) const {
    return link.awaited_since != time_never && link.awaited_since + patience <= host_.now();
  }

  bool may_respond(const Endpoint& master, Duration patience = silence_max) const {
    auto link = links_.find({{}, master});
    return link == links_.end() || !hangs(link->second, patience);
  }

  void note_message(Link& link) {
    link.heard_at = host_.now();
    link.awaited_since = time_never;
  }

  void ping(Link& link) {
    if (link.awaited_since != time_never) return;
    link.awaited_since = host_.now();
    const wire::AdminMessage message{.id = 0, .body = wire::GetStatus{}, .knows_projects = true};
    host_.transport().send(link.session, wire::encode(message));
  }

  // Repeating a slow read would cost a busy master a handshake and the same work again.
  void extend_attempt(Request& request) {
    const Link* link = find(request.session);
    const bool is_alive = link != nullptr && request.check_at != time_never &&
                          !hangs(*link, patience_of(request.body, request.is_at_home));
    if (!is_alive || std::exchange(request.is_extended, true)) return;
    request.attempt_ends += extension_of(request.body, request.deadline - request.attempt_ends);
  }

  // A slow response is awaited while the peer's process lives. A process that hangs does not close
  // its connection, so the request is also sent to another master, and the first response counts.
  void check_peer(std::uint64_t id) {
    Request& request = requests_.at(id);
    request.check_at = host_.now() + silence_max;
    Link* link = find(request.session);
    if (link == nullptr) return;
    if (link->note_transit(host_.transport().bytes_in_transit(link->session))) note_message(*link);
    const Duration patience = patience_of(request.body, request.is_at_home);
    if (hangs(*link, patience)) {
      const auto& masters = finder_.candidates();
      const bool has_other = std::any_of(masters.begin(), masters.end(),
                                         [this](const Endpoint& one) { return may_respond(one); });
      if (!has_other) return;
      request.last_problem = to_string(request.at) + " does not answer";
      finder_.on_failure(request.at);
      request.skips_home = request.is_at_home;
      if (request.is_sent) request.left_at = request.session;
      return attempt(id);
    }
    const Time quiet_at = link->heard_at + silence_of(request.body, request.is_at_home);
    if (quiet_at <= host_.now()) ping(*link);
    const bool is_awaited = link->awaited_since != time_never;
    request.check_at = is_awaited ? link->awaited_since + patience : quiet_at;
  }

  Endpoint next_master(const Request& request) {
    if (gate_) return *gate_;
    const bool is_for_leader = !request.body.is<wire::GetStatus>();
    if (is_for_leader && finder_.leader()) return *finder_.leader();
    // Any master tells its status, so an open connection to the home saves a handshake.
    if (!is_for_leader && home_ && links_.contains({{}, *home_}) && may_respond(*home_))
      return *home_;
    if (finder_.leader() && may_respond(*finder_.leader())) return *finder_.leader();
    return finder_.next_candidate([this](const Endpoint& master) { return may_respond(master); });
  }

  void send(std::uint64_t id, Request& request, const Link& link) {
    if (request.cancel.stop_requested()) return;
    // If the session is just closing, `on_close` reports it.
    wire::AdminMessage message{.id = id,
                               .body = request.body,
                               .token = request.token,
                               .guard = request.guard,
                               .knows_projects = true,
                               .is_for_home = request.is_at_home};
    if (gate_) {
      message.at = request.only;
      message.at_agent = request.agent;
    }
    request.is_sent = true;
    if (request.session == request.left_at) return;
    if (link.agent)
      return link.agent->send(wire::encode(message), wire::is_read_only(request.body));
    host_.transport().send(request.session, wire::encode(message));
  }

  void respond(std::uint64_t id, Request& request, wire::AdminBody body) {
    request.is_sent = request.is_distrusted = false;
    has_been_answered_ = true;
    if (auto* redirect = body.get_if<wire::AdminRedirect>()) {
      request.last_problem = to_string(request.at) + " does not lead";
      if (redirect->leader) offer_detour(request.at, *redirect->leader);
      if (request.only) return retry(request, retry_pause);
      return retry(request, finder_.on_redirect(request.at, redirect->leader), !redirect->leader);
    }
    if (auto* failure = body.get_if<wire::Failure>()) {
      if (!request.only && is_transient(failure->error.code)) {
        request.last_problem = problem_of(failure->error);
        request.last_failure = failure->error.code;
        request.may_be_applied |= failure->error.outcome == Outcome::maybe;
        const bool is_busy = failure->error.code == Errc::overloaded;
        if (is_busy && is_large_command(request.body))
          return on_full_links(id, request, std::move(failure->error));
        return retry(request, finder_.on_failure(request.at), is_busy);
      }
      return finish(id, std::move(failure->error));
    }
    if (auto* status = body.get_if<wire::MasterStatus>()) {
      note_route(request, *status);
      if (!request.only && !gate_ && should_ask_another(request, *status))
        return retry(request, Duration::zero());
    } else if (!request.only && !request.is_at_home) {
      finder_.on_served(request.at);
    }
    finish(id, std::move(body));
  }

  // Another member needs the same links, and would let the command pass those that wait here. It
  // is repeated only if the caller has the time for another full wait.
  void on_full_links(std::uint64_t id, Request& request, Error why) {
    constexpr Duration pause = std::chrono::seconds(2);
    constexpr Duration time_needed = std::chrono::seconds(20);
    finder_.on_served(request.at);
    if (request.deadline - host_.now() >= time_needed) return retry(request, pause);
    why.outcome = request.outcome();
    finish(id, std::move(why));
  }

  void note_route(const Request& request, wire::MasterStatus& status) {
    if (const Link* link = find(request.session); link != nullptr && link->route.is_detour)
      status.forwarder = to_string(link->follower);
    const auto leader = std::ranges::find(status.members, status.leader, &wire::MasterRow::id);
    if (leader != status.members.end() && leader->id != status.self)
      offer_detour(request.at, leader->endpoint);
  }

  // Callers take the cluster's format and members from a status, which a master does not know while
  // it joins or starts. Its status counts only if its turn comes again.
  bool should_ask_another(Request& request, const wire::MasterStatus& status) {
    if (status.leader != status.self && finder_.leader() == request.at)
      finder_.on_failure(request.at);
    const bool is_informed = status.applied > 0 && !status.members.empty();
    return !is_informed && finder_.candidates().size() > 1 &&
           request.uninformed.insert(request.at).second;
  }

  void finish(std::uint64_t id, Result<wire::AdminBody> result) {
    auto node = requests_.extract(id);
    node.mapped().promise.complete(std::move(result));
  }

  // Discovery stays at a home that is overloaded or awaits an election (`is_busy`). The agent names
  // another home if that one is better.
  void retry(Request& request, Duration pause, bool is_busy = false) {
    request.session = {};
    const bool stays = is_busy && is_agent_discovery(request.body);
    if (pause > Duration::zero()) request.skips_home = request.is_at_home && !stays;
    request.attempt_ends = request.check_at = time_never;
    if (is_agent_discovery(request.body) && pause > Duration::zero())
      pause *= 1 << std::min(request.pauses++ / 2, agent_pause_doublings_max);
    request.retry_at = host_.now() + pause;
    wake_for(request);
  }

  // The session has ended: its requests go to another master, or fail.
  void lose(SessionId session, const Error& why) {
    std::vector<std::uint64_t> failed;
    for (auto& [id, request] : requests_) {
      if (request.session != session) continue;
      std::string place = to_string(request.at);
      request.is_distrusted = why.code == Errc::permission;
      request.last_problem = why.context.find(place) != std::string::npos
                                 ? why.context
                                 : place + ": " + problem_of(why);
      if (request.only) {
        failed.push_back(id);
      } else {
        const Duration pause = finder_.on_failure(request.at);
        const bool awaits_home =
            request.is_at_home && request.is_sent && finder_.candidates().size() > 1;
        if (awaits_home) request.pauses = 0;
        retry(request, awaits_home ? home_switch_max : pause, why.code == Errc::overloaded);
      }
    }
    for (auto id : failed) {
      auto at = requests_.find(id);
      if (at != requests_.end()) {
        finish(id,
               Error{Errc::unreachable, at->second.last_problem, at->second.outcome(), why.reason});
      }
    }
  }

  void drop(SessionId session) {
    forget(session);
    host_.transport().close(session);
  }

  void forget(SessionId session) {
    const Link* link = find(session);
    if (link == nullptr) return;
    const Route route = link->route;
    if (route.is_detour) finder_.forget_detour_to(route.endpoint);
    links_.erase(route);
  }

  Link* find(SessionId session) {
    for (auto& [endpoint, link] : links_) {
      if (link.session == session) return &link;
    }
    return nullptr;
  }

  void wake() {
    Time now = host_.now();
    std::vector<SessionId> silent;
    std::vector<std::uint64_t> late, again, quiet;
    for (auto& [id, request] : requests_) {
      if (request.attempt_ends <= now) extend_attempt(request);
      if (request.deadline <= now || request.cancel.stop_requested()) {
        late.push_back(id);
      } else if (request.attempt_ends <= now) {
        request.last_problem = to_string(request.at) + " does not answer";
        silent.push_back(request.session);
      } else if (request.retry_at <= now) {
        again.push_back(id);
      } else if (request.check_at <= now) {
        quiet.push_back(id);
      }
    }
    for (auto session : silent) {
      drop(session);
      lose(session, Error{Errc::timed_out, "no answer"});
    }
    for (auto id : again) {
      if (requests_.contains(id)) attempt(id);
    }
    for (auto id : quiet) {
      auto at = requests_.find(id);
      if (at != requests_.end() && at->second.check_at <= now) check_peer(id);
    }
    for (auto id : late) give_up(id);
    wake_at_ = time_never;
    for (const auto& [id, request] : requests_) wake_at_ = std::min(wake_at_, due(request));
    alarm_->set(wake_at_);
  }

  void give_up(std::uint64_t id) {
    auto at = requests_.find(id);
    if (at == requests_.end()) return;
    const Request& request = at->second;
    if (request.only) {
      return finish(id, Error{Errc::timed_out, to_string(request.at) + " did not answer in time",
                              request.outcome()});
    }
    std::string tried;
    for (const Endpoint& master : gate_ ? std::vector{*gate_} : finder_.candidates()) {
      tried += (tried.empty() ? "" : ", ") + to_string(master);
    }
    std::string problem = request.last_problem.empty() ? to_string(request.at) + " does not answer"
                                                       : request.last_problem;
    Errc code = request.last_failure == Errc::overloaded ? Errc::overloaded : Errc::no_leader;
    // A certificate that has worked is revoked or has expired, so streams must not try again.
    if (request.is_distrusted && has_been_answered_) code = Errc::permission;
    finish(id,
           Error{code, "no leading master answered (tried " + tried + "; last: " + problem + ")",
                 request.outcome()});
  }

  static Time due(const Request& request) {
    return std::min({request.deadline, request.attempt_ends, request.check_at, request.retry_at});
  }
  // The alarm may fire when nothing is due any more; then it does nothing.
  void wake_for(const Request& request) {
    if (due(request) >= wake_at_) return;
    wake_at_ = due(request);
    alarm_->set(wake_at_);
  }

  runtime::Host& host_;
  runtime::LeaderFinder finder_;
  const std::optional<Endpoint> gate_;
  std::optional<Endpoint> home_;
  const std::string token_;
  relay::ClientContext agents_{host_, finder_, *this,
                               [this](SessionId session) { return has_requests(session); }};
  std::map<Route, Link> links_;
  std::optional<runtime::Detour> offer_;  // A follower has named this leader. It is tried once.
  Time next_detour_at_{};
  std::unique_ptr<runtime::Alarm> detour_alarm_;
  std::map<std::uint64_t, Request> requests_;
  bool has_been_answered_ = false;
  bool awaits_masters_ = false;
  std::uint64_t last_id_ = 0;
  Time wake_at_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;
};

Client::Client(runtime::Host& host, std::vector<Endpoint> masters, std::optional<Endpoint> gate,
               std::string token)
    : host_(host),
      impl_(std::make_shared<Impl>(host, std::move(masters), std::move(gate), std::move(token))) {}

Client::~Client() {
  // Requests that other threads have queued run first, while the object still exists.
  runtime::run_on_node(host_, [this] { impl_.reset(); });
}

Op<wire::AdminBody> Client::ask(wire::AdminBody request, Duration timeout, std::string token) {
  return send({.body = std::move(request), .timeout = timeout, .token = std::move(token)});
}

Op<wire::AdminBody> Client::ask_at(const Endpoint& at, wire::AdminBody request, Duration timeout,
                                   std::string token) {
  return send(
      {.body = std::move(request), .timeout = timeout, .at = at, .token = std::move(token)});
}

Op<wire::AdminBody> Client::ask_agent(const AgentTarget& agent, wire::AdminBody request,
                                      Duration timeout, std::string token) {
  return send(
      {.body = std::move(request), .timeout = timeout, .agent = agent, .token = std::move(token)});
}

Op<wire::AdminBody> Client::send(Envelope envelope) {
  Promise<wire::AdminBody> promise(host_.delivery());
  auto op = promise.op();
  host_.post(
      [impl = impl_, envelope = std::move(envelope), promise = std::move(promise)]() mutable {
        impl->start(std::move(envelope), std::move(promise));
      });
  return op;
}

void Client::add_masters(std::vector<Endpoint> masters) {
  host_.post([impl = impl_, masters = std::move(masters)] { impl->add_masters(masters); });
}

void Client::set_home(std::optional<Endpoint> home) {
  host_.post([impl = std::weak_ptr(impl_), home = std::move(home)] {
    if (const auto alive = impl.lock()) alive->set_home(home);
  });
}

void Client::set_masters(std::vector<Endpoint> masters) {
  host_.post([impl = std::weak_ptr(impl_), masters = std::move(masters)] {
    if (const auto alive = impl.lock()) alive->set_masters(masters);
  });
}

}  // namespace cluster::admin
