#include "agentlib/identity/task_socket.hpp"

#include <algorithm>
#include <utility>

#include "api/model/task_token.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t task_sessions_max = 100;
constexpr std::size_t task_open_bytes_max = 32u << 20;
constexpr std::size_t task_request_overhead = 16u << 10;

}  // namespace

TaskSocket::TaskSocket(runtime::Host& host, runtime::ListenerId listener,
                       const KnownMasters& masters)
    : host_(host), listener_(listener), masters_(masters) {
  host_.transport().serve(listener_, runtime::Lane::admin, this);
}

TaskSocket::~TaskSocket() {
  host_.transport().serve(listener_, runtime::Lane::admin, nullptr);
  host_.transport().stop_listening(listener_);
}

void TaskSocket::on_open(runtime::SessionId session, const Endpoint&) {
  if (clients_.size() >= task_sessions_max) return host_.transport().close(session);
  clients_[session] = std::make_unique<admin::Client>(host_, masters_.all());
}

void TaskSocket::on_close(runtime::SessionId session, const Error&) { clients_.erase(session); }

void TaskSocket::on_message(runtime::SessionId session, Bytes bytes) {
  auto message = wire::decode_admin_message(bytes.view());
  if (!message) {
    host_.transport().close(session);
    return on_close(session, message.error());
  }
  const auto refuse = [&](Errc code, const char* why) {
    respond(session, message->id, Error{code, why});
  };
  if (!is_task_token(message->token))
    return refuse(Errc::permission, "a task's socket accepts only the token of a task");
  const std::size_t size = bytes.size() + task_request_overhead;
  if (open_bytes_ + size > task_open_bytes_max)
    return refuse(Errc::overloaded, "too many requests of this task are open");
  const Duration timeout = admin::answer_time_max(message->body);
  admin::Envelope envelope{.body = std::move(message->body),
                           .timeout = timeout,
                           .token = std::move(message->token),
                           .guard = std::move(message->guard)};
  // The agent connects to no address that the task has chosen. "/" is no socket, so the leader
  // relays to agents.
  if (message->at_agent) {
    envelope.agent = admin::AgentTarget{message->at_agent, unix_endpoint("/")};
  } else if (message->at && !unix_path(*message->at)) {
    if (std::ranges::count(masters_.all(), *message->at) == 0)
      return refuse(Errc::permission, "a task's socket leads only to masters and agents");
    envelope.at = message->at;
  }
  open_bytes_ += size;
  auto done =
      lifeline_.guard([this, session, size, id = message->id](Result<wire::AdminBody> result) {
        open_bytes_ -= size;
        respond(session, id, std::move(result));
      });
  clients_.at(session)
      ->send(std::move(envelope))
      .then([&host = host_, done](Result<wire::AdminBody> result) {
        host.post([finish = done, response = std::move(result)]() mutable {
          finish(std::move(response));
        });
      });
}

void TaskSocket::respond(runtime::SessionId session, std::uint64_t request,
                         Result<wire::AdminBody> result) {
  wire::AdminBody body = result ? *std::move(result) : wire::Failure{std::move(result).error()};
  host_.transport().send(session, wire::encode(wire::AdminMessage{request, std::move(body)}));
}

}  // namespace cluster::agentlib
