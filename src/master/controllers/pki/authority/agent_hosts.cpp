#include "master/controllers/pki/authority/agent_hosts.hpp"

#include <algorithm>
#include <utility>

#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"
#include "master/state/document_index.hpp"

namespace cluster::pki {
namespace {

constexpr std::size_t resolved_names_max = 8;
constexpr std::size_t claimed_names_max = 2;  // The machine's name, and the one in offers.

// Excludes wildcards, loopback, and all that a parser could take for an address.
bool is_machine_name(const std::string& name) {
  if (name.empty() || name.size() > 253 || name.starts_with('.') || name.ends_with('.') ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos)
    return false;
  if (name.find("localhost") != std::string::npos || name == "ip6-loopback") return false;
  const std::size_t dot = name.rfind('.');
  if (dot != std::string::npos) return name[dot + 1] >= 'a';
  return name.find_first_not_of("0123456789") != std::string::npos;
}

// A machine also owns the first label of its names, which search domains complete.
IndexTerms host_terms(const IdentityRecord& identity) {
  IndexTerms terms;
  if (identity.info.is_revoked || identity.info.kind == IdentityKind::user) return terms;
  const auto add = [&](const std::string& host) {
    std::string name = lower_case(host);
    if (name.ends_with('.')) name.pop_back();
    for (const std::string& term :
         {name, is_machine_name(name) ? name.substr(0, name.find('.')) : name}) {
      if (std::ranges::count(terms, term) == 0) terms.push_back(term);
    }
  };
  add(identity.info.hostname);
  for (const std::string& host : identity.hosts) add(host);
  return terms;
}
constexpr DocumentIndex<documents::identities, host_terms> identities_by_host{"identities by host"};

bool is_certified_for_master(const ClusterState& state, const std::string& host) {
  return std::ranges::any_of(identities_by_host.lookup(state, host), [](const auto& other) {
    return other->info.kind == IdentityKind::master;
  });
}

// A master that listens on IPv6 sees the peer 10.0.0.2 as ::ffff:10.0.0.2.
std::string unmapped_address(const std::string& address) {
  const bool is_mapped = address.starts_with("::ffff:") && address.find('.') != std::string::npos;
  return is_mapped ? address.substr(address.rfind(':') + 1) : address;
}

struct HostClaims {
  const ClusterState& state;
  const Members& members;
  const Applicant& applicant;
  IdentityRecord& identity;
  std::string from;

  bool is_of_master(const std::string& host) const {
    return is_certified_for_master(state, host) ||
           std::ranges::any_of(members.members, [&](const MemberInfo& member) {
             return lower_case(member.endpoint.host) == host;
           });
  }

  bool holds(const std::string& host) const { return std::ranges::count(identity.hosts, host) > 0; }

  // A lost agent gives way to the machine that has its address now, as after a reinstallation.
  bool is_replaced(const IdentityRecord& other) const {
    bool had_address = std::ranges::count(other.hosts, from) > 0;
    for (const std::string& id : other.agents) {
      const AgentRecord* agent = state.find(AgentId(id));
      if (agent == nullptr) continue;
      if (agent->state == AgentRecord::State::registered) return false;
      had_address = had_address || agent->endpoint.host == from;
    }
    return had_address;
  }

  // Against a proof, it does not count what others merely call themselves.
  bool is_free(const std::string& host, bool is_proved) const {
    if (is_of_master(host)) return false;
    return holds(host) ||
           std::ranges::all_of(identities_by_host.lookup(state, host), [&](const auto& other) {
             return other->key == identity.key || is_replaced(*other) ||
                    (is_proved && std::ranges::count(other->hosts, host) == 0);
           });
  }

  // The connection proves its source, unless that is shared with a master or another agent.
  bool owns_source() const {
    return !from.empty() && from.find_first_not_of("0123456789abcdef.:") == std::string::npos &&
           !is_loopback({from, 0}) && is_free(from, true);
  }

  bool grant(const std::string& host) {
    if (host == from) return owns_source();
    if (!is_machine_name(host)) return false;
    const auto resolved = applicant.addresses.find(host);
    const bool is_looked_up = resolved != applicant.addresses.end();
    if (is_looked_up && !resolved->second.empty())
      return std::ranges::count(resolved->second, from) > 0 && owns_source() && is_free(host, true);
    if (!is_free(host, false)) return false;
    // A name survives a failure of the DNS while the agent stays at its address.
    if (holds(host) && holds(from)) return true;
    std::vector<std::string>& claimed = identity.claimed_names;
    if (std::ranges::count(claimed, host) > 0) return true;
    // No public site has a name without a dot. The limit is for all time, because earlier
    // certificates stay valid.
    if (!is_looked_up || host.find('.') != std::string::npos || claimed.size() >= claimed_names_max)
      return false;
    claimed.push_back(host);
    return true;
  }
};

}  // namespace

std::vector<std::string> names_to_resolve(const ClusterState& state, const Request& request) {
  std::vector<std::string> names;
  for (const std::string& host : request.hosts) {
    std::string name = lower_case(host);
    if (names.size() < resolved_names_max && is_machine_name(name) &&
        std::ranges::count(names, name) == 0 && !is_certified_for_master(state, name))
      names.push_back(std::move(name));
  }
  return names;
}

void certify_agent_hosts(const ClusterState& state, const Members& members,
                         const Applicant& applicant, IdentityRecord& identity) {
  HostClaims claims{state, members, applicant, identity, unmapped_address(applicant.from)};
  std::vector<std::string> granted;
  for (const std::string& requested : applicant.request.hosts) {
    std::string host = lower_case(requested);
    if (std::ranges::count(granted, host) == 0 && claims.grant(host))
      granted.push_back(std::move(host));
  }
  std::ranges::sort(granted);
  identity.hosts = std::move(granted);
}

}  // namespace cluster::pki
