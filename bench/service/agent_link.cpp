#include "bench/service/agent_link.hpp"

#include <utility>

#include "bench/service/cluster.hpp"

namespace bench {

AgentLink::AgentLink(runtime::Host& host, const std::vector<Endpoint>& masters, Observers observers)
    : host_(host),
      observers_(std::move(observers)),
      link_({.masters = masters, .seed = host.random_seed()}, host.now()),
      connection_(host, masters, host.random_seed(), connection_observers()),
      alarm_(host.make_alarm([this] { on_alarm(); })) {
  perform({});
}

agentlib::MasterConnection::Observers AgentLink::connection_observers() {
  return {.on_open = [this](runtime::SessionId, const Endpoint&) { on_open(); },
          .on_message = [this](const Bytes& bytes) { on_message(bytes); },
          .on_hold =
              [this](const Endpoint& master, const Error&) {
                link_.on_hold(host_.now(), link_.link(), master);
                observers_.on_home(master);
                perform({});
              },
          .on_close =
              [this](const Error& why) {
                link_.on_close(host_.now(), link_.link(), why);
                perform({});
              }};
}

void AgentLink::on_open() {
  if (!link_.on_open(host_.now(), link_.link())) return;
  wire::RegisterAgentRequest request = observers_.describe();
  request.accepts_home = true;
  request.is_moving = connection_.is_moving();
  send(wire::AgentMessage(std::move(request)));
  perform({});
}

void AgentLink::on_message(const Bytes& bytes) {
  const auto message = wire::decode_agent_message(bytes.view());
  if (!message) give_up("a simulated agent cannot read a message: " + message.error().message());
  agentlib::Effects effects;
  link_.on_heard(host_.now());
  if (const auto* registered = message->get_if<wire::AgentRegistered>()) {
    link_.on_registered(host_.now(), registered->ping_interval);
    connection_.on_registered();
    observers_.on_home(connection_.home());
  } else if (const auto* redirect = message->get_if<wire::AgentRedirect>()) {
    link_.on_redirect(host_.now(), *redirect, effects);
  } else if (const auto* refused = message->get_if<wire::AgentRefused>()) {
    give_up("a simulated agent was refused: " + refused->error.message());
  }
  perform(effects);
  observers_.on_message(*message);
}

void AgentLink::on_alarm() {
  wakes_at_ = time_never;
  agentlib::Effects effects;
  link_.keep_until(connection_.trusted_until());
  link_.on_time(host_.now(), effects);
  perform(effects);
}

void AgentLink::perform(const agentlib::Effects& effects) {
  for (const agentlib::Action& action : effects.now) {
    const auto* dial = std::get_if<agentlib::Dial>(&action);
    dial != nullptr ? connection_.dial(dial->master) : connection_.hang_up();
  }
  // Each message postpones the deadline, and waking early is cheaper than setting the alarm.
  if (link_.deadline() < wakes_at_) {
    wakes_at_ = link_.deadline();
    alarm_->set(wakes_at_);
  }
  if (std::exchange(was_registered_, is_registered()) != is_registered())
    observers_.on_registration(was_registered_);
}

}  // namespace bench
