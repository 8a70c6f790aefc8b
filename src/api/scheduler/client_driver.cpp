#include "api/scheduler/client_driver.hpp"

#include <utility>

namespace cluster::scheduler {

ClientDriver::ClientDriver(runtime::Host& host, SchedulerOptions options, Logger logger,
                           Listener listener, ClientLimits limits, std::optional<OwnMaster> own)
    : host_(host),
      logger_(logger),
      listener_(std::move(listener)),
      core_(std::move(options), host.random_seed(), std::move(logger), limits),
      alarm_(host.make_alarm([this] { feed(Wake{}); })),
      own_(std::move(own)) {
  ClientEffects effects;
  core_.start(host_.now(), effects);
  perform(effects);
  alarm_->set(core_.deadline());
}

ClientDriver::~ClientDriver() { hang_up(); }

void ClientDriver::call(ClientCall call) { feed(std::move(call)); }

void ClientDriver::on_open(runtime::SessionId session, const Endpoint&) {
  if (session == session_) feed(SessionInput{SessionOpened{}});
}

void ClientDriver::on_message(runtime::SessionId session, Bytes bytes) {
  if (session != session_) return;
  auto message = wire::decode_scheduler_message(bytes.view());
  if (message) return feed(SessionInput{SessionMessage{std::move(*message)}});
  logger_.warning("master speaks garbage", "why", message.error().message());
  hang_up();
  feed(SessionInput{SessionClosed{message.error()}});
}

void ClientDriver::on_close(runtime::SessionId session, const Error& why) {
  if (session != session_) return;
  session_ = {};
  feed(SessionInput{SessionClosed{why}});
}

void ClientDriver::feed(Input input) {
  inputs_.push_back(std::move(input));
  if (busy_) return;
  busy_ = true;
  while (!inputs_.empty()) {
    Input next = std::move(inputs_.front());
    inputs_.pop_front();
    ClientEffects effects;
    handle(std::move(next), effects);
    perform(effects);
  }
  busy_ = false;
  alarm_->set(core_.deadline());
}

void ClientDriver::handle(Input input, ClientEffects& effects) {
  if (const auto* session = std::get_if<SessionInput>(&input)) {
    core_.on(host_.now(), *session, effects);
  } else if (const auto* call = std::get_if<ClientCall>(&input)) {
    core_.on(host_.now(), host_.wall_now(), *call, effects);
  } else {
    core_.on_time(host_.now(), effects);
  }
}

void ClientDriver::perform(ClientEffects& effects) {
  for (ClientEffects::Action& action : effects.now) {
    if (const auto* to = std::get_if<Dial>(&action)) {
      dial(to->endpoint);
    } else if (auto* call = std::get_if<Send>(&action)) {
      if (session_) send(std::move(call->message));
    } else if (std::holds_alternative<Hangup>(action)) {
      hang_up();
    } else {
      listener_(std::get<ClientTell>(action));
    }
  }
}

void ClientDriver::dial(const Endpoint& master) {
  hang_up();
  if (!own_) {
    logger_.debug("dialing", "master", master);
    session_ = host_.transport().dial(master, runtime::Lane::scheduler, *this);
    return;
  }
  arrived_.emplace_back(SessionOpened{});
  session_ = own_->open([this](const wire::SchedulerMessage* message) {
    if (message == nullptr) {
      arrived_.emplace_back(SessionClosed{Error{Errc::closed, "the master ended the session"}});
    } else {
      arrived_.emplace_back(SessionMessage{*message});
    }
    pass_on_later();
  });
  pass_on_later();
}

void ClientDriver::send(wire::SchedulerMessage message) {
  // If sending fails, the session's `on_close` is already on its way.
  if (!own_) return static_cast<void>(host_.transport().send(session_, wire::encode(message)));
  leaving_.push_back(std::move(message));
  pass_on_later();
}

void ClientDriver::hang_up() {
  const runtime::SessionId last = std::exchange(session_, {});
  if (!last) return;
  if (!own_) return host_.transport().close(last);
  for (wire::SchedulerMessage& message : std::exchange(leaving_, {})) {
    own_->send(last, std::move(message));
  }
  own_->close(last);
  arrived_.clear();
}

void ClientDriver::pass_on_later() {
  if (std::exchange(is_passing_on_, true)) return;
  host_.post(lifeline_.guard([this] { pass_on(); }));
}

void ClientDriver::pass_on() {
  is_passing_on_ = false;
  for (wire::SchedulerMessage& message : std::exchange(leaving_, {})) {
    own_->send(session_, std::move(message));
  }
  while (!arrived_.empty()) {
    SessionInput next = std::move(arrived_.front());
    arrived_.pop_front();
    if (std::holds_alternative<SessionClosed>(next)) {
      session_ = {};
      leaving_.clear();
    }
    feed(std::move(next));
  }
}

}  // namespace cluster::scheduler
