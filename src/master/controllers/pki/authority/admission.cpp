#include "master/controllers/pki/authority/admission.hpp"

#include <algorithm>

#include "api/model/caller.hpp"
#include "api/model/format.hpp"
#include "base/check.hpp"
#include "cluster/text.hpp"
#include "master/controllers/pki/authority/agent_hosts.hpp"

namespace cluster::pki {
namespace {

constexpr std::size_t name_size_max = 253;
constexpr std::size_t sharing_agents_max = 1000;

bool has_item(const std::vector<std::string>& list, const std::string& item) {
  return std::ranges::find(list, item) != list.end();
}

Error token_refusal(const std::string& problem) {
  return {Errc::permission,
          "the join token " + problem + "; `cluster join-tokens create` prints a new one"};
}

struct Application {
  const ClusterState& state;
  const AuthorityRecord& authority;
  const Members& members;
  const Applicant& applicant;
  const IdentityRecord* known;

  Admission join() const {
    if (known != nullptr && known->token == applicant.token && is_renewable())
      return certify(*known, "");
    if (applicant.terms) return join_by_secret(*applicant.terms);
    // Another member has greeted it with this secret, so the members are changing theirs.
    if (applicant.request.founders > 0)
      return Error{Errc::no_leader, "the leading member has another secret than one of the others"};
    const auto found = documents::join_tokens.find(state, id_of(applicant.token));
    if (!found || found->hash != applicant.token) {
      return token_refusal("is not known: it is wrong, was removed, or expired long ago");
    }
    const JoinTokenInfo& token = found->info;
    const std::string id = id_of(applicant.key);
    if (token.expires_at <= applicant.at)
      return token_refusal(token.id + " expired at " + utc_text(token.expires_at));
    auto identity = identity_for(token);
    if (token.uses != 0 && !has_item(found->used_by, id)) {
      if (found->used_by.size() >= token.uses) return token_refusal(token.id + " is used up");
      if (!identity) return identity.error();
      JoinTokenRecord next = *found;
      next.used_by.push_back(id);
      return set_document(state, token_document(token.id), encode_record(next), applicant.at);
    }
    if (!identity) return identity.error();
    if (identity->info.name.empty()) return AddMember{*parse_endpoint(applicant.request.endpoint)};
    if (auto grant = missing_grant(token, identity->info)) return *std::move(grant);
    for (const std::string& right : token.rights) {
      if (auto space = space_of_right(right)) identity->space = std::move(space);
    }
    identity->token = applicant.token;
    identity->claimed_names.clear();
    return certify(*std::move(identity), "join with token " + token.id);
  }

  // A copy becomes a member while there is room. At the address of a silent member, it is that
  // member's machine with a new disk.
  Admission join_by_secret(const SecretTerms& terms) const {
    const Request& request = applicant.request;
    const auto endpoint = parse_endpoint(request.endpoint);
    const auto former = endpoint
                            ? std::ranges::find(members.members, *endpoint, &MemberInfo::endpoint)
                            : members.members.end();
    const bool has_seat = former != members.members.end();
    if (known == nullptr && has_seat && former->has_joined) {
      if (!former->is_heard) return RemoveMember{former->id};
      return Error{Errc::no_leader, request.endpoint + " is the address of member " +
                                        std::to_string(former->id.value()) + ", which is up"};
    }
    const bool is_founding =
        authority.removed_members.empty() &&
        std::ranges::count(members.members, MemberRole::voter, &MemberInfo::role) == 1 &&
        (request.founders >= 3 || members.members.size() < request.founders);
    if (is_founding && !request.is_founder && !has_seat && known == nullptr)
      return Error{Errc::no_leader, "the cluster waits for the copies at its lowest addresses"};
    const bool is_member = known != nullptr
                               ? known->info.kind == IdentityKind::master
                               : has_seat || (endpoint && members.members.size() < terms.voters);
    if (!is_member && state.format() < registry::format_of_safe_defaults)
      return Error{Errc::no_leader, "the members have not agreed on the format of their state"};
    auto identity = identity_for({.kind = is_member ? IdentityKind::master : IdentityKind::agent});
    if (!identity) return identity.error();
    if (identity->info.name.empty()) return AddMember{*endpoint};
    if (!is_member) identity->space = terms.space;
    identity->token = applicant.token;
    // The hosts are those that it wants as a member.
    Applicant admitted = applicant;
    if (!is_member) admitted.request.hosts.clear();
    return Application{state, authority, members, admitted, known}.certify(*std::move(identity),
                                                                           "join with the secret");
  }

  // The name is empty for a master that is no member yet.
  Result<IdentityRecord> identity_for(const JoinTokenInfo& token) const {
    if (known != nullptr) {
      if (known->info.kind == token.kind && (token.user.empty() || token.user == known->info.name))
        return *known;
      return Error{Errc::already_exists,
                   "this directory belongs to " + describe(known->info) +
                       ", and the token is for somebody else; use another directory"};
    }
    const std::string id = id_of(applicant.key);
    IdentityRecord identity{
        .info = {.id = id, .kind = token.kind, .name = token.user, .joined_at = applicant.at},
        .key = applicant.key};
    if (token.kind != IdentityKind::user) identity.agents = {"agent-" + id};
    if (token.kind == IdentityKind::agent) identity.info.name = identity.agents.front();
    if (token.kind != IdentityKind::master) return identity;
    const auto endpoint = parse_endpoint(applicant.request.endpoint);
    if (!endpoint || endpoint->port == 0 || unix_path(*endpoint)) {
      return Error{Errc::invalid_argument, "a master needs an address with a port"};
    }
    const auto member = std::ranges::find(members.members, *endpoint, &MemberInfo::endpoint);
    if (member == members.members.end()) return identity;
    identity.info.name = std::to_string(member->id.value());
    if (!member->has_joined) return identity;
    return Error{Errc::already_exists,
                 to_string(*endpoint) + " is the address of master " + identity.info.name +
                     "; if this machine replaces it, first run `cluster members remove " +
                     identity.info.name + "`"};
  }

  std::optional<ClusterCommand> missing_grant(JoinTokenInfo token,
                                              const IdentityInfo& holder) const {
    if (state.grants().empty()) return std::nullopt;  // A login must not replace the owners.
    if (holder.kind == IdentityKind::agent) token.user = "agent:" + holder.name;
    GrantRecord grant = grant_of(token);
    grant.rights.clear();
    if (const GrantRecord* present = state.grants().get(grant.id)) grant = *present;
    std::string added;
    for (const std::string& right : token.rights) {
      if (has_item(grant.rights, right) || space_of_right(right)) continue;
      grant.rights.push_back(right);
      added += (added.empty() ? "" : ", ") + right;
    }
    if (added.empty()) return std::nullopt;
    grant.set_at = applicant.at;
    grant.set_by = token.created_by;
    const std::string what = "grant " + added + " to " + grant.id + " by join token " + token.id;
    return audited(token.created_by, what, applicant.at, SetGrant{std::move(grant)},
                   applicant.from);
  }

  bool is_renewable() const {
    return known->info.kind == IdentityKind::master ||
           applicant.at < after(known->info.expires_at, authority.settings.renewal_grace);
  }

  Admission renew() const {
    if (known == nullptr) return adopt();
    if (is_renewable()) return certify(*known, "");
    return Error{
        Errc::permission,
        "the certificate of " + describe(known->info) + " expired at " +
            utc_text(known->info.expires_at) +
            "; join again with a new token, or allow later renewals with `cluster ca set --grace`"};
  }

  // Accepts a certificate from before an import, or from after the backup that was restored.
  Admission adopt() const {
    if (!applicant.certified) {
      return Error{Errc::permission,
                   "the cluster does not know this identity; join again with a new token"};
    }
    IdentityRecord identity = *applicant.certified;
    identity.info.joined_at = applicant.at;
    const std::string& name = identity.info.name;
    const auto is_member = [&](const MemberInfo& one) {
      return std::to_string(one.id.value()) == name;
    };
    const auto has_name = [&](const auto& other) {
      return other->info.kind == IdentityKind::master && other->info.name == name;
    };
    if (identity.info.kind == IdentityKind::master &&
        (!authority.is_imported || std::ranges::none_of(members.members, is_member) ||
         std::ranges::any_of(documents::identities.all(state), has_name))) {
      return Error{Errc::permission, "master " + name + " was removed, or has another key"};
    }
    return certify(std::move(identity), "adopt its certificate");
  }

  Admission leave() const {
    if (known == nullptr) return adopt();
    if (known->info.is_revoked && known->info.kind == IdentityKind::user) return *known;
    for (const MemberInfo& member : members.members) {
      if (known->info.kind != IdentityKind::master || known->info.is_revoked ||
          std::to_string(member.id.value()) != known->info.name)
        continue;
      return Error{Errc::invalid_argument,
                   "this master is still a member; first run `cluster members remove " +
                       known->info.name + "`"};
    }
    IdentityRecord next = revoked(*known, applicant.at);
    next.has_left = true;
    return store(next, "leave the cluster");
  }

  Admission certify(IdentityRecord identity, std::string what) const {
    const Request& request = applicant.request;
    const IdentityKind kind = identity.info.kind;
    identity.info.hostname = for_terminal(request.hostname);
    identity.info.expires_at = std::chrono::floor<std::chrono::seconds>(
        after(applicant.at, authority.settings.certificate_lifetime));
    identity.valid_until = std::max(identity.valid_until, identity.info.expires_at);
    if (request.step == authority.step) identity.step = request.step;
    if (kind == IdentityKind::master) identity.hosts = request.hosts;
    if (is_joined_agent(identity.info)) {
      const std::vector<std::string> former = identity.hosts;
      certify_agent_hosts(state, members, applicant, identity);
      if (what.empty() && !identity.hosts.empty() && identity.hosts != former) {
        what = "get a certificate for";
        for (const std::string& host : identity.hosts) what += " " + host;
      }
    }
    const bool may_run = kind == IdentityKind::master ||
                         (kind == IdentityKind::agent &&
                          may_be_agent({.name = "agent:" + identity.info.name}, request.agent));
    if (may_run && !request.agent.empty() && !has_item(identity.agents, request.agent) &&
        identity.agents.size() < sharing_agents_max) {
      identity.agents.push_back(request.agent);
    }
    return store(identity, what);
  }

  Admission store(const IdentityRecord& identity, const std::string& what) const {
    CLUSTER_CHECK(identity.key == applicant.key, "an applicant changes only its own identity");
    std::string value = encode_record(identity);
    if (known != nullptr && value == encode_record(*known)) return identity;
    ClusterCommand command =
        set_document(state, identity_document(identity.info.id), std::move(value), applicant.at);
    if (what.empty()) return command;
    return ClusterCommand(
        audited(describe(identity.info), what, applicant.at, std::move(command), applicant.from));
  }
};

}  // namespace

Admission admit(const ClusterState& state, const Members& members, const Applicant& applicant) {
  const Request& request = applicant.request;
  CLUSTER_CHECK(request.verb >= Verb::join, "the request is a change");
  const auto authority = documents::authority.find(state);
  if (!authority) return no_authority();
  if (request.hosts.size() > hosts_max ||
      std::max(request.hostname.size(), request.agent.size()) > name_size_max) {
    return Error{Errc::invalid_argument,
                 "a certificate has at most 32 hosts, and a name at most 253 bytes"};
  }
  const IdentityRecord* known = documents::identities.find(state, id_of(applicant.key)).get();
  if (known != nullptr && known->key != applicant.key)
    return Error{Errc::permission, "another key has the id of this one"};
  const Application application{state, *authority, members, applicant, known};
  if (request.verb == Verb::leave) return application.leave();
  if (known != nullptr && known->info.is_revoked) return *known;
  return request.verb == Verb::join ? application.join() : application.renew();
}

}  // namespace cluster::pki
