#include "node/features/ca/waiting_copy.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/text.hpp"

namespace cluster::node {
namespace {

// The first founder needs far less time than this to open its port as a member.
constexpr Duration confirmation_time = std::chrono::seconds(5);
// A message is one of these marks and the sender's founders. An answer has no mark.
constexpr ByteView question_mark = "?";
constexpr ByteView confirmation_mark = "!";

}  // namespace

WaitingCopy::WaitingCopy(const Tls& tls)
    : runtime_(Runtime::threads({.security = tls, .deliver_on_node_thread = true})) {}

WaitingCopy::~WaitingCopy() {
  runtime::run_on_node(host_, [this] { host_.transport().stop_listening(listener_); });
}

Result<Endpoint> WaitingCopy::listen(const Endpoint& endpoint) {
  Result<Endpoint> bound = endpoint;
  runtime::run_on_node(host_, [&] {
    const auto listener = host_.transport().listen(endpoint);
    if (!listener) return void(bound = listener.error());
    listener_ = *listener;
    host_.transport().serve(listener_, runtime::Lane::forming, this);
    bound = host_.transport().endpoint(listener_);
  });
  return bound;
}

bool WaitingCopy::expect(const std::vector<Endpoint>& founders) {
  std::string text;
  for (const Endpoint& one : founders) text += (text.empty() ? "" : ",") + to_string(one);
  const std::lock_guard lock(mutex_);
  if (host_.now() >= kept_until_) founders_ = text;
  return founders_ == text;
}

std::vector<Result<void>> WaitingCopy::ask(const std::vector<Endpoint>& addresses, bool confirms,
                                           Time deadline, const std::stop_token& stop) {
  std::vector<SessionId> sessions;
  runtime::run_on_node(host_, [&] {
    const std::lock_guard lock(mutex_);
    confirms_ = confirms;
    for (const Endpoint& address : addresses) {
      sessions.push_back(host_.transport().dial(address, runtime::Lane::forming, *this));
      answers_[sessions.back()];
    }
  });
  {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, stop, deadline - host_.now(), [this] {
      return std::ranges::all_of(answers_, [](const auto& one) { return one.second.has_value(); });
    });
  }
  std::vector<Result<void>> results;
  runtime::run_on_node(host_, [&] {
    const std::lock_guard lock(mutex_);
    for (std::size_t i = 0; i < sessions.size(); ++i) {
      host_.transport().close(sessions[i]);
      const Error silent{Errc::timed_out, to_string(addresses[i]) + " does not answer"};
      Result<void> result = answers_.extract(sessions[i]).mapped().value_or(silent);
      if (!result && result.error().code == Errc::invalid_argument)
        result = Error{Errc::invalid_argument, to_string(addresses[i]) + result.error().context};
      results.push_back(std::move(result));
    }
  });
  return results;
}

bool WaitingCopy::pause(Duration time, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, stop, time, [this] { return has_confirmed_; });
  return std::exchange(has_confirmed_, false);
}

void WaitingCopy::on_open(SessionId session, const Endpoint&) {
  const std::lock_guard lock(mutex_);
  if (!answers_.contains(session)) return;
  host_.transport().send(
      session, Bytes(std::string(confirms_ ? confirmation_mark : question_mark) + founders_));
}

void WaitingCopy::on_message(SessionId session, Bytes message) {
  const std::lock_guard lock(mutex_);
  if (answers_.contains(session)) {
    if (message.view() == founders_) return note_answer(session, {});
    return note_answer(session,
                       Error{Errc::invalid_argument,
                             " has other peers, of which the lowest are " +
                                 for_terminal(std::string(message.view().substr(0, 1000)))});
  }
  if (message.view() == std::string(confirmation_mark) + founders_) {
    kept_until_ = host_.now() + confirmation_time;
    has_confirmed_ = true;
    changed_.notify_all();
  }
  host_.transport().send(session, Bytes(founders_));
}

void WaitingCopy::on_close(SessionId session, const Error& why) {
  const std::lock_guard lock(mutex_);
  if (answers_.contains(session)) note_answer(session, why);
}

void WaitingCopy::note_answer(SessionId session, Result<void> answer) {
  auto& kept = answers_.at(session);
  if (!kept) kept = std::move(answer);
  changed_.notify_all();
}

}  // namespace cluster::node
