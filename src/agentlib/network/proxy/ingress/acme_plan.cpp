#include "agentlib/network/proxy/ingress/acme_plan.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "agentlib/network/proxy/ipv4.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::proxy {
namespace {

constexpr std::size_t acme_hosts_of_service_max = 100;
constexpr std::size_t acme_host_size_max = 200;  // It must fit into the name of a secret.

bool can_be_validated(const std::string& host) {
  return host.find('.') != std::string::npos && host.find_first_of("*_") == std::string::npos &&
         !is_address(host) && !host.ends_with(".localhost") && host.size() <= acme_host_size_max;
}

}  // namespace

std::set<std::string> acme_hosts(const std::vector<IngressService>& routes,
                                 const std::vector<std::string>& certified) {
  std::set<std::string> covered;
  for (const std::string& name : certified) covered.insert(lower_case(name));
  std::set<std::string> hosts;
  std::map<std::string, std::size_t> counts;
  for (const IngressService& route : routes) {
    if (route.state == RouteState::hidden) continue;
    for (const std::string& written : route.expose.hosts) {
      const std::string host = lower_case(written);
      if (!can_be_validated(host) || covered.contains(host) ||
          covered.contains("*" + host.substr(host.find('.'))))
        continue;
      if (counts[route.name] < acme_hosts_of_service_max && hosts.insert(host).second)
        ++counts[route.name];
    }
  }
  return hosts;
}

std::set<std::string> absent_hosts(const std::vector<IngressService>& routes) {
  std::set<std::string> absent;
  std::set<std::string> present;
  for (const IngressService& route : routes) {
    for (const std::string& host : route.expose.hosts)
      (route.is_fenced ? absent : present).insert(lower_case(host));
  }
  std::erase_if(absent, [&](const std::string& host) { return present.contains(host); });
  return absent;
}

bool needs_renewal(const net::Validity& validity, WallTime now) {
  return now >= validity.end - (validity.end - validity.begin) / 3;
}

const AcmeHost* next_order(const std::vector<AcmeHost>& hosts, WallTime now) {
  const auto rank = [](const AcmeHost& host) {
    return std::pair(!host.certificate, host.attempts);
  };
  const AcmeHost* next = nullptr;
  for (const AcmeHost& host : hosts) {
    if (host.certificate && !needs_renewal(*host.certificate, now)) continue;
    // CAs limit failed validations. This makes at most five in an hour.
    const std::chrono::minutes backoff(1 << std::min(host.attempts, 8U));
    if (host.attempts > 0 && now < host.attempted_at + backoff) continue;
    if (next == nullptr || rank(host) < rank(*next)) next = &host;
  }
  return next;
}

}  // namespace cluster::proxy
