#include "agentlib/master_connection.hpp"

#include <utility>

#include "agentlib/home_choice.hpp"
#include "base/metrics/metrics.hpp"

namespace cluster::agentlib {

struct MasterConnection::Impl final : runtime::SessionHandler {
  Impl(runtime::Host& its_host, HomeChoice its_choice, Observers its_observers)
      : host(its_host),
        choice(std::move(its_choice)),
        observers(std::move(its_observers)),
        alarm(host.make_alarm([this] { on_alarm(); })) {}

  template <class Input>
  void feed(Input input) {
    ChoiceEffects effects;
    input(effects);
    perform(effects);
  }

  void on_open(runtime::SessionId id, const Endpoint& peer) override {
    feed([&](ChoiceEffects& effects) { choice.on_open(id, peer, effects); });
  }
  void on_message(runtime::SessionId id, Bytes message) override {
    feed([&](ChoiceEffects& effects) {
      choice.on_message(host.now(), id, std::move(message), effects);
    });
  }
  void on_close(runtime::SessionId id, const Error& why) override {
    feed([&](ChoiceEffects& effects) { choice.on_close(host.now(), id, why, effects); });
  }
  void on_alarm() {
    wakes_at = time_never;
    feed([&](ChoiceEffects& effects) { choice.on_time(host.now(), host.resumed_at(), effects); });
  }

  void perform(ChoiceEffects& effects) {
    runtime::Transport& transport = host.transport();
    for (const auto& [id, request] : effects.sends) transport.send(id, wire::encode(request));
    for (const runtime::SessionId id : effects.closes) transport.close(id);
    if (const auto& master = effects.candidate) {
      const auto id = transport.dial_in_background(*master, runtime::Lane::standby, *this);
      choice.on_candidate_dialed(host.now(), id, *master);
    }
    // Each message postpones the deadline, and waking early is cheaper than setting the alarm.
    if (choice.deadline() < wakes_at) {
      wakes_at = choice.deadline();
      alarm->set(wakes_at);
    }
    if (effects.held) observers.on_hold(Endpoint(choice.home().master), *effects.held);
    if (effects.is_opened && choice.is_linked())
      observers.on_open(choice.home().session, leader().value_or(choice.home().peer));
    if (effects.message) observers.on_message(*std::move(effects.message));
    if (effects.closed) observers.on_close(*effects.closed);
  }

  std::optional<Endpoint> leader() const {
    const wire::HomeStatus& status = choice.home().status;
    if (!status.leader || status.leads()) return std::nullopt;
    return status.leader_endpoint;
  }

  runtime::Host& host;
  HomeChoice choice;
  const Observers observers;
  std::unique_ptr<runtime::Alarm> alarm;
  Time wakes_at = time_never;
};

MasterConnection::MasterConnection(runtime::Host& host, std::vector<Endpoint> masters,
                                   std::uint64_t seed, Observers observers)
    : impl_(std::make_unique<Impl>(host, HomeChoice(std::move(masters), seed),
                                   std::move(observers))) {}

MasterConnection::~MasterConnection() { close_all(); }

void MasterConnection::set_masters(std::vector<Endpoint> masters) {
  impl_->feed(
      [&](ChoiceEffects&) { impl_->choice.set_masters(impl_->host.now(), std::move(masters)); });
}

void MasterConnection::dial(const Endpoint& master) {
  hang_up();
  impl_->feed([&](ChoiceEffects& effects) {
    if (impl_->choice.use_standby(impl_->host.now(), effects)) return;
    const auto id = impl_->host.transport().dial(master, runtime::Lane::agent, *impl_);
    impl_->choice.on_dialed(id, master);
  });
}

void MasterConnection::send(Bytes message) {
  if (impl_->choice.is_linked())
    impl_->host.transport().send(impl_->choice.home().session, std::move(message));
}

void MasterConnection::on_registered() {
  impl_->feed([&](ChoiceEffects&) { impl_->choice.on_registered(); });
}

void MasterConnection::hang_up() {
  impl_->feed([&](ChoiceEffects& effects) { impl_->choice.hang_up(effects); });
}

void MasterConnection::close_all() {
  impl_->feed([&](ChoiceEffects& effects) { impl_->choice.close_all(effects); });
}

const Endpoint& MasterConnection::home() const { return impl_->choice.home().master; }
std::optional<Endpoint> MasterConnection::leader() const { return impl_->leader(); }
bool MasterConnection::is_moving() const { return impl_->choice.home().is_proven; }
Time MasterConnection::trusted_until() const { return impl_->choice.trusted_until(); }

Metrics MasterConnection::metrics() const {
  return {gauge("cluster_agent_home", "The id of this agent's home master; 0: it has none.",
                impl_->choice.home().status.master.value()),
          gauge("cluster_agent_standby", "The id of this agent's standby master; 0: it has none.",
                impl_->choice.standby().status.master.value())};
}

}  // namespace cluster::agentlib
