#include "replog/client_service.hpp"

#include <algorithm>

namespace cluster::replog {
namespace {

using runtime::SessionId;

// Limit of one response to a read, whatever the client asked for. A single larger entry is sent all
// the same.
constexpr std::uint64_t client_read_bytes_max = 16u << 20;

}  // namespace

ClientService::ClientService(runtime::Host& host, runtime::ListenerId listener, Driver& driver)
    : host_(host), listener_(listener), driver_(driver), log_(host.logger().with_part("clients")) {
  host_.transport().serve(listener_, runtime::Lane::log_client, this);
  // When the leader changes, tell connected clients, so that they move to the new one.
  driver_.watch_leadership([&host = host_, tell = lifeline_.guard([this] {
    for (const auto& [session, is_welcome] : sessions_) {
      if (is_welcome) welcome(session);
    }
  })](const Leadership&) { host.post(tell); });
}

ClientService::~ClientService() {
  host_.transport().serve(listener_, runtime::Lane::log_client, nullptr);
}

void ClientService::on_message(SessionId session, Bytes bytes) {
  const std::vector<NodeId>& members = host_.transport().peer(session).members;
  const Configuration& configuration = driver_.core().configuration();
  const auto is_removed = [&](NodeId id) {
    return id < configuration.ids_end() && configuration.find(id) == nullptr;
  };
  if (!members.empty() && std::ranges::all_of(members, is_removed)) {
    return refuse(session, Error{Errc::permission, "this is the certificate of a removed member"});
  }
  auto message = decode_client_message(bytes);
  if (!message) return refuse(session, std::move(message).error());
  const std::uint64_t tag = message->tag;
  const CallOptions options{.timeout = std::chrono::milliseconds(message->timeout_ms)};
  if (const auto* hello = std::get_if<ClientHello>(&message->body)) {
    if (hello->cluster != driver_.identity().cluster) {
      return refuse(session, Error{Errc::wrong_cluster, "this is a member of another cluster"});
    }
    sessions_[session] = true;
    welcome(session);
  } else if (!sessions_[session]) {
    refuse(session, Error{Errc::protocol, "a client says Hello first"});
  } else if (auto* call = std::get_if<ClientAppend>(&message->body)) {
    append({.data = std::move(call->data),
            .promise = respond<Position>(session, tag),
            .options = options});
  } else if (const auto* read = std::get_if<ClientRead>(&message->body)) {
    driver_.read_after_repair(read->from, read->to,
                              std::min(read->bytes_max, client_read_bytes_max),
                              respond<std::vector<Entry>>(session, tag), options);
  } else if (std::holds_alternative<ClientCatchUp>(message->body)) {
    driver_.catch_up(respond<LogRange>(session, tag), options);
  } else {
    refuse(session, Error{Errc::protocol, "only members send such messages"});
  }
}

template <class T>
Promise<T> ClientService::respond(SessionId session, std::uint64_t tag) {
  Promise<T> promise;
  promise.op().then(lifeline_.guard([this, session, tag](Result<T> result) {
    send(session, tag,
         result ? ClientBody(*std::move(result)) : ClientBody(std::move(result).error()));
  }));
  return promise;
}

void ClientService::append(AppendCall call) {
  appends_.push_back(std::move(call));
  if (appends_.size() > 1) return;
  host_.post(lifeline_.guard([this] { driver_.append(std::exchange(appends_, {})); }));
}

void ClientService::welcome(SessionId session) {
  const Leadership& leadership = driver_.status().leadership;
  ClientWelcome welcome{.leader = {}, .leads = leadership.is_self};
  const Member* leader = driver_.core().configuration().find(leadership.leader);
  if (!welcome.leads && leader != nullptr) welcome.leader = leader->endpoint;
  send(session, 0, std::move(welcome));
}

void ClientService::send(SessionId session, std::uint64_t tag, ClientBody body) {
  if (!sessions_.contains(session)) return;
  host_.transport().send(session, encode(ClientMessage{tag, std::move(body)}));
}

void ClientService::refuse(SessionId session, Error why) {
  log_.warning("refused a client", "why", why.message());
  send(session, 0, std::move(why));
  sessions_.erase(session);
  host_.transport().close(session);
}

}  // namespace cluster::replog
