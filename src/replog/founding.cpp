#include "replog/founding.hpp"

#include <algorithm>

#include "cluster/text.hpp"
#include "replog/hosting/member_options.hpp"
#include "replog/storage/directory.hpp"
#include "runtime/peer_links.hpp"

namespace cluster::replog {
namespace {

Error wrong(std::string what) { return Error{Errc::invalid_argument, std::move(what)}; }

NodeId id_before_forming(std::size_t index) {
  return NodeId(runtime::unknown_peers.value() + index);
}

// Returns the endpoints that a newcomer asks. Members may have moved since its token was made.
std::vector<Endpoint> contacts_of(const JoinToken& token, const LogOptions& options) {
  std::vector<Endpoint> contacts = token.members;
  for (const Peer& peer : options.addresses) {
    const bool is_new = peer.id != token.id && std::ranges::count(contacts, peer.endpoint) == 0;
    if (is_new) contacts.push_back(peer.endpoint);
  }
  return contacts;
}

Result<void> check_founders(const LogOptions& options) {
  if (!options.cluster) return wrong("LogOptions::cluster is 0; every cluster has an id");
  bool has_self = false;
  for (const Peer& member : options.members) {
    if (!member.id || member.id.value() > member_id_max) {
      return wrong("member id " + to_field(member.id) + " is not in 1.." +
                   std::to_string(member_id_max));
    }
    for (const Peer& other : options.members) {
      if (&other != &member && other.id == member.id) {
        return wrong("member " + to_field(member.id) + " is named twice");
      }
    }
    has_self = has_self || member.id == options.self;
  }
  if (has_self) return {};
  return wrong("member " + to_field(options.self) + " is not among the " +
               std::to_string(options.members.size()) + " members");
}

// A replica may be opened again with the token that it joined with.
bool is_token_of_other_replica(const LogOptions& options, const Configuration& stored) {
  if (options.join.empty() || options.content == LogContent::node) return false;
  const auto token = parse_join_token(options.join);
  if (!token) return false;
  if (stored.record().admission != Admission::unknown)
    return token->secret != stored.record().join_secret;
  const Member* invited = stored.find(token->id);
  return !stored.since() || (invited != nullptr && invited->join_secret == token->secret);
}

}  // namespace

Result<void> check_can_found(const LogOptions& options) {
  if (!options.members.empty()) return {};
  return wrong("LogOptions::members is empty: name all founders, including this one");
}

Error already_founded_error(const std::string& what) {
  return {Errc::already_exists, what + " has a replica already: open it instead"};
}

Result<void> complete_founding(LogOptions& options) {
  if (options.join.empty()) {
    return options.members.empty() ? Result<void>{} : check_founders(options);
  }
  if (!options.members.empty()) {
    return wrong("LogOptions::join is for a newcomer, LogOptions::members for founders; give one");
  }
  auto token = parse_join_token(options.join);
  if (!token) return std::move(token).error();
  bool is_other = (options.cluster && options.cluster != token->cluster) ||
                  (options.self && options.self != token->id);
  if (is_other) return wrong("the join token is another member's than LogOptions says");
  options.cluster = token->cluster;
  options.self = token->id;
  return check_content("the cluster of the join token", token->content, options.content);
}

Founding founding_of(const LogOptions& options) {
  Founding founding;
  founding.founders = options.members;
  if (options.join.empty()) return founding;
  auto token = parse_join_token(options.join);
  if (!token) return founding;
  founding.join_secret = token->secret;
  const std::vector<Endpoint> contacts = contacts_of(*token, options);
  for (std::size_t i = 0; i < contacts.size(); ++i) {
    founding.ask.push_back(id_before_forming(i));
  }
  if (!is_wildcard_host(options.listen.host)) founding.endpoint = options.listen;
  return founding;
}

std::vector<Peer> peers_before_forming(const LogOptions& options) {
  if (options.join.empty()) return options.members;
  std::vector<Peer> peers;
  auto token = parse_join_token(options.join);
  if (!token) return peers;
  const std::vector<Endpoint> contacts = contacts_of(*token, options);
  for (std::size_t i = 0; i < contacts.size(); ++i) {
    peers.push_back({id_before_forming(i), contacts[i]});
  }
  return peers;
}

std::vector<Peer> peers_of(const Configuration& configuration) {
  std::vector<Peer> peers;
  for (const Member& member : configuration.all()) peers.push_back({member.id, member.endpoint});
  return peers;
}

Result<Endpoint> listening_endpoint(const LogOptions& options, const Identity& identity,
                                    const Configuration& configuration) {
  if (!options.listen.host.empty()) return options.listen;
  if (auto address = address_in(options.addresses, identity.member)) return *address;
  if (const Member* self = configuration.find(identity.member)) return self->endpoint;
  for (const Peer& member : options.members) {
    if (member.id == identity.member) return member.endpoint;
  }
  return wrong("LogOptions::listen is needed: a newcomer's endpoint is known to the members only");
}

Result<void> check_membership(const LogOptions& options, const Identity& identity,
                              const Configuration& configuration) {
  bool is_unformed = configuration.is_empty();
  if (is_unformed && options.members.empty() && options.join.empty()) {
    return no_replica_error(options.directory + " is no member yet");
  }
  if (!is_unformed && is_token_of_other_replica(options, configuration)) {
    return Error{
        Errc::already_exists,
        options.directory +
            " has a replica that did not join with this token. Open it without the token; to join "
            "again, delete it and its state first (LogHost::remove_log, or an empty directory)"};
  }
  const Member* self = configuration.find(identity.member);
  // A removed replica may have learned that its host is invited again.
  if (self != nullptr && self->incarnation != 0 && self->incarnation != identity.incarnation) {
    return Error{Errc::wrong_cluster, options.directory + " is not the directory that member " +
                                          to_field(identity.member) +
                                          " was formed with; add it as a new member"};
  }
  // Later changes of the members are made through the log. The founders' list in the options stays
  // as it was.
  if (is_unformed || configuration.since() || options.members.empty()) return {};
  for (const Peer& peer : options.members) {
    if (configuration.has(peer.id)) continue;
    return Error{Errc::wrong_cluster, options.directory + " was formed without member " +
                                          to_field(peer.id) +
                                          "; change the members by add_member, not by the list"};
  }
  return {};
}

}  // namespace cluster::replog
