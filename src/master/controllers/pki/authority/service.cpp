#include "master/controllers/pki/authority/service.hpp"

#include <algorithm>
#include <utility>

#include "replog/open.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

constexpr std::size_t strangers_max = 1024;
constexpr std::size_t strangers_of_address_max = 128;
constexpr Duration idle_max = std::chrono::seconds(10);
constexpr Duration watch_time_max = std::chrono::minutes(1);
constexpr Duration barrier_timeout = std::chrono::seconds(2);
constexpr Duration sweep_interval = std::chrono::milliseconds(500);

}  // namespace

Service::Service(runtime::ListenerId listener, registry::RegistryDriver& registry,
                 MasterParts parts)
    : parts_(std::move(parts)),
      listener_(listener),
      alarm_(parts_.host.make_alarm([this] { on_alarm(); })) {
  parts_.host.transport().serve(listener_, runtime::Lane::enrollment, this);
  registry.subscribe(lifeline_.guard(
      [this](Position, const std::vector<ClusterEvent>& events) { on_applied(events); }));
  parts_.master.on_leading(lifeline_.guard([this](bool is_leading) {
    leader_.reset();
    if (is_leading)
      leader_ = std::make_unique<Leader>(parts_, [this]() -> const Trust& { return trust(); });
  }));
}

Service::~Service() {
  leader_.reset();
  parts_.host.transport().serve(listener_, runtime::Lane::enrollment, nullptr);
}

void Service::on_open(SessionId id, const Endpoint& peer) {
  Session session{.from = peer.host,
                  .key = net::fingerprint_of(parts_.host.transport().peer(id).unverified),
                  .deadline = parts_.host.now() + idle_max};
  // Strangers must not be able to keep revocations and renewals from the cluster's machines.
  const auto identity = record_in<IdentityRecord>(
      parts_.state.documents().get(identity_document(id_of(session.key))));
  session.is_stranger = !identity || identity->key != session.key || identity->info.is_revoked;
  if (session.is_stranger) {
    if (strangers_.size() >= strangers_max ||
        strangers_.count(peer.host) >= strangers_of_address_max)
      return parts_.host.transport().close(id);
    strangers_.insert(peer.host);
  }
  if (sessions_.empty()) alarm_->set(parts_.host.now() + sweep_interval);
  sessions_.emplace(id, std::move(session));
}

void Service::on_message(SessionId id, Bytes bytes) {
  Session& session = sessions_.at(id);
  auto request = decode_record<Request>(bytes.view());
  if (!request || std::exchange(session.is_busy, true)) return drop(id);
  if ((request->verb == Verb::hello) == std::exchange(session.is_greeted, true)) return drop(id);
  if (request->verb == Verb::hello) {
    trust();
    return respond(id, {.now = parts_.host.wall_now(), .seen_as = session.from, .roots = roots_});
  }
  if (request->verb == Verb::watch) return watch(id, *request);
  if (!leader_) return respond(id, redirect());
  leader_->on_request(*std::move(request), parts_.host.transport().peer(id).unverified,
                      session.from,
                      [this, id](Response response) { respond(id, std::move(response)); });
}

void Service::on_close(SessionId id, const Error&) {
  if (auto closed = sessions_.extract(id)) forget_stranger(closed.mapped());
}

void Service::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::document_changed ||
        !event.document.starts_with(document_prefix))
      continue;
    if (leader_) leader_->on_document(event.document);
    if (event.document == authority_document || event.document == revocation_document)
      alarm_->set(parts_.host.now());
  }
}

void Service::on_alarm() {
  const Time now = parts_.host.now();
  const std::string version = trust().version;
  const bool has_leader = static_cast<bool>(parts_.log.leadership().leader);
  for (auto next = sessions_.begin(); next != sessions_.end();) {
    const auto& [id, session] = *next++;
    if (!session.watched) {
      if (session.deadline <= now) drop(id);
    } else if (*session.watched != version || session.deadline <= now) {
      respond(id, news_for(session, *session.watched));
    } else if (!has_leader) {
      respond(id, redirect());
    }
  }
  if (!sessions_.empty()) alarm_->set(now + sweep_interval);
}

// The barrier keeps a master that is behind from taking a revocation back.
void Service::watch(SessionId id, const Request& request) {
  if (!parts_.log.leadership().leader) return respond(id, redirect());
  parts_.log.read_barrier({.timeout = barrier_timeout})
      .then(lifeline_.guard([this, id, request](const Result<Position>& passed) {
        const auto found = sessions_.find(id);
        if (found == sessions_.end()) return;
        if (!passed) return respond(id, redirect());
        Session& session = found->second;
        Response news = news_for(session, request.version);
        if (news.code != 0 || news.trust || news.identity.is_revoked || request.wait <= Duration())
          return respond(id, std::move(news));
        forget_stranger(session);
        session.watched = request.version;
        session.deadline = parts_.host.now() + std::min(request.wait, watch_time_max);
      }));
}

Response Service::news_for(const Session& session, const std::string& version) {
  const auto identity = record_in<IdentityRecord>(
      parts_.state.documents().get(identity_document(id_of(session.key))));
  if (!identity || identity->key != session.key || trust().step == 0)
    return refusal({Errc::not_found, "the cluster does not know this identity"});
  Response response{.identity = identity->info};
  if (!identity->info.is_revoked && trust_.version != version) response.trust = trust_;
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

const Trust& Service::trust() {
  const DocumentRecord* document = parts_.state.documents().get(authority_document);
  if (document == nullptr) return trust_;
  const DocumentRecord* revocations = parts_.state.documents().get(revocation_document);
  const Members members = parts_.log.members();
  std::string version = std::to_string(replog::cluster_of(parts_.log).value());
  for (const auto part : {document->revision, revocations != nullptr ? revocations->revision : 0,
                          members.since.value()})
    version += "." + std::to_string(part);
  if (version == trust_.version) return trust_;
  const auto authority = record_in<AuthorityRecord>(document);
  if (!authority) return trust_;
  roots_ = authority->roots;
  trust_ = {
      .authorities = authority->trusted(),
      .signer = authority->signer().certificate,
      .signing_key = authority->signing_key,
      .revoked = record_in<RevocationRecord>(revocations).value_or(RevocationRecord()).revoked,
      .lifetime = authority->settings.certificate_lifetime,
      .step = authority->step,
      .epoch = authority->epoch,
      .version = std::move(version)};
  for (const MemberInfo& member : members.members) {
    if (member.has_joined && member.role != MemberRole::witness)
      trust_.masters.push_back(to_string(member.endpoint));
  }
  return trust_;
}

}  // namespace cluster::pki
