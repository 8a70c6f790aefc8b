// The calls of `Client` about the cluster's own CA.
#include <algorithm>

#include "api/pki/records.hpp"
#include "api/pki/token.hpp"
#include "api/wire/identity_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/hex.hpp"
#include "client/jobs/waiting.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::calls {
namespace {

constexpr Duration authority_poll_interval = std::chrono::milliseconds(200);
constexpr std::array authority_settings{&AuthoritySettings::certificate_lifetime,
                                        &AuthoritySettings::renewal_grace};

Response<wire::AuthorityAnswer> read_authority(const Call& call, wire::GetAuthority query = {}) {
  return call.ask<wire::AuthorityAnswer>(query);
}

// Limits the rights to the role and the project, in the same way as `AccessApi::grant`.
Op<void> scope_join_token(Call call, wire::AddJoinTokenRequest* request) {
  if (request->project.empty() && !request->rights.empty() && request->kind == IdentityKind::user)
    request->project = call.project();
  if (request->project.empty() && request->role.empty()) co_return Result<void>();
  request->scoped_rights.swap(request->rights);
  if (request->role.empty()) {
    const auto role = co_await get_project_role(call, request->project);
    if (!role) co_return role.error();
    request->role = *role;
  }
  co_return Result<void>();
}

CallKey join_token_key(const Call& call, const JoinTokenOptions& settings) {
  return call_key(settings.idempotency_key, "create_join_token", call.project(),
                  word_of(settings.kind), settings.user, fmt::join(settings.rights, ","),
                  settings.lifetime.count(), settings.uses, settings.role, settings.project);
}

Error repeated_join_token(const wire::Receipt& first) {
  return {Errc::already_exists,
          fmt::format("this idempotency key has created join token {}, whose secret is shown only "
                      "once; remove the token, and use a new key",
                      first.note.view())};
}

Op<NewJoinToken> create_join_token_call(Call call, JoinTokenOptions settings) {
  const CallKey key = join_token_key(call, settings);
  const auto first = co_await recall_note(call, key);
  if (!first) co_return first.error();
  if (first->is_same_call) co_return repeated_join_token(*first);
  const auto answer = co_await read_authority(call);
  if (!answer) co_return answer.error();
  if (settings.addresses.empty()) {
    const auto status = co_await call.ask<wire::MasterStatus>(wire::GetStatus());
    if (!status) co_return status.error();
    for (const wire::MasterRow& master : status->members)
      settings.addresses.push_back(master.endpoint);
  }
  const auto random = net::random_bytes(pki::token_secret_size);
  if (!random) co_return random.error();
  const pki::Token token{settings.kind, answer->authority.fingerprint, hex_of(*random),
                         settings.addresses};
  wire::AddJoinTokenRequest request{.hash = net::digest_of(token.secret),
                                    .kind = settings.kind,
                                    .user = settings.user,
                                    .rights = settings.rights,
                                    .lifetime = settings.lifetime,
                                    .uses = settings.uses,
                                    .role = settings.role,
                                    .project = settings.project};
  const auto scoped = co_await scope_join_token(call, &request);
  if (!scoped) co_return scoped.error();
  NewJoinToken made{pki::id_of(request.hash), pki::encode_token(token)};
  if (!pki::decode_token(made.token))
    co_return Error{Errc::invalid_argument, "each address of a join token must be HOST:PORT"};
  const ChangeOptions options{.idempotency_key = key.key};
  const wire::ReceiptWish wish{.call = key.call, .note = Bytes(made.id)};
  const auto done = co_await commit(call, request, options, wish);
  if (!done) co_return done.error();
  if (done->is_same_call && done->note != wish.note) co_return repeated_join_token(*done);
  co_return made;
}

Op<std::vector<JoinTokenInfo>> list_join_tokens(Call call) {
  const wire::GetAuthority query{.wants_tokens = true};
  auto answer = co_await read_authority(call, query);
  if (!answer) co_return answer.error();
  co_return std::move(answer->tokens);
}

Op<void> remove_join_token_call(Call call, wire::AdminBody request, ChangeOptions options) {
  co_return co_await call.change<void>(request, options);
}

Op<std::vector<IdentityInfo>> list_identities(Call call) {
  const wire::GetAuthority query{.wants_identities = true};
  auto answer = co_await read_authority(call, query);
  if (!answer) co_return answer.error();
  co_return std::move(answer->identities);
}

// Machines choose their host names, so an id or a name always takes precedence.
Result<std::vector<IdentityInfo>> identities_named(const std::vector<IdentityInfo>& all,
                                                   const std::string& name) {
  for (const auto field : {&IdentityInfo::id, &IdentityInfo::name, &IdentityInfo::hostname}) {
    const bool is_host = field == &IdentityInfo::hostname;
    std::vector<IdentityInfo> found;
    std::ranges::copy_if(all, std::back_inserter(found), [&](const IdentityInfo& one) {
      return one.*field == name && !(is_host && one.kind == IdentityKind::user);
    });
    if (found.empty() || name.empty()) continue;
    if (std::ranges::all_of(found, &IdentityInfo::is_revoked)) return found;
    std::erase_if(found, [](const IdentityInfo& one) { return one.is_revoked; });
    if (found.size() == 1 ||
        std::ranges::count(found, IdentityKind::user, &IdentityInfo::kind) == std::ssize(found))
      return found;
    return Error{Errc::invalid_argument,
                 "several identities are called " + name + "; use an id from `cluster identities`"};
  }
  return reasons::not_found("identity", name,
                            "no identity is called " + name + "; `cluster identities` lists them");
}

Op<std::vector<IdentityInfo>> revoke_identities(Call call, std::string name) {
  const auto all = co_await list_identities(call);
  if (!all) co_return all.error();
  auto found = identities_named(*all, name);
  if (!found) co_return found;
  const ChangeOptions options;
  for (IdentityInfo& identity : *found) {
    const wire::RevokeIdentityRequest request{identity.id};
    const auto done = co_await call.change<void>(request, options);
    if (!done) co_return done.error();
    identity.is_revoked = true;
  }
  co_return found;
}

Op<AuthorityInfo> describe_authority(Call call, bool waits_for_rotation) {
  for (;;) {
    const auto answer = co_await read_authority(call);
    if (!answer && waits_for_rotation) {
      const auto paused = co_await pause_after(call, answer.error());
      if (!paused) co_return paused.error();
      continue;
    }
    if (!answer) co_return answer.error();
    const AuthorityInfo& authority = answer->authority;
    if (!waits_for_rotation || authority.rotation == RotationStage::none) co_return authority;
    const auto slept = co_await call.sleep(authority_poll_interval);
    if (slept) continue;
    Error error = slept.error();
    if (!authority.waiting_for.empty())
      error.context += "; the rotation waits for " + authority.waiting_for.front();
    co_return error;
  }
}

Op<AuthorityInfo> change_authority(Call call, wire::AdminBody request, ChangeOptions options) {
  if (request.is<wire::ImportAuthorityRequest>()) {
    if (auto is_private = call.check_privacy("the CA's key"); !is_private)
      co_return is_private.error();
  }
  const auto done = co_await call.change<void>(request, options);
  if (!done) co_return done.error();
  auto authority = co_await describe_authority(call, false);
  if (!authority) co_return authority;
  if (const auto* change = request.get_if<wire::ChangeAuthorityRequest>()) {
    // Another caller may have changed them again.
    for (const auto field : authority_settings) {
      if (change->settings.*field != Duration())
        authority->settings.*field = change->settings.*field;
    }
  }
  const CallKey key = call_key(options.idempotency_key, "change_authority").step("result");
  co_return co_await keep_result(call, key, *authority);
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<NewJoinToken> Client::AuthorityApi::create_join_token(JoinTokenOptions settings) const {
  return calls::start(client_, calls::create_join_token_call, std::move(settings));
}

Op<std::vector<JoinTokenInfo>> Client::AuthorityApi::list_join_tokens() const {
  return calls::start(client_, calls::list_join_tokens);
}

Op<void> Client::AuthorityApi::remove_join_token(std::string id, ChangeOptions options) const {
  return calls::start(client_, calls::remove_join_token_call,
                      wire::RemoveJoinTokenRequest{std::move(id)}, std::move(options));
}

Op<std::vector<IdentityInfo>> Client::AuthorityApi::list_identities() const {
  return calls::start(client_, calls::list_identities);
}

Op<std::vector<IdentityInfo>> Client::AuthorityApi::revoke_identity(std::string name) const {
  return calls::start(client_, calls::revoke_identities, std::move(name));
}

Op<AuthorityInfo> Client::AuthorityApi::get() const {
  return calls::start(client_, calls::describe_authority, false);
}

Op<AuthorityInfo> Client::AuthorityApi::configure(AuthoritySettings settings,
                                                  ChangeOptions options) const {
  return calls::start(client_, calls::change_authority,
                      wire::ChangeAuthorityRequest{.settings = settings}, std::move(options));
}

Op<AuthorityInfo> Client::AuthorityApi::rotate(RotateAuthorityOptions rotation,
                                               ChangeOptions options) const {
  const wire::ChangeAuthorityRequest request{
      .rotates = true, .disconnects = rotation.disconnect, .is_forced = options.force};
  return calls::start(client_, calls::change_authority, request, std::move(options));
}

Op<AuthorityInfo> Client::AuthorityApi::wait_until_rotated() const {
  return calls::start(client_, calls::describe_authority, true);
}

Op<AuthorityInfo> Client::AuthorityApi::import_existing(std::string certificates, std::string key,
                                                        ChangeOptions options) const {
  return calls::start(client_, calls::change_authority,
                      wire::ImportAuthorityRequest{std::move(certificates), std::move(key)},
                      std::move(options));
}

}  // namespace cluster
