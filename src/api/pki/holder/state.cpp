#include "api/pki/holder/state.hpp"

#include <algorithm>

#include "api/pki/signer.hpp"
#include "cluster/text.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

constexpr auto clock_difference_max = std::chrono::minutes(5);

Error clock_error(const Greeting& greeting, WallTime now) {
  return {Errc::invalid_argument, "the clock of this machine says " + utc_text(now) +
                                      ", and that of master " + to_string(greeting.endpoint) +
                                      " says " + utc_text(greeting.hello.now) +
                                      "; set the clocks, for example with NTP"};
}

Result<void> verify_master(const Greeting& greeting, const std::string& authorities,
                           const std::vector<std::string>& revoked, WallTime now) {
  const std::string peer = to_string(greeting.endpoint);
  if (!net::is_issued_by(greeting.certificate, authorities)) {
    return Error{Errc::wrong_cluster, "the CA of " + peer +
                                          " does not have the expected fingerprint: it belongs to "
                                          "another cluster, or somebody intercepts the connection"};
  }
  const auto identity = identity_in(greeting.certificate);
  if (!identity || identity->info.kind != IdentityKind::master ||
      std::ranges::count(revoked, identity->info.id) +
              std::ranges::count(revoked, "cluster:member:" + identity->info.name) >
          0) {
    return Error{Errc::wrong_cluster, peer + " is not a master of this cluster"};
  }
  if (identity->valid_until >= now) return {};
  if (identity->valid_until >= greeting.hello.now) return clock_error(greeting, now);
  return Error{Errc::no_leader, "the certificate of master " + peer + " has expired"};
}

}  // namespace

std::vector<Endpoint> HolderState::masters() const {
  std::vector<Endpoint> all;
  for (const auto* list : {&trust.masters, &seeds}) {
    for (const std::string& text : *list) {
      const auto master = parse_endpoint(text);
      if (master && std::ranges::count(all, *master) == 0) all.push_back(*master);
    }
  }
  return all;
}

WallTime HolderState::renewal_time(WallTime now) const {
  const auto facts = net::describe_certificate(certificate);
  if (!facts || now < facts->validity.begin || !net::is_issued_by(certificate, trust.signer))
    return now;
  const WallTime issued_at = facts->validity.begin + backdating;
  return std::min(issued_at + (facts->validity.end - issued_at) / 2,
                  after(issued_at, trust.lifetime / 2));
}

Result<void> HolderState::check_renewal(const Greeting& greeting, WallTime now) const {
  const WallTime theirs = greeting.hello.now;
  const auto tolerance = std::chrono::ceil<WallTime::duration>(
      std::min<Duration>(clock_difference_max, trust.lifetime / 4));
  const bool is_near = theirs >= now - tolerance && theirs <= now + tolerance;
  if (is_near || renewal_time(theirs) <= theirs) return {};
  return clock_error(greeting, now);
}

std::vector<std::string> HolderState::requested_hosts() const {
  std::vector<std::string> all = hosts;
  std::vector<std::string> more = agent_hosts;
  if (const auto own = parse_endpoint(endpoint); own && net::is_certifiable_host(own->host))
    more.push_back(own->host);
  for (const std::string& host : more) {
    if (all.size() < hosts_max && std::ranges::count(all, host) == 0) all.push_back(host);
  }
  return all;
}

bool HolderState::was_local(const std::string& host) const {
  return std::ranges::count(local_hosts, host) > 0;
}

Request HolderState::renewal() const {
  return {.verb = Verb::renew,
          .hostname = identity.hostname,
          .hosts = requested_hosts(),
          .agent = agent,
          .step = net::is_issued_by(certificate, trust.signer) ? trust.step : 0};
}

void HolderState::accept(const Response& response) {
  if (response.trust) {
    trust = *response.trust;
    // The other seeds may lead through a proxy, so they stay when the masters change.
    for (const std::string& master : trust.masters) std::erase(seeds, master);
  }
  identity.is_revoked = response.identity.is_revoked;
  if (response.certificate.empty()) return;
  identity = response.identity;
  certificate = response.certificate;
}

Result<void> verify_for_token(const Greeting& greeting, const std::string& fingerprint,
                              WallTime now) {
  if (greeting.hello.roots.empty()) {
    return Error{Errc::no_leader, "master " + to_string(greeting.endpoint) +
                                      " is still starting, or its cluster has no CA of its own"};
  }
  auto verified =
      verify_master(greeting, successors_of(fingerprint, greeting.hello.roots), {}, now);
  const WallTime theirs = greeting.hello.now;
  if (verified && (theirs < now - clock_difference_max || theirs > now + clock_difference_max))
    return clock_error(greeting, now);
  return verified;
}

Result<void> verify_for_secret(const Greeting& greeting, const std::string& signer, WallTime now) {
  const Response& hello = greeting.hello;
  if (hello.roots.empty()) return verify_for_token(greeting, {}, now);
  if (is_endorsed(signer, hello.roots.front(), hello.endorsement))
    return verify_for_token(greeting, net::fingerprint_of(hello.roots.front().certificate), now);
  return Error{Errc::permission, "the cluster at " + to_string(greeting.endpoint) +
                                     (hello.endorsement.empty() ? " admits no copies by a secret"
                                                                : " has another secret")};
}

Result<void> verify_for_holder(const Greeting& greeting, const Trust& trust, WallTime now) {
  std::string authorities = trust.authorities;
  if (!net::is_issued_by(greeting.certificate, authorities)) {
    for (const std::string& known : net::split_certificates(trust.authorities)) {
      authorities += successors_of(net::fingerprint_of(known), greeting.hello.roots);
    }
  }
  return verify_master(greeting, authorities, trust.revoked, now);
}

Error revocation_error(const IdentityInfo& identity) {
  return {
      Errc::permission,
      "the certificate of " + std::string(word_of(identity.kind)) + " " + identity.name +
          " is revoked; " +
          (identity.kind == IdentityKind::user
               ? "log in again with a new token"
               : "join again with a new token, which keeps its volumes, or run `cluster leave`")};
}

}  // namespace cluster::pki
