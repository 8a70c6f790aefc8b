#include "master/operator/mirror/home_requests.hpp"

#include <algorithm>
#include <utility>

#include "api/admin/request_policy.hpp"
#include "api/model/caller.hpp"
#include "base/metrics/metrics.hpp"
#include "master/operator/changes/instance_waits.hpp"
#include "master/state/access_control.hpp"
#include "runtime/transport.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t home_requests_max = 10'000;  // Forwarded ones, and also held ones.
constexpr Duration home_retry_pause = std::chrono::milliseconds(100);
constexpr Duration resumed_wait_min = std::chrono::seconds(1);
// The leader would answer a repeated sync twice. The watch notices a dead connection earlier.
constexpr Duration mirror_sync_max = std::chrono::minutes(2);

}  // namespace

std::optional<std::string> forwarding_token(const Request& request, bool uses_tls,
                                            bool has_grants) {
  const Caller& sender = request.caller;
  // Neither connection has an identity. But callers without a name have a share for each address.
  if (!uses_tls)
    return has_grants && sender.token.empty() ? std::nullopt : std::optional(sender.token);
  if (request.is_plain) return std::nullopt;
  if (sender.is_trusted) return sender.token;
  if (!is_agent(sender)) return std::nullopt;
  if (sender.token.empty()) return impersonation_token(sender);
  // Any other token might count as this master's own word.
  if (registry::parse_token(sender.token)) return sender.token;
  return std::nullopt;
}

HomeRequests::HomeRequests(runtime::Host& host, Log& log, master::MasterDriver& master,
                           const ClusterState& state, Handler handle_here)
    : host_(host),
      log_(log),
      master_(master),
      state_(state),
      handle_here_(std::move(handle_here)),
      alarm_(host.make_alarm([this] { wake(); })) {
  log_.watch_leadership(lifeline_.guard(
      [this](const Leadership&) { host_.post(lifeline_.guard([this] { follow_leader(); })); }));
}

void HomeRequests::on(Request request, Reply reply) {
  request.is_for_home = false;
  auto token = forwarding_token(request, host_.transport().uses_tls(),
                                registry::AccessControl(state_).has_grants());
  if (!token || !admin::is_served_by_home(request.body))
    return handle_here_(std::move(request), std::move(reply));
  dispatch(std::make_shared<Open>(
      Open{std::move(request), std::move(reply), *std::move(token), host_.now()}));
}

void HomeRequests::dispatch(const Shared& open) {
  Request& request = open->request;
  if (request.cancel.stop_requested()) return;
  const Time now = host_.now();
  const Duration elapsed = now - std::exchange(open->tried_at, now);
  auto* get = request.body.get_if<wire::GetInstances>();
  if (get != nullptr && get->wait > resumed_wait_min)
    get->wait = std::max<Duration>(
        std::chrono::ceil<std::chrono::milliseconds>(get->wait - elapsed), resumed_wait_min);
  if (master_.is_leading()) return handle_here_(request, reply_or_hold(open));
  // The leader judges a removed master, or a token that is not known here.
  if (!master_.identify(request.caller)) return handle_here_(request, open->reply);
  if (!leader_) return hold(open);
  if (get == nullptr || get->ingress || !request.caller.token.empty() ||
      !is_for_discovery(state_, request.caller, *get))
    return forward(open, *leader_);
  if (!mirror_) {
    mirror_ = std::make_shared<DiscoveryMirror>(now);
    mirror_->on_leader(now, term_);
  }
  mirror_->on(now, *get, request.cancel, reply_or_hold(open));
  set_alarm();
}

// A redirect means that this master has gained or lost the leadership.
Reply HomeRequests::reply_or_hold(const Shared& open) {
  return [&host = host_, open,
          again = lifeline_.guard([this, open] { hold(open); })](wire::AdminBody response) {
    if (response.is<wire::AdminRedirect>()) return host.post(again);
    open->reply(std::move(response));
  };
}

void HomeRequests::forward(const Shared& open, const Endpoint& leader) {
  if (forwarding_ >= home_requests_max) return open->reply(wire::AdminRedirect{leader});
  ++forwarding_;
  ++forwarded_;
  const Request& request = open->request;
  ask({.body = request.body,
       .timeout = admin::answer_time_max(request.body),
       .at = leader,
       .token = open->token,
       .cancel = request.cancel},
      [this, open](Result<wire::AdminBody> response) {
        --forwarding_;
        if (response) return open->reply(*std::move(response));
        const Errc code = response.error().code;
        if (code == Errc::unreachable || code == Errc::closed) return hold(open);
        open->reply(failure(std::move(response).error()));
      });
}

void HomeRequests::hold(const Shared& open) {
  const Time now = host_.now();
  // A poll that a leader has kept for long is now interrupted by another election.
  if (open->held_since == time_never || now - open->tried_at > home_hold_max)
    open->held_since = now;
  if (now - std::min(open->held_since, leaderless_since_) >= home_hold_max ||
      held_.size() >= home_requests_max)
    return open->reply(wire::AdminRedirect{leader_});
  held_.push_back(open);
  retry_at_ = std::min(retry_at_, now + home_retry_pause);
  set_alarm();
}

void HomeRequests::ask(admin::Envelope envelope,
                       std::function<void(Result<wire::AdminBody>)> then) {
  if (!uplink_) uplink_ = std::make_unique<admin::Client>(host_, std::vector<Endpoint>());
  uplink_->send(std::move(envelope))
      .then(lifeline_.guard([this, done = lifeline_.guard(std::move(then))](
                                Result<wire::AdminBody> body) {
        // It may destroy the client, so it must not run inside one of its calls.
        host_.post([next = done, result = std::move(body)]() mutable { next(std::move(result)); });
      }));
}

void HomeRequests::follow_leader() {
  const Time now = host_.now();
  const Leadership leadership = log_.leadership();
  leaderless_since_ = leadership.leader ? time_never : std::min(leaderless_since_, now);
  if (leadership.is_self && mirror_) std::exchange(mirror_, nullptr)->stop(wire::AdminRedirect{});
  std::optional<Endpoint> leader;
  for (const Peer& member : master_.members()) {
    if (member.id == leadership.leader && member.id != log_.self()) leader = member.endpoint;
  }
  if (leader == leader_ && leadership.term == term_) return;
  leader_ = leader;
  term_ = leadership.term;
  uplink_.reset();  // Its requests fail, and are repeated.
  if (mirror_) mirror_->on_leader(now, leader_ ? term_ : 0);
  set_alarm();
}

void HomeRequests::wake() {
  if (retry_at_ <= host_.now()) {
    retry_at_ = time_never;
    follow_leader();  // Its address may have changed.
    for (const Shared& open : std::exchange(held_, {})) dispatch(open);
  }
  if (mirror_ && mirror_->is_unused(host_.now())) mirror_.reset();
  if (mirror_) run_mirror();
  set_alarm();
}

void HomeRequests::run_mirror() {
  DiscoveryMirror::Effects effects = mirror_->work(host_.now());
  for (DiscoveryMirror::Call& call : effects.calls) {
    const bool is_watch = call.request.wait > Duration::zero();
    ask({.body = std::move(call.request),
         .timeout = is_watch ? slow_leader_max : mirror_sync_max,
         .at = leader_},
        [this, id = call.id, is_watch,
         asker = std::weak_ptr(mirror_)](const Result<wire::AdminBody>& response) {
          if (asker.expired()) return;
          // The connection may be dead without being closed.
          if (is_watch && !response && response.error().code == Errc::timed_out) uplink_.reset();
          mirror_->on_response(host_.now(), id, response);
          if (!response) follow_leader();
          set_alarm();
        });
  }
  mirrored_ += effects.answers.size();
  for (const DiscoveryAnswer& answer : effects.answers) answer.reply(answer.pending.encode());
}

void HomeRequests::set_alarm() {
  alarm_->set(std::min(retry_at_, mirror_ ? mirror_->deadline() : time_never));
}

void HomeRequests::add_to(Metrics& metrics) const {
  metrics.push_back(gauge("cluster_master_mirror_polls",
                          "Agents' requests that wait at this follower's mirror of discovery.",
                          mirror_ ? mirror_->waiting() : 0));
  metrics.push_back(counter("cluster_master_mirror_responses_total",
                            "Agents' requests that this master has answered from its mirror.",
                            mirrored_));
  metrics.push_back(counter("cluster_master_forwarded_reads_total",
                            "Agents' requests that this follower has sent on to the leader.",
                            forwarded_));
}

}  // namespace cluster::operators
