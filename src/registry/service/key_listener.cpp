#include "registry/service/key_listener.hpp"

#include <algorithm>
#include <utility>

#include "api/model/caller.hpp"
#include "api/wire/file_messages.hpp"

namespace cluster::registry {

using runtime::SessionId;

namespace {

constexpr std::uint32_t part_size_max = 4u << 20;

}  // namespace

KeyListener::KeyListener(runtime::Host& host, runtime::ListenerId listener,
                         const std::shared_ptr<KeyService::Core>& keys, KeyDoorOptions options)
    : host_(host),
      listener_(listener),
      options_(std::move(options)),
      logger_(host.logger().with_part("registry")),
      service_(host, *keys->own_log, keys, options_.limits) {
  host_.transport().serve(listener_, runtime::Lane::admin, this);
}

KeyListener::~KeyListener() { host_.transport().serve(listener_, runtime::Lane::admin, nullptr); }

void KeyListener::on_open(SessionId session, const Endpoint& peer) {
  if (sessions_.size() < options_.clients_max) {
    sessions_.insert(session);
    return;
  }
  logger_.warning("refused a client", "at", peer, "clients", sessions_.size());
  host_.transport().close(session);
}

void KeyListener::on_close(SessionId session, const Error&) { sessions_.erase(session); }

void KeyListener::on_message(SessionId session, Bytes bytes) {
  if (!sessions_.contains(session)) return;
  auto message = wire::decode_admin_message(bytes.view());
  if (!message) {
    logger_.warning("closed a client's session", "why", message.error().message());
    sessions_.erase(session);
    return host_.transport().close(session);
  }
  if (const auto& members = host_.transport().peer(session).members;
      !members.empty() && options_.removed_members) {
    const std::string why = refusal_of_removed({.members = members}, options_.removed_members());
    if (!why.empty())
      return answer(session, message->id, wire::Failure{Error{Errc::permission, why}});
  }
  auto refuse = [&](const char* why) {
    answer(session, message->id, wire::Failure{Error{Errc::unsupported, why}});
  };
  if (const auto* asked = message->body.get_if<wire::ReadSnapshot>()) {
    if (!options_.serves_clients && !is_of_member(session)) {
      return refuse("members alone may read this member's state");
    }
    wire::ReadSnapshot part = *asked;
    part.size_max = std::clamp(asked->size_max, 1u, part_size_max);
    auto reply = lifeline_.guard([this, session, id = message->id, part](Result<Bytes> read) {
      if (!read) return answer(session, id, wire::Failure{std::move(read).error()});
      const bool is_last = read->size() < part.size_max;
      answer(session, id,
             wire::LogChunk{.data = *std::move(read), .offset = part.offset, .ended = is_last});
    });
    return options_.read_state(part, std::move(reply));
  }
  if (!is_about_keys(message->body)) {
    return refuse("this is a member of a registry, and no master: it answers for keys");
  }
  if (!options_.serves_clients) {
    return refuse("this member serves no clients: RegistryOptions::serve_clients lets them in");
  }
  service_.answer(message->body, [this, session, id = message->id](Result<wire::AdminBody> body) {
    if (!body) return answer(session, id, wire::Failure{std::move(body).error()});
    answer(session, id, *std::move(body));
  });
}

// Returns true if the peer is a member, or if connections are not authenticated.
bool KeyListener::is_of_member(SessionId session) const {
  const runtime::PeerIdentity& peer = host_.transport().peer(session);
  return !peer.is_authenticated || !peer.members.empty();
}

void KeyListener::answer(SessionId session, std::uint64_t question, wire::AdminBody body) {
  if (!sessions_.contains(session)) return;
  host_.transport().send(session,
                         wire::encode(wire::AdminMessage{.id = question, .body = std::move(body)}));
}

}  // namespace cluster::registry
