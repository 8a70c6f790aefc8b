#include "api/admin/relay/tunnel.hpp"

#include <algorithm>
#include <utility>

namespace cluster::relay {
namespace {

constexpr Duration tunnel_connect_max = std::chrono::seconds(8);
constexpr Duration tunnel_resume_max = std::chrono::seconds(30);
constexpr Duration tunnel_retry_pause = std::chrono::milliseconds(200);
// Silence is counted in ticks, so that a pause of this process is not blamed on the master.
constexpr Duration tunnel_tick = std::chrono::seconds(1);
constexpr int silent_ticks_max = 5;

}  // namespace

Tunnel::Tunnel(runtime::Host& host, runtime::LeaderFinder& finder, AgentId agent,
               Observer& observer)
    : host_(host),
      finder_(finder),
      observer_(observer),
      request_{.agent = std::move(agent), .channel = {}},
      give_up_at_(host.now() + tunnel_connect_max),
      alarm_(host.make_alarm([this] { on_alarm(); })) {
  dial();
}

Tunnel::~Tunnel() {
  host_.transport().close(session_);
  host_.transport().close(abandoned_);
}

void Tunnel::send(const Bytes& message) {
  const auto queued = channel_.send(message);
  if (queued) return flush();
  host_.post(lifeline_.guard([this, why = queued.error()] { observer_.on_tunnel_close(why); }));
}

void Tunnel::dial() {
  // The agent may still have the channel of a failed attempt.
  if (!request_.resumes) request_.channel = ChannelId(host_.random_seed());
  state_ = State::dialing;
  master_ = finder_.next();
  const std::optional<Endpoint> follower = finder_.detour_to(master_);
  is_detour_ = follower.has_value();
  session_ = host_.transport().dial(follower.value_or(master_), runtime::Lane::relay, *this);
  silent_ticks_ = 0;
  alarm_->set(host_.now() + tunnel_tick);
}

void Tunnel::on_open(SessionId session, const Endpoint&) {
  if (!is_detour_) return join();
  state_ = State::forwarding;
  host_.transport().send(session, encode(Forward{master_}));
}

void Tunnel::join() {
  state_ = State::joining;
  failed_masters_.erase(master_);
  host_.transport().send(session_, encode(request_));
}

void Tunnel::on_message(SessionId session, Bytes bytes) {
  if (session != session_) return;
  silent_ticks_ = 0;
  const auto message = decode(bytes);
  if (!message) return observer_.on_tunnel_close(message.error());
  if (state_ == State::forwarding) {
    if (std::holds_alternative<Ping>(*message)) return join();
    return lose_master({Errc::unreachable, "no master forwards to " + to_string(master_)});
  }
  if (state_ != State::open && !std::holds_alternative<Ack>(*message)) return on_response(*message);
  const auto received = channel_.receive(*message);
  if (!received) return observer_.on_tunnel_close(received.error());
  if (std::exchange(state_, State::open) != State::open) {
    finder_.on_served(master_);
    host_.transport().close(std::exchange(abandoned_, {}));
    channel_.restart();
  }
  flush();
  if (!std::exchange(request_.resumes, true)) return observer_.on_tunnel_open();
  if (const auto& response = *received) observer_.on_tunnel_message(*response);
}

void Tunnel::on_response(const Message& message) {
  if (const auto* redirect = std::get_if<Redirect>(&message)) {
    if (!is_detour_ && redirect->leader && failed_masters_.contains(*redirect->leader))
      finder_.set_detour({.leader = *redirect->leader, .follower = master_});
    return retry(finder_.on_redirect(master_, redirect->leader),
                 {Errc::no_leader, to_string(master_) + " does not lead"});
  }
  const auto* closed = std::get_if<Closed>(&message);
  if (closed == nullptr) return;
  const Errc code = closed->why.code;
  const bool is_away = code == Errc::unreachable || code == Errc::timed_out;
  if (code == Errc::no_leader || code == Errc::overloaded || (is_away && request_.resumes)) {
    return retry(tunnel_retry_pause, closed->why);
  }
  observer_.on_tunnel_close(closed->why);
}

void Tunnel::on_close(SessionId session, const Error& why) {
  if (session != session_) return;
  if (why.code != Errc::unsupported || is_detour_) return lose_master(why);
  const Error refusal{why.code, "the master at " + to_string(master_) + " cannot relay"};
  if (finder_.leader() == master_) return observer_.on_tunnel_close(refusal);
  lose_master(refusal);
}

void Tunnel::on_alarm() {
  if (state_ == State::pausing) return dial();
  if (++silent_ticks_ > silent_ticks_max) {
    if (state_ == State::open) abandoned_ = std::exchange(session_, {});
    return lose_master({Errc::timed_out, to_string(master_) + " does not answer"});
  }
  if (state_ >= State::joining) host_.transport().send(session_, encode(Ping{}));
  alarm_->set(host_.now() + tunnel_tick);
}

void Tunnel::lose_master(const Error& why) {
  if (state_ == State::open) give_up_at_ = host_.now() + tunnel_resume_max;
  // The direct route and the detour take turns.
  if (is_detour_) {
    finder_.forget_detour_to(master_);
    failed_masters_.erase(master_);
  } else {
    failed_masters_.insert(master_);
  }
  const auto has_failed = [this](const Endpoint& one) { return failed_masters_.contains(one); };
  if (!request_.resumes && std::ranges::all_of(finder_.candidates(), has_failed)) {
    return observer_.on_tunnel_close(why);
  }
  retry(finder_.on_failure(master_), why);
}

void Tunnel::retry(Duration pause, const Error& why) {
  if (host_.now() >= give_up_at_) return observer_.on_tunnel_close(why);
  host_.transport().close(std::exchange(session_, {}));
  state_ = State::pausing;
  alarm_->set(host_.now() + pause);
}

void Tunnel::flush() {
  if (state_ != State::open) return;
  for (Bytes& bytes : channel_.take_output()) host_.transport().send(session_, std::move(bytes));
}

}  // namespace cluster::relay
