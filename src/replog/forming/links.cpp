#include "replog/forming/links.hpp"

#include <algorithm>
#include <utility>

namespace cluster::forming {

using runtime::SessionId;

namespace {

// Limits for sessions that have not proved a secret yet: their number and their time.
constexpr std::size_t strangers_max = 64;
constexpr Duration stranger_time_max = std::chrono::seconds(5);
constexpr Duration refused_tell_interval = std::chrono::seconds(10);

// Returns "connection refused" from "cannot reach 10.0.0.3:7400: connection refused".
std::string reason_of(const Endpoint& to, const Error& why) {
  std::string place = to_string(to) + ": ";
  std::size_t at = why.context.find(place);
  return at == std::string::npos ? why.context : why.context.substr(at + place.size());
}

}  // namespace

Links::Links(runtime::Host& host, runtime::ListenerId listener, Secrets secrets, LinkUser& user)
    : host_(host),
      listener_(listener),
      secrets_(std::move(secrets)),
      user_(user),
      log_(host.logger().with_part("forming")) {
  host_.transport().serve(listener_, runtime::Lane::forming, this);
}

Links::~Links() {
  host_.transport().serve(listener_, runtime::Lane::forming, nullptr);
  for (const auto& [session, dialed] : dialed_) host_.transport().close(session);
}

const std::string& Links::secret_of(KeyKind kind) const {
  return kind == KeyKind::secret ? secrets_.secret : secrets_.members;
}

Nonce Links::draw() {
  Nonce nonce;
  for (std::size_t i = 0; i < nonce.size(); i += 8) {
    std::uint64_t number = host_.random_seed();
    for (std::size_t k = 0; k < 8; ++k) nonce[i + k] = static_cast<char>(number >> (8 * k));
  }
  return nonce;
}

void Links::ask(const Endpoint& to, KeyKind kind, const Message& request) {
  auto known = by_address_.find({to, kind});
  if (known == by_address_.end()) {
    SessionId session = host_.transport().dial(to, runtime::Lane::forming, *this);
    known = by_address_.emplace(std::pair{to, kind}, session).first;
    dialed_.emplace(session, Dialed{.to = to, .kind = kind, .nonce = draw(), .seal = {}});
  }
  Dialed& dialed = dialed_.at(known->second);
  if (dialed.seal) {
    host_.transport().send(known->second, dialed.seal->seal(encode(request).view()));
    return;
  }
  std::erase_if(dialed.waiting, [&](const Message& old) { return old.index() == request.index(); });
  dialed.waiting.push_back(request);
}

void Links::answer(SessionId session, const Message& message) {
  auto accepted = accepted_.find(session);
  if (accepted == accepted_.end() || !accepted->second.has_proved) return;
  host_.transport().send(session, accepted->second.seal->seal(encode(message).view()));
}

Certified Links::certified(SessionId session) const {
  const runtime::PeerIdentity& peer = host_.transport().peer(session);
  return Certified{.is_certified = peer.is_authenticated, .members = peer.members};
}

void Links::on_open(SessionId session, const Endpoint&) {
  auto dialed = dialed_.find(session);
  if (dialed != dialed_.end()) {
    Opening opening{.kind = dialed->second.kind, .nonce = dialed->second.nonce};
    host_.transport().send(session, encode(opening));
    return;
  }
  drop_silent();
  accepted_.emplace(session, Accepted{.since = host_.now(), .seal = {}});
}

// Closes sessions that have proved nothing for too long, so that they can't exclude others.
void Links::drop_silent() {
  std::vector<std::pair<Time, SessionId>> strangers;
  for (const auto& [session, one] : accepted_) {
    if (!one.has_proved) strangers.emplace_back(one.since, session);
  }
  std::sort(strangers.begin(), strangers.end());
  std::size_t too_many =
      strangers.size() < strangers_max ? 0 : strangers.size() - strangers_max + 1;
  for (std::size_t i = 0; i < strangers.size(); ++i) {
    auto [since, session] = strangers[i];
    if (i >= too_many && host_.now() - since < stranger_time_max) break;
    accepted_.erase(session);
    host_.transport().close(session);
  }
}

void Links::on_message(SessionId session, Bytes bytes) {
  if (auto dialed = dialed_.find(session); dialed != dialed_.end()) {
    return take_answer(session, dialed->second, bytes);
  }
  if (auto accepted = accepted_.find(session); accepted != accepted_.end()) {
    take_request(session, accepted->second, bytes);
  }
}

void Links::take_answer(SessionId session, Dialed& dialed, const Bytes& bytes) {
  if (!dialed.seal) {
    auto opening = decode_opening(bytes.view());
    if (!opening) return lose(session, opening.error());
    dialed.seal.emplace(secret_of(dialed.kind), true, dialed.nonce, opening->nonce);
    for (const Message& request : std::exchange(dialed.waiting, {})) {
      host_.transport().send(session, dialed.seal->seal(encode(request).view()));
    }
    return;
  }
  auto opened = dialed.seal->open(bytes);
  if (!opened) return lose(session, opened.error());
  auto message = decode_message(*opened);
  if (!message) return lose(session, message.error());
  const Endpoint asked = dialed.to;  // This is a copy, because the call may end the session.
  user_.on_response(asked, *message, certified(session));
}

Result<void> Links::open_accepted(SessionId session, Accepted& accepted, const Bytes& bytes) {
  auto opening = decode_opening(bytes.view());
  if (!opening) return std::move(opening).error();
  if (secret_of(opening->kind).empty()) {
    return Error{Errc::permission, "nobody is let in by a secret here"};
  }
  const Nonce own = draw();
  accepted.kind = opening->kind;
  accepted.seal.emplace(secret_of(opening->kind), false, opening->nonce, own);
  host_.transport().send(session, encode(Opening{.kind = opening->kind, .nonce = own}));
  return {};
}

void Links::take_request(SessionId session, Accepted& accepted, const Bytes& bytes) {
  if (!accepted.seal) {
    auto done = open_accepted(session, accepted, bytes);
    return done ? void() : refuse(session, done.error());
  }
  auto opened = accepted.seal->open(bytes);
  if (!opened) return refuse(session, opened.error());
  accepted.has_proved = true;
  auto message = decode_message(*opened);
  if (!message) return refuse(session, message.error());
  user_.on_request(session, accepted.kind, *message);
}

void Links::refuse(SessionId session, const Error& why) {
  refused_ += 1;
  // A node with another secret returns several times a second, so the warning is limited.
  if (host_.now() >= tell_refused_at_) {
    tell_refused_at_ = host_.now() + refused_tell_interval;
    log_.warning("refused a stranger", "why", why.message(), "refused", refused_);
  }
  accepted_.erase(session);
  host_.transport().send(session, encode_refusal());
  host_.transport().close(session);
}

void Links::lose(SessionId session, const Error& why) {
  host_.transport().close(session);
  on_close(session, why);
}

void Links::on_close(SessionId session, const Error& why) {
  accepted_.erase(session);
  auto dialed = dialed_.extract(session);
  if (dialed.empty()) return;
  const Endpoint to = dialed.mapped().to;
  by_address_.erase({to, dialed.mapped().kind});
  user_.on_unreachable(to, Error{why.code, reason_of(to, why)});
}

}  // namespace cluster::forming
