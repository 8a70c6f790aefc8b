#include "master/controllers/pki/authority/leader.hpp"

#include <algorithm>
#include <utility>

#include "api/pki/holder/holder.hpp"
#include "master/state/command_codec.hpp"
#include "replog/open.hpp"
#include "runtime/net/tls/hmac.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

constexpr Duration control_interval = std::chrono::seconds(1);
constexpr Duration founding_interval = std::chrono::milliseconds(20);
// A removed master gets this long to learn of its removal from the log.
constexpr Duration removal_delay = std::chrono::seconds(1);
constexpr Duration request_time_max = std::chrono::seconds(5);
constexpr std::size_t pending_max = 512;

std::string namesake_of(const ClusterState& state, const IdentityRecord& identity) {
  for (const auto& [id, agent] : state.agents()) {
    if (agent.hostname == identity.info.hostname && agent.state != AgentRecord::State::gone &&
        std::ranges::count(identity.agents, id.value()) == 0)
      return id.value();
  }
  return {};
}

}  // namespace

Response refusal(const Error& why) {
  return {.code = static_cast<std::uint16_t>(why.code), .problem = why.context};
}

Leader::Leader(master::ControllerContext& context)
    : context_(context),
      signer_(*context.surroundings.signer),
      trust_(context.state, context.log),
      holder_(Holder::of(context.host)),
      members_since_(context.log.members().since) {
  control_soon();
}

Leader::~Leader() {
  while (!pending_.empty()) finish_first(Error{Errc::no_leader, "the leading master has changed"});
}

void Leader::on_request(Request request, const std::string& certificate, const std::string& from,
                        Reply reply, ResolvedNames addresses) {
  const Time now = context_.host.now();
  Applicant applicant{.key = signer_.fingerprint(certificate),
                      .token = net::digest_of(request.secret),
                      .from = from,
                      .at = context_.host.wall_now(),
                      .addresses = std::move(addresses)};
  if (request.verb == Verb::join && !failed_joins_.allows(from, now)) {
    return reply(refusal(
        {Errc::overloaded, "too many joins from " + from + " have failed; try again in a minute"}));
  }
  if (pending_.size() >= pending_max || !requests_.allows(applicant.key, now)) {
    return reply(
        refusal({Errc::no_leader, "the leading master has too many requests for certificates"}));
  }
  requests_.count(applicant.key, now);
  if (request.verb != Verb::join &&
      !documents::identities.find(context_.state, id_of(applicant.key))) {
    const auto shown = signer_.verify(certificate, trust_.get());
    if (shown && shown->valid_until > applicant.at) applicant.certified = *shown;
  }
  const auto shared = holder_ ? holder_->shared_secret() : nullptr;
  if (shared && net::is_same_hmac(request.secret, shared->keys.proof))
    applicant.terms = {shared->voters, shared->space};
  applicant.request = std::move(request);
  pending_.push_back({std::move(applicant), certificate, std::move(reply), now + request_time_max});
  context_.keys.wake(master::own_key);
}

void Leader::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::document_changed ||
        !event.document.starts_with(document_prefix))
      continue;
    // `control` reads all identities, so a wave of renewals must not cause it each time.
    if (pending_.size() <= 1) control_soon();
  }
}

void Leader::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  if (control_at_ <= turn.at.now) control();
  if (!context_.keys.is_held(key) && !pending_.empty()) serve_first();
  context_.keys.wake(key, pending_.empty() ? control_at_ : turn.at.now);
}

void Leader::control_soon() {
  control_at_ = context_.host.now();
  context_.keys.wake(master::own_key);
}

void Leader::control() {
  const bool is_founding = holder_ && holder_->state()->is_founding;
  control_at_ = time_never;
  const auto authority = documents::authority.find(context_.state);
  if (!is_founding && !authority) return;
  control_at_ = context_.host.now() + (is_founding ? founding_interval : control_interval);
  const ControllerInput input = controller_input();
  if (input.founder && authority) {
    if (const auto key = signer_.check_key(authority->signing_key); !key) {
      control_at_ = time_never;
      return context_.surroundings.on_failed(
          {Errc::invalid_argument,
           key.error().context + "; create the cluster again with the secrets key of the backup"});
    }
  }
  if (auto change = next_change(context_.state, Documents::of(context_.state), input))
    return propose(*std::move(change), false);
  if (input.founder && authority && !input.members.empty()) finish_founding(*input.founder);
}

ControllerInput Leader::controller_input() {
  ControllerInput input{.now = context_.host.wall_now()};
  const Members members = context_.log.members();
  if (std::exchange(members_since_, members.since) != members.since ||
      members.since >= context_.log.range().end) {
    members_stable_at_ = context_.host.now() + removal_delay;
  }
  if (members_stable_at_ <= context_.host.now()) {
    for (const MemberInfo& member : members.members)
      input.members.push_back(std::to_string(member.id.value()));
    for (const NodeId member : context_.master.removed_members())
      input.removed_members.push_back(std::to_string(member.value()));
  }
  input.make_root = [this](const SealedKey& previous) {
    auto made = signer_.make_root(previous, context_.host.wall_now());
    if (!made && reports_.allows("log", context_.host.now())) {
      reports_.count("log", context_.host.now());
      context_.logger.error("cannot rotate the CA", "why", made.error().context);
    }
    return made;
  };
  if (const auto own = holder_ ? holder_->state() : nullptr; own && own->is_founding) {
    input.founder = Founder{.authority = {.roots = {root_of(own->trust.signer)},
                                          .signing_key = own->trust.signing_key,
                                          .settings = {own->trust.lifetime, default_grace}},
                            .identity = {.info = own->identity,
                                         .key = signer_.fingerprint(own->certificate),
                                         .hosts = own->hosts}};
  }
  return input;
}

// After a restore, the CA of the state replaces the one with which this master has started.
void Leader::finish_founding(const Founder& founder) {
  const WallTime now = context_.host.wall_now();
  IdentityRecord identity = founder.identity;
  identity.info.expires_at = after(now, trust_.get().lifetime);
  const auto certificate =
      signer_.issue(trust_.get(), identity, holder_->state()->certificate, now);
  if (!certificate) return context_.surroundings.on_failed(certificate.error());
  holder_->finish_founding(
      {.trust = trust_.get(), .identity = identity.info, .certificate = *certificate});
}

void Leader::serve_first() {
  const Pending& first = pending_.front();
  if (first.deadline <= context_.host.now()) {
    return finish_first(
        Error{Errc::no_leader, "the masters have not committed the request in time"});
  }
  Admission next = admit(context_.state, context_.log.members(), first.applicant);
  if (const auto* error = std::get_if<Error>(&next)) return finish_first(*error);
  if (const auto* identity = std::get_if<IdentityRecord>(&next))
    return finish_first(response_to(first, *identity));
  // A master that cannot sign must not use up a token.
  if (const auto key = signer_.check_key(trust_.get().signing_key); !key)
    return finish_first(key.error());
  if (auto* command = std::get_if<ClusterCommand>(&next)) return propose(std::move(*command), true);
  context_.keys.hold(master::own_key);
  auto go_on = context_.guard([this](const auto& changed) {
    on_committed(changed ? Result<void>() : Result<void>(changed.error()), true);
  });
  const CallOptions in_time{.timeout = request_time_max};
  if (const auto* former = std::get_if<RemoveMember>(&next))
    return context_.log.change_members({*former}, in_time).then(go_on);
  context_.log.add_member(std::get<AddMember>(next), in_time).then(go_on);
}

Result<Response> Leader::response_to(const Pending& pending, const IdentityRecord& identity) {
  Response response{.identity = identity.info};
  if (identity.info.is_revoked) return response;
  auto certificate =
      signer_.issue(trust_.get(), identity, pending.certificate, pending.applicant.at);
  if (!certificate) return std::move(certificate).error();
  response.certificate = *std::move(certificate);
  response.trust = trust_.get();
  if (identity.info.kind != IdentityKind::user && pending.applicant.request.verb == Verb::join)
    response.namesake = namesake_of(context_.state, identity);
  if (identity.info.kind != IdentityKind::master || pending.applicant.request.verb != Verb::join)
    return response;
  const AgentRecord* agent = context_.state.find(AgentId(pending.applicant.request.agent));
  response.is_agent_gone = agent != nullptr && agent->state == AgentRecord::State::gone;
  auto key = signer_.secrets_key();
  if (!key) return Error{Errc::failed, "the leading master " + key.error().context};
  response.secrets_key = *std::move(key);
  for (const MemberInfo& member : context_.log.members().members) {
    if (std::to_string(member.id.value()) != identity.info.name) continue;
    if (const auto token = replog::open_token(context_.log, member.endpoint))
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
    const Time now = context_.host.now();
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
      context_.log.append(encode(ClusterCommand(row))).then([](const Result<Position>&) {});
    }
  }
  first.reply(result ? *std::move(result) : refusal(result.error()));
}

void Leader::propose(ClusterCommand command, bool is_for_request) {
  context_.keys.hold(master::own_key);
  context_.propose(std::move(command), [this, is_for_request](const Result<void>& result) {
    on_committed(result, is_for_request);
  });
}

void Leader::on_committed(const Result<void>& result, bool is_for_request) {
  if (result && !is_for_request) control_soon();
  // The applicant repeats its request after this error.
  if (!result && is_for_request) finish_first(Error{Errc::no_leader, result.error().context});
  context_.keys.release(master::own_key);
}

std::string Leader::broken_invariant() const {
  if (!pending_.empty() && !context_.keys.contains(master::own_key))
    return "a request waits, but nothing is queued";
  const auto authority = documents::authority.find(context_.state);
  if (authority &&
      authority->next_key.data.empty() == (authority->stage == RotationStage::trusting))
    return "the CA's next key does not fit the stage of its rotation";
  for (const auto& token : documents::join_tokens.all(context_.state)) {
    if (token->used_by.size() > token->info.uses)
      return "join token " + token.key() + " was used too often";
  }
  return {};
}

}  // namespace cluster::pki
