#include "replog/client_router.hpp"

#include <utility>

namespace cluster::replog {

ClientRouter::ClientRouter(runtime::Host& host, runtime::ListenerId listener)
    : host_(host), listener_(listener), log_(host.logger().with_part("clients")) {
  host_.transport().serve(listener_, runtime::Lane::log_client, this);
}

ClientRouter::~ClientRouter() {
  host_.transport().serve(listener_, runtime::Lane::log_client, nullptr);
}

void ClientRouter::remove(LogId log) {
  handlers_.erase(log);
  std::erase_if(clients_, [&](const auto& client) {
    if (client.second == log) host_.transport().close(client.first);
    return client.second == log;
  });
}

void ClientRouter::disconnect(runtime::SessionId session, const Error& why) {
  host_.transport().send(session, encode(ClientMessage{0, why}));
  host_.transport().close(session);
  on_close(session, why);
}

void ClientRouter::refuse(runtime::SessionId session, const Error& why) {
  log_.warning("refused a client", "why", why.message());
  disconnect(session, why);
}

void ClientRouter::on_message(runtime::SessionId session, Bytes bytes) {
  auto message = decode_client_message(bytes);
  if (!message) return refuse(session, message.error());
  auto client = clients_.find(session);
  if (client == clients_.end()) {
    const auto* hello = std::get_if<ClientHello>(&message->body);
    if (hello == nullptr) return refuse(session, {Errc::protocol, "a client says Hello first"});
    if (!handlers_.contains(hello->log)) return disconnect(session, no_such_log(hello->log));
    client = clients_.emplace(session, hello->log).first;
  }
  handlers_.at(client->second)->on_message(session, *std::move(message));
}

void ClientRouter::on_close(runtime::SessionId session, const Error&) {
  if (auto client = clients_.extract(session)) handlers_.at(client.mapped())->on_close(session);
}

Error ClientRouter::no_such_log(LogId log) const {
  if (!log) return {Errc::not_found, "the member is a LogHost: set LogClientOptions::log"};
  if (handlers_.contains(LogId{})) {
    return {Errc::not_found, "the member is no LogHost: leave LogClientOptions::log empty"};
  }
  return {Errc::not_found, "log " + to_field(log) + " is not open with serve_clients on this host"};
}

}  // namespace cluster::replog
