// The part of the agent's driver that talks to the masters.
#include <utility>

#include "agentlib/driver.hpp"

namespace cluster::agentlib {

MasterConnection::Observers AgentDriver::connection_observers() {
  return {.on_open = [this](runtime::SessionId id, const Endpoint& leader) { on_open(id, leader); },
          .on_message = [this](const Bytes& message) { on_message(message); },
          .on_hold = [this](const Endpoint& home, const Error& why) { on_hold(home, why); },
          .on_close = [this](const Error& why) { on_close(why); }};
}

void AgentDriver::on_open(runtime::SessionId session, const Endpoint& leader) {
  if (observers_.advertise) core_.set_endpoint(observers_.advertise(session, leader));
  feed([&](const Timestamp& at, Effects& effects) {
    core_.on_certificate(host_.transport().certificate_expiry(host_.wall_now()), effects);
    core_.on_link_open(at, link_, effects);
  });
}

void AgentDriver::on_message(const Bytes& message) {
  auto decoded = wire::decode_agent_message(message.view());
  if (!decoded) {
    garbage_ += 1;
    connection_.hang_up();
    return on_close(decoded.error());
  }
  if (const auto* token = decoded->get_if<wire::TaskToken>()) {
    if (observers_.on_token) observers_.on_token(*token);
    return;
  }
  if (const auto* run = decoded->get_if<wire::RunTask>()) {
    const TaskKey key{run->framework, run->task};
    if (core_.tasks().find(key) == nullptr) trace_.on_received(key, host_.wall_now());
  }
  feed([&](const Timestamp& at, Effects& effects) {
    core_.set_reserve(checkpoint_->has_reserve());
    if (decoded->is<wire::AgentPing>()) {
      core_.on_certificate(host_.transport().certificate_expiry(host_.wall_now()), effects);
    }
    core_.on_message(at, link_, *decoded, effects);
  });
  // The next attempt must show the agent's current certificate.
  if (decoded->is<wire::AgentRefused>()) connection_.close_all();
}

void AgentDriver::on_registered() {
  connection_.on_registered();
  if (home_ == connection_.home()) return;
  home_ = connection_.home();
  if (observers_.on_home) observers_.on_home(home_);
}

void AgentDriver::on_hold(const Endpoint& home, const Error& why) {
  feed([&](const Timestamp& at, Effects&) { link_ = core_.on_link_hold(at, link_, home, why); });
  // Discovery follows at once, because the registration may have to wait for an election.
  if (connection_.is_moving() && std::exchange(home_, home) != home && observers_.on_home)
    observers_.on_home(home);
}

void AgentDriver::on_close(const Error& why) {
  feed([&](const Timestamp& at, Effects& effects) {
    core_.on_link_close(at, std::exchange(link_, LinkId()), why, effects);
  });
}

void AgentDriver::perform(const Dial& dial) {
  link_ = dial.link;
  connection_.dial(dial.master);
}

void AgentDriver::perform(const Hang& hang) {
  if (hang.link != link_) return;
  connection_.hang_up();
  link_ = LinkId();
}

void AgentDriver::perform(const Send& send) {
  // Messages for an earlier link are dropped; those that still matter are sent again on this one.
  if (send.link != link_) return;
  if (const auto* update = send.message.get_if<wire::AgentUpdate>()) {
    wire::AgentUpdate complete = *update;
    trace_.complete(complete, host_.wall_now());
    connection_.send(wire::encode(wire::AgentMessage(std::move(complete))));
  } else if (const auto* request = send.message.get_if<wire::RegisterAgentRequest>()) {
    wire::RegisterAgentRequest dated = *request;
    dated.clock = host_.wall_now();
    dated.accepts_home = true;
    dated.is_moving = connection_.is_moving();
    connection_.send(wire::encode(wire::AgentMessage(std::move(dated))));
  } else if (send.message.is<wire::AgentPong>()) {
    const wire::AgentPong pong{.clock = host_.wall_now()};
    connection_.send(wire::encode(wire::AgentMessage(pong)));
  } else {
    connection_.send(wire::encode(send.message));
  }
}

void AgentDriver::perform(const AttachRelay& attach) {
  if (!observers_.attach_relay) return;
  const std::optional<Endpoint> leader = connection_.leader();
  observers_.attach_relay(leader ? AttachRelay{*leader, attach.ticket, attach.master} : attach);
}

}  // namespace cluster::agentlib
