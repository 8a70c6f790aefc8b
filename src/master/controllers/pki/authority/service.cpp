#include "master/controllers/pki/authority/service.hpp"

#include <algorithm>
#include <utility>

#include "api/pki/holder/holder.hpp"
#include "api/pki/signer.hpp"
#include "master/controllers/pki/authority/agent_hosts.hpp"
#include "runtime/net/tls/hmac.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

constexpr std::size_t strangers_max = 1024;
constexpr std::size_t strangers_of_address_max = 128;
constexpr Duration idle_max = std::chrono::seconds(10);
constexpr Duration watch_time_max = std::chrono::minutes(1);
constexpr Duration barrier_timeout = std::chrono::seconds(2);
// Watches outlast an election, or each failover would cost every machine a handshake.
constexpr Duration election_wait = std::chrono::seconds(3);
constexpr Duration sweep_interval = std::chrono::milliseconds(500);
constexpr Duration lookup_time_max = std::chrono::seconds(1);

// Strangers must not make a master look up names.
bool is_from_agent(const ClusterState& state, const std::string& key, const Request& request,
                   WallTime now) {
  if (const auto known = documents::identities.find(state, id_of(key)))
    return known->key == key && !known->info.is_revoked && is_joined_agent(known->info);
  const std::string hash = net::digest_of(request.secret);
  const auto token = documents::join_tokens.find(state, id_of(hash));
  return token && token->hash == hash && token->info.kind == IdentityKind::agent &&
         token->info.expires_at > now &&
         (token->info.uses == 0 || token->used_by.size() < token->info.uses);
}

std::shared_ptr<const SharedSecret> shared_secret_of(runtime::Host& host) {
  const auto holder = Holder::of(host);
  return holder ? holder->shared_secret() : nullptr;
}

bool has_token(const ClusterState& state, const SharedSecret* shared, const Request& request) {
  if (shared != nullptr && net::is_same_hmac(request.secret, shared->keys.proof)) return true;
  const std::string hash = net::digest_of(request.secret);
  const auto token = documents::join_tokens.find(state, id_of(hash));
  return token && token->hash == hash;
}

}  // namespace

Service::Service(runtime::ListenerId listener, master::ControllerParts parts,
                 const master::ControllerHost& controllers)
    : parts_(parts),
      controllers_(controllers),
      listener_(listener),
      secret_(shared_secret_of(parts.host)),
      trust_(parts.registry.state(), parts.log),
      lookups_(parts.host),
      forwarder_(
          parts.host.transport(), [this](SessionId id) { return is_master(id); },
          [this](SessionId id, std::optional<Response> response) {
            respond(id, response ? *std::move(response) : redirect());
          }),
      alarm_(parts_.host.make_alarm([this] { on_alarm(); })) {
  parts_.host.transport().serve(listener_, runtime::Lane::enrollment, this);
  parts_.registry.subscribe(lifeline_.guard(
      [this](Position, const std::vector<ClusterEvent>& events) { on_applied(events); }));
}

Service::~Service() {
  parts_.host.transport().serve(listener_, runtime::Lane::enrollment, nullptr);
}

void Service::on_open(SessionId id, const Endpoint& peer) {
  Session session{.from = peer.host,
                  .key = net::fingerprint_of(parts_.host.transport().peer(id).unverified),
                  .deadline = parts_.host.now() + idle_max};
  // Strangers must not be able to keep revocations and renewals from the cluster's machines.
  const auto identity = documents::identities.find(parts_.registry.state(), id_of(session.key));
  session.is_stranger = !identity || identity->key != session.key || identity->info.is_revoked;
  if (session.is_stranger) {
    if (strangers_.size() >= strangers_max ||
        strangers_.count(peer.host) >= strangers_of_address_max)
      return parts_.host.transport().close(id);
    strangers_.insert(peer.host);
  }
  if (sessions_.empty()) {
    leaderless_since_ = time_never;
    alarm_->set(parts_.host.now() + sweep_interval);
  }
  sessions_.emplace(id, std::move(session));
}

void Service::on_message(SessionId id, Bytes bytes) {
  Session& session = sessions_.at(id);
  auto request = decode_record<Request>(bytes.view());
  if (!request || std::exchange(session.is_busy, true)) return drop(id);
  if ((request->verb == Verb::hello) == std::exchange(session.is_greeted, true)) return drop(id);
  if (request->verb == Verb::hello) return respond(id, greeting_for(session));
  if (request->verb == Verb::watch) return watch(id, *request);
  std::string key = session.key;
  if (request->verb == Verb::forward) {
    if (!is_master(id)) return drop(id);
    key = net::fingerprint_of(request->certificate);
    request->verb = request->secret.empty() ? Verb::renew : Verb::join;
  } else {
    request->certificate = parts_.host.transport().peer(id).unverified;
    request->from = session.from;
  }
  const ClusterState& state = parts_.registry.state();
  if (controllers_.find<Leader>() == nullptr ||
      !is_from_agent(state, key, *request, parts_.host.wall_now()))
    return pass_to_leader(id, *request, {});
  // The holder of a short-lived certificate does not wait long.
  const Duration timeout = std::min(lookup_time_max, trust_.get().lifetime / 32);
  lookups_.resolve(key, names_to_resolve(state, *request), timeout,
                   [this, id, asked = *request](ResolvedNames addresses) {
                     pass_to_leader(id, asked, std::move(addresses));
                   });
}

Response Service::greeting_for(const Session& session) {
  const auto authority = documents::authority.find(parts_.registry.state());
  Response hello{
      .now = parts_.host.wall_now(), .seen_as = session.from, .roots = authority.or_empty().roots};
  if (!secret_ || hello.roots.empty()) return hello;
  if (const Root& first = hello.roots.front(); first.certificate != endorsed_.certificate) {
    if (const auto signature = endorse(secret_->keys.authority.key, first))
      endorsed_ = {.certificate = first.certificate, .endorsement = *signature};
  }
  hello.endorsement = endorsed_.endorsement;
  return hello;
}

bool Service::is_master(SessionId id) const {
  const std::string key = net::fingerprint_of(parts_.host.transport().peer(id).unverified);
  const auto known = documents::identities.find(parts_.registry.state(), id_of(key));
  if (!known || known->key != key || known->info.is_revoked) return false;
  return known->info.kind == IdentityKind::master &&
         std::ranges::any_of(parts_.master.members(), [&](const Peer& member) {
           return std::to_string(member.id.value()) == known->info.name;
         });
}

void Service::pass_to_leader(SessionId id, const Request& request, ResolvedNames addresses) {
  const auto session = sessions_.find(id);
  if (session == sessions_.end()) return;
  auto* leader = controllers_.find<Leader>();
  if (leader == nullptr) {
    const auto other = parts_.master.leader();
    // Strangers without a token must not take the places of those who renew.
    const bool is_known = request.verb == Verb::renew
                              ? !session->second.is_stranger && request.secret.empty()
                              : request.verb == Verb::join &&
                                    has_token(parts_.registry.state(), secret_.get(), request);
    if (!other || !request.wants_forwarding || !is_known) return respond(id, redirect());
    Request forwarded = request;
    forwarded.verb = Verb::forward;
    return forwarder_.forward(id, std::move(forwarded), *other);
  }
  leader->on_request(
      request, request.certificate, request.from,
      lifeline_.guard([this, id](Response response) { respond(id, std::move(response)); }),
      std::move(addresses));
}

void Service::on_close(SessionId id, const Error&) {
  forwarder_.cancel(id);
  if (auto closed = sessions_.extract(id)) forget_stranger(closed.mapped());
}

void Service::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::document_changed ||
        !event.document.starts_with(document_prefix))
      continue;
    if (event.document == authority_document || event.document == revocation_document)
      alarm_->set(parts_.host.now());
  }
}

void Service::on_alarm() {
  const Time now = parts_.host.now();
  const std::string version = trust_.get().version;
  leaderless_since_ =
      parts_.log.leadership().leader ? time_never : std::min(leaderless_since_, now);
  for (auto next = sessions_.begin(); next != sessions_.end();) {
    const auto& [id, session] = *next++;
    if (!session.watched) {
      if (session.deadline <= now) drop(id);
    } else if (*session.watched != version || session.deadline <= now) {
      respond(id, news_for(session, *session.watched));
    } else if (leaderless_since_ <= now - election_wait) {
      respond(id, redirect());
    }
  }
  if (!sessions_.empty()) alarm_->set(now + sweep_interval);
}

// The barrier keeps a master that is behind from taking a revocation back.
void Service::watch(SessionId id, const Request& request) {
  if (!parts_.log.leadership().leader) return on_barrier(id, request, false);
  parts_.log.read_barrier({.timeout = barrier_timeout})
      .then(lifeline_.guard([this, id, request](const Result<Position>& passed) {
        if (sessions_.contains(id)) on_barrier(id, request, passed.has_value());
      }));
}

void Service::on_barrier(SessionId id, const Request& request, bool is_passed) {
  Session& session = sessions_.at(id);
  // A watch that only continues takes nothing back, so it may miss one barrier in an election.
  const bool continues = std::exchange(session.has_passed_barrier, is_passed) &&
                         request.wait > Duration() && request.version == trust_.get().version;
  if (!is_passed && !continues) return respond(id, redirect());
  Response news = news_for(session, request.version);
  if (news.code != 0 || news.trust || news.identity.is_revoked || request.wait <= Duration())
    return respond(id, std::move(news));
  forget_stranger(session);
  session.watched = request.version;
  session.deadline = parts_.host.now() + std::min(request.wait, watch_time_max);
}

Response Service::news_for(const Session& session, const std::string& version) {
  const auto identity = documents::identities.find(parts_.registry.state(), id_of(session.key));
  const Trust& trust = trust_.get();
  if (!identity || identity->key != session.key || trust.step == 0)
    return refusal({Errc::not_found, "the cluster does not know this identity"});
  Response response{.identity = identity->info};
  if (!identity->info.is_revoked && trust.version != version) response.trust = trust;
  return response;
}

void Service::respond(SessionId id, Response response) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  Session& session = found->second;
  if (response.trust && response.identity.kind != IdentityKind::master)
    response.trust->signing_key = {};
  if (response.trust) forget_stranger(session);
  if (!session.is_stranger) session.deadline = parts_.host.now() + idle_max;
  session.is_busy = false;
  session.watched.reset();
  parts_.host.transport().send(id, Bytes(encode_record(response)));
  if (response.code != 0 || response.identity.is_revoked) drop(id);
}

void Service::forget_stranger(Session& session) {
  if (std::exchange(session.is_stranger, false)) strangers_.erase(strangers_.find(session.from));
}

void Service::drop(SessionId id) {
  parts_.host.transport().close(id);
  on_close(id, {});
}

Response Service::redirect() {
  const auto leader = parts_.master.leader();
  Response response =
      refusal({Errc::no_leader,
               leader ? "the leading master is " + to_string(*leader) : "no master leads"});
  if (leader) response.leader = to_string(*leader);
  return response;
}

}  // namespace cluster::pki
