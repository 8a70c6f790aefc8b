// Requests about the cluster's own CA. They record an intent, and its controller
// (src/master/controllers/pki) does the rest.
#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "api/model/project.hpp"
#include "api/pki/signer.hpp"
#include "api/pki/token.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/hex.hpp"
#include "master/authority/documents.hpp"
#include "master/controllers/pki/requests/authority_query.hpp"
#include "master/operator/local_users.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/teams.hpp"
#include "runtime/peer_names.hpp"

namespace cluster::operators {
namespace {

constexpr std::uint32_t join_token_uses_max = 1000;

// If this returns false, it has failed the request.
bool can_change_authority(const Call& call) {
  if (call.state.documents().contains(pki::authority_document)) return call.has_room();
  call.reply(wire::Failure{pki::no_authority()});
  return false;
}

std::string problem_of_token_scope(const wire::AddJoinTokenRequest& add) {
  if (add.role.empty() && add.project.empty())
    return add.scoped_rights.empty() ? "" : "scoped rights need a role or a project";
  if (add.scoped_rights.empty() || !add.rights.empty())
    return "a role or a project limits the rights of a user's token; add some, as in `--rights "
           "developer`";
  return add.project.empty() ? "" : problem_of_project_name(add.project);
}

std::string problem_of_machine_rights(const wire::AddJoinTokenRequest& add,
                                      const ClusterState& state) {
  int spaces = 0;
  for (const std::string& right : add.rights) {
    const auto space = pki::space_of_right(right);
    if (add.kind != IdentityKind::agent || (!space && right != "ingress"))
      return "only a token for a user has rights, except `ingress` and `work:SPACE` for agents";
    if (space && !runtime::is_work_space(*space)) return runtime::work_space_rule;
    if (space && ++spaces > 1) return "a copy works in one space";
  }
  if (spaces > 0 && state.format() < registry::format_of_safe_defaults)
    return "the right `work` needs all masters to be upgraded";
  return "";
}

std::string problem_of_join_token(const wire::AddJoinTokenRequest& add, const GrantRecord& grant,
                                  const ClusterState& state) {
  if (add.hash.size() != 64 || add.hash.find_first_not_of(hex_digits) != std::string::npos)
    return "the hash of a join token has 64 hexadecimal digits";
  if (add.lifetime < std::chrono::seconds(1) || add.lifetime > std::chrono::years(10))
    return "a join token lasts from one second to ten years";
  if (add.uses > join_token_uses_max)
    return "a join token has at most 1,000 uses; 0 allows any number";
  if (add.kind != IdentityKind::user && (!add.user.empty() || !add.scoped_rights.empty()))
    return "only a token for a user has a name, a role or a project";
  if (add.kind != IdentityKind::user) return problem_of_machine_rights(add, state);
  if (!pki::is_user_name(add.user))
    return "a token for a user needs a name of 1 to 64 letters, digits, '.', '-' or '_', other "
           "than 'master'";
  if (grant.rights.empty()) return "";
  if (auto problem = registry::problem_of_removed_team(state, grant); !problem.empty())
    return problem;
  return problem_of(grant);
}

std::string join_token_text(const wire::AddJoinTokenRequest& add) {
  return "create join token " + pki::id_of(add.hash) + " for " + std::string(word_of(add.kind)) +
         (add.user.empty() ? "s" : " " + add.user);
}

RequestNeeds needs_for(const Context&, const wire::AddJoinTokenRequest& add) {
  return needs(join_token_text(add),
               add.rights.empty() ? right_over(add.kind) : Right::permissions);
}

void add_join_token(const Call& call, const wire::AddJoinTokenRequest& add) {
  if (!can_change_authority(call) || !call.is_valid(problem_of_token_scope(add))) return;
  const bool is_scoped = !add.scoped_rights.empty();
  const pki::JoinTokenRecord token{.info = {.id = pki::id_of(add.hash),
                                            .kind = add.kind,
                                            .user = add.user,
                                            .rights = is_scoped ? add.scoped_rights : add.rights,
                                            .expires_at = pki::after(call.at.wall, add.lifetime),
                                            .uses = add.uses,
                                            .created_by = call.request.who,
                                            .role = add.role,
                                            .project = add.project},
                                   .hash = add.hash,
                                   .creator = call.request.caller.name,
                                   .created_at = call.at.wall};
  if (!call.is_valid(problem_of_join_token(add, pki::grant_of(token.info), call.state))) return;
  if (add.kind == IdentityKind::user) end_earlier_sessions(call, add.user);
  if (!token.info.rights.empty()) store_owners(call);
  call.change_document(
      pki::token_document(token.info.id), join_token_text(add),
      [token](const DocumentRecord* known) -> Result<ChangedDocument> {
        if (known != nullptr)
          return Error{Errc::already_exists, "there is a join token " + token.info.id};
        return ChangedDocument{Bytes(pki::encode_record(token))};
      });
}

RequestNeeds needs_for(const Context& context, const wire::RemoveJoinTokenRequest& remove) {
  const auto token = documents::join_tokens.find(context.state, remove.id);
  return needs("remove join token " + remove.id,
               token ? right_over(token->info.kind) : Right::permissions);
}

void remove_join_token(const Call& call, const wire::RemoveJoinTokenRequest& remove) {
  if (!can_change_authority(call)) return;
  const std::string name = pki::token_document(remove.id);
  if (!call.state.documents().contains(name))
    return call.fail(
        reasons::not_found("join token", remove.id, "there is no join token " + remove.id));
  call.change_document(name, "remove join token " + remove.id,
                       [](const DocumentRecord*) -> Result<ChangedDocument> {
                         return ChangedDocument{std::nullopt};
                       });
}

RequestNeeds needs_for(const Context& context, const wire::RevokeIdentityRequest& revoke) {
  const auto identity = documents::identities.find(context.state, revoke.id);
  return needs("revoke identity " + revoke.id,
               identity ? right_over(identity->info.kind) : Right::permissions);
}

void revoke_identity(const Call& call, const wire::RevokeIdentityRequest& revoke) {
  if (!can_change_authority(call)) return;
  const auto identity = documents::identities.find(call.state, revoke.id);
  if (!identity)
    return call.fail(
        reasons::not_found("identity", revoke.id, "there is no identity " + revoke.id));
  if (identity->info.kind == IdentityKind::master && !identity->info.is_revoked) {
    return call.fail(
        Errc::invalid_argument,
        "a master is revoked by its removal: cluster members remove " + identity->info.name);
  }
  call.change_document(
      pki::identity_document(revoke.id), "revoke " + pki::describe(identity->info),
      [first = *identity,
       now = call.at.wall](const DocumentRecord* known) -> Result<ChangedDocument> {
        const auto stored = documents::identities.read(known);
        pki::IdentityRecord next = stored ? *stored : first;
        // A thief must not save a user's tokens by leaving first.
        if (next.info.kind == IdentityKind::user && std::exchange(next.has_left, false))
          next.revoked_at = now;
        return ChangedDocument{Bytes(pki::encode_record(pki::revoked(next, now)))};
      });
}

std::string authority_change_text(const wire::ChangeAuthorityRequest& change) {
  if (change.rotates) return "rotate the CA";
  return change.settings == AuthoritySettings() ? "encrypt the CA's signing key again"
                                                : "change the CA's settings";
}

RequestNeeds needs_for(const Context&, const wire::ChangeAuthorityRequest& change) {
  const bool only_reseals = change == wire::ChangeAuthorityRequest{.reseals = true};
  return needs(authority_change_text(change), only_reseals ? Right::secrets : Right::permissions);
}

Result<ChangedDocument> changed_authority(const DocumentRecord* known,
                                          const wire::ChangeAuthorityRequest& change,
                                          SecretBox* box) {
  auto next = documents::authority.read(known).copy();
  if (known == nullptr || !next) return pki::no_authority();
  for (const auto field :
       {&AuthoritySettings::certificate_lifetime, &AuthoritySettings::renewal_grace}) {
    if (change.settings.*field != Duration()) next->settings.*field = change.settings.*field;
  }
  if (change.rotates) {
    if (const auto key = pki::open_key(box, next->signing_key); !key) return key.error();
    next->stage = std::max(next->stage, RotationStage::requested);
    next->disconnects |= change.disconnects;
    next->is_forced |= change.is_forced;
  }
  for (pki::SealedKey* sealed : {&next->signing_key, &next->next_key}) {
    if (!change.reseals || sealed->data.empty()) continue;
    const auto key = pki::open_key(box, *sealed);
    if (!key) return key.error();
    const auto again = pki::seal_key(box, *key);
    if (!again) return again.error();
    if (again->key != sealed->key) *sealed = *again;
  }
  return ChangedDocument{Bytes(pki::encode_record(*next))};
}

void change_authority(const Call& call, const wire::ChangeAuthorityRequest& change) {
  if (!can_change_authority(call) || !call.is_valid(pki::problem_of_settings(change.settings)))
    return;
  call.change_document(pki::authority_document, authority_change_text(change),
                       [change, box = call.secrets](const DocumentRecord* known) {
                         return changed_authority(known, change, box);
                       });
}

void import_authority(const Call& call, const wire::ImportAuthorityRequest& request) {
  if (!call.has_room()) return;
  const auto record =
      pki::import_authority(call.secrets, request.certificates, request.key, call.at.wall);
  if (!record) return call.reply(wire::Failure{record.error()});
  call.change_document(
      pki::authority_document, "import a CA",
      [next = *record](const DocumentRecord* known) -> Result<ChangedDocument> {
        if (known == nullptr) return ChangedDocument{Bytes(pki::encode_record(next))};
        const auto present = documents::authority.read(known);
        if (present && present->roots.front().certificate == next.signer().certificate)
          return ChangedDocument{known->value};
        return Error{Errc::already_exists, "the cluster has another CA already"};
      });
}

}  // namespace

RequestKind handle_with(Handler<wire::GetAuthority> handler) {
  return handler.answers<authority_answer>();
}
RequestKind handle_with(Handler<wire::AddJoinTokenRequest> handler) {
  return handler.needs<needs_for>().performs<add_join_token>();
}
RequestKind handle_with(Handler<wire::RemoveJoinTokenRequest> handler) {
  return handler.needs<needs_for>().performs<remove_join_token>();
}
RequestKind handle_with(Handler<wire::RevokeIdentityRequest> handler) {
  return handler.needs<needs_for>().performs<revoke_identity>();
}
RequestKind handle_with(Handler<wire::ChangeAuthorityRequest> handler) {
  return handler.needs<needs_for>().performs<change_authority>();
}
RequestKind handle_with(Handler<wire::ImportAuthorityRequest> handler) {
  return handler.performs<import_authority>();
}

}  // namespace cluster::operators
