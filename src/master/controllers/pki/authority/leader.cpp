#include "master/controllers/pki/authority/leader.hpp"

#include <utility>

#include "api/pki/holder/holder.hpp"
#include "master/state/command_codec.hpp"
#include "replog/open.hpp"
#include "runtime/net/text_file.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

constexpr Duration control_interval = std::chrono::seconds(1);
constexpr Duration founding_interval = std::chrono::milliseconds(20);
// A removed master gets this long to learn of its removal from the log.
constexpr Duration removal_delay = std::chrono::seconds(1);
constexpr Duration request_time_max = std::chrono::seconds(5);
constexpr std::size_t pending_max = 512;

}  // namespace

Response refusal(const Error& why) {
  return {.code = static_cast<std::uint16_t>(why.code), .problem = why.context};
}

Leader::Leader(const MasterParts& parts, std::function<const Trust&()> trust)
    : parts_(parts),
      trust_(std::move(trust)),
      holder_(Holder::of(parts.host)),
      logger_(parts.host.logger().with_part("ca")),
      documents_(Documents::of(parts.state)),
      members_since_(parts.log.members().since),
      alarm_(parts.host.make_alarm([this] { on_alarm(); })) {
  alarm_->set(parts.host.now());
}

Leader::~Leader() {
  while (!pending_.empty()) finish_first(Error{Errc::no_leader, "the leading master has changed"});
}

void Leader::on_request(Request request, const std::string& certificate, const std::string& from,
                        Reply reply) {
  const Time now = parts_.host.now();
  Applicant applicant{.key = net::fingerprint_of(certificate),
                      .token = net::digest_of(request.secret),
                      .from = from,
                      .at = parts_.host.wall_now()};
  if (request.verb == Verb::join && !failed_joins_.allows(from, now)) {
    return reply(refusal(
        {Errc::overloaded, "too many joins from " + from + " have failed; try again in a minute"}));
  }
  if (pending_.size() >= pending_max || !requests_.allows(applicant.key, now)) {
    return reply(
        refusal({Errc::no_leader, "the leading master has too many requests for certificates"}));
  }
  requests_.count(applicant.key, now);
  if (request.verb != Verb::join && !documents_.identities.contains(id_of(applicant.key)) &&
      net::is_issued_by(certificate, trust_().authorities)) {
    const auto shown = identity_in(certificate);
    if (shown && shown->valid_until > applicant.at) applicant.certified = *shown;
  }
  applicant.request = std::move(request);
  pending_.push_back({std::move(applicant), certificate, std::move(reply), now + request_time_max});
  work();
}

void Leader::on_document(const std::string& name) {
  documents_.update(name, parts_.state.documents().get(name));
  // The controller reads all identities, so a wave of renewals must not wake it each time.
  if (pending_.size() <= 1) alarm_->set(parts_.host.now());
}

void Leader::on_alarm() {
  const bool is_founding = holder_ && holder_->state()->is_founding;
  if (!is_founding && !documents_.authority) return;
  alarm_->set(parts_.host.now() + (is_founding ? founding_interval : control_interval));
  is_control_due_ = true;
  work();
}

void Leader::work() {
  if (!is_committing_ && std::exchange(is_control_due_, false)) control();
  while (!is_committing_ && !pending_.empty()) serve_first();
}

void Leader::control() {
  const ControllerInput input = controller_input();
  if (input.founder && documents_.authority) {
    if (const auto key = open_key(parts_.secrets.get(), documents_.authority->signing_key); !key) {
      alarm_->set(time_never);
      return parts_.on_failed(
          {Errc::invalid_argument,
           key.error().context + "; create the cluster again with the secrets key of the backup"});
    }
  }
  if (auto change = next_change(parts_.state, documents_, input))
    return propose(*std::move(change), false);
  if (input.founder && documents_.authority && !input.members.empty())
    finish_founding(*input.founder);
}

ControllerInput Leader::controller_input() {
  ControllerInput input{.now = parts_.host.wall_now()};
  const Members members = parts_.log.members();
  if (std::exchange(members_since_, members.since) != members.since ||
      members.since >= parts_.log.range().end) {
    members_stable_at_ = parts_.host.now() + removal_delay;
  }
  if (members_stable_at_ <= parts_.host.now()) {
    for (const MemberInfo& member : members.members)
      input.members.push_back(std::to_string(member.id.value()));
    for (const NodeId member : parts_.master.removed_members())
      input.removed_members.push_back(std::to_string(member.value()));
  }
  input.make_root = [this](const SealedKey& previous) {
    auto made = make_root(parts_.secrets.get(), &previous, parts_.host.wall_now());
    if (!made && reports_.allows("log", parts_.host.now())) {
      reports_.count("log", parts_.host.now());
      logger_.error("cannot rotate the CA", "why", made.error().context);
    }
    return made;
  };
  if (const auto own = holder_ ? holder_->state() : nullptr; own && own->is_founding) {
    input.founder = Founder{.authority = {.roots = {root_of(own->trust.signer)},
                                          .signing_key = own->trust.signing_key,
                                          .settings = {own->trust.lifetime, default_grace}},
                            .identity = {.info = own->identity,
                                         .key = net::fingerprint_of(own->certificate),
                                         .hosts = own->hosts}};
  }
  return input;
}

// After a restore, the CA of the state replaces the one with which this master has started.
void Leader::finish_founding(const Founder& founder) {
  const WallTime now = parts_.host.wall_now();
  IdentityInfo identity = founder.identity.info;
  identity.expires_at = after(now, trust_().lifetime);
  const auto certificate =
      issue_certificate(parts_.secrets.get(), trust_(), identity, founder.identity.hosts,
                        holder_->state()->certificate, now);
  if (!certificate) return parts_.on_failed(certificate.error());
  holder_->finish_founding({.trust = trust_(), .identity = identity, .certificate = *certificate});
}

void Leader::serve_first() {
  const Pending& first = pending_.front();
  if (first.deadline <= parts_.host.now()) {
    return finish_first(
        Error{Errc::no_leader, "the masters have not committed the request in time"});
  }
  Admission next = admit(parts_.state, documents_, parts_.log.members(), first.applicant);
  if (const auto* error = std::get_if<Error>(&next)) return finish_first(*error);
  if (const auto* identity = std::get_if<IdentityRecord>(&next))
    return finish_first(response_to(first, *identity));
  // A master that cannot sign must not use up a token.
  if (const auto key = open_key(parts_.secrets.get(), trust_().signing_key); !key)
    return finish_first(key.error());
  if (auto* command = std::get_if<ClusterCommand>(&next)) return propose(std::move(*command), true);
  is_committing_ = true;
  parts_.log.add_member(std::get<AddMember>(next), {.timeout = request_time_max})
      .then(lifeline_.guard([this](const Result<JoinToken>& added) {
        on_committed(added ? Result<void>() : Result<void>(added.error()), true);
      }));
}

Result<Response> Leader::response_to(const Pending& pending, const IdentityRecord& identity) {
  Response response{.identity = identity.info};
  if (identity.info.is_revoked) return response;
  auto certificate = issue_certificate(parts_.secrets.get(), trust_(), identity.info,
                                       identity.hosts, pending.certificate, pending.applicant.at);
  if (!certificate) return std::move(certificate).error();
  response.certificate = *std::move(certificate);
  response.trust = trust_();
  if (identity.info.kind != IdentityKind::master || pending.applicant.request.verb != Verb::join)
    return response;
  auto key = net::read_file(parts_.secrets_key_file);
  if (!key) return Error{Errc::failed, "the leading master " + key.error().context};
  response.secrets_key = *std::move(key);
  for (const MemberInfo& member : parts_.log.members().members) {
    if (std::to_string(member.id.value()) != identity.info.name) continue;
    if (const auto token = replog::open_token(parts_.log, member.endpoint))
      response.member_token = to_string(*token);
    return response;
  }
  return Error{Errc::permission, "master " + identity.info.name + " was removed"};
}

void Leader::finish_first(Result<Response> result) {
  const Pending first = std::move(pending_.front());
  pending_.pop_front();
  const Applicant& applicant = first.applicant;
  const bool is_denied =
      result ? result->identity.is_revoked : result.error().code == Errc::permission;
  if (is_denied && applicant.request.verb == Verb::join) {
    const Time now = parts_.host.now();
    failed_joins_.count(applicant.from, now);
    if (reports_.allows("audit", now)) {
      reports_.count("audit", now);
      const std::string why =
          result ? describe(result->identity) + " is revoked" : result.error().context;
      const RecordRefusal row{{.at = applicant.at,
                               .who = applicant.from,
                               .what = "join",
                               .from = applicant.from,
                               .refused = why.substr(0, why.find(';'))}};
      parts_.log.append(encode(ClusterCommand(row))).then([](const Result<Position>&) {});
    }
  }
  first.reply(result ? *std::move(result) : refusal(result.error()));
}

void Leader::propose(ClusterCommand command, bool is_for_request) {
  is_committing_ = true;
  const master::OnResult done = lifeline_.guard(
      [this, is_for_request](master::Timestamp, const Result<void>& result, master::Effects&) {
        on_committed(result, is_for_request);
      });
  parts_.master.act([command = std::move(command), done](master::Timestamp at, master::Core* core,
                                                         master::Effects& effects) {
    if (core == nullptr)
      return done(at, Error{Errc::no_leader, "this master does not lead"}, effects);
    effects.propose(command, done);
  });
}

// This continues later, when `documents_` has the change.
void Leader::on_committed(const Result<void>& result, bool is_for_request) {
  parts_.host.post(lifeline_.guard([this, result, is_for_request] {
    is_committing_ = false;
    if (result && !is_for_request) is_control_due_ = true;
    // The applicant repeats its request after this error.
    if (!result && is_for_request) finish_first(Error{Errc::no_leader, result.error().context});
    work();
  }));
}

}  // namespace cluster::pki
