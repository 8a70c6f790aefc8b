#include "node/features/ca/certified_hosts.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "agentlib/agent_parts.hpp"
#include "agentlib/core.hpp"
#include "api/pki/holder/holder.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"
#include "node/gateway/agent_address.hpp"
#include "runtime/net/tls/certificates.hpp"

namespace cluster::node {
namespace {

// Each request is an entry of the masters' log.
constexpr Duration hosts_pause_min = std::chrono::seconds(5);
constexpr Duration hosts_pause_max = std::chrono::hours(1);

// Returns the hosts that offers and lists show for the agent, except for those in `fixed`.
std::vector<std::string> advertised_hosts(const agentlib::CoreOptions& agent,
                                          const std::vector<std::string>& fixed) {
  std::vector<std::string> hosts;
  if (is_loopback(agent.endpoint)) return hosts;
  const auto add = [&](const std::string& host) {
    if (net::is_certifiable_host(host) && !is_wildcard_host(host) && !is_loopback({host, 0}) &&
        std::ranges::count(hosts, host) + std::ranges::count(fixed, host) == 0)
      hosts.push_back(host);
  };
  const auto attribute = [&](const char* name) {
    const auto found = agent.attributes.find(name);
    return found == agent.attributes.end() ? std::string() : found->second;
  };
  add(agent.endpoint.host);
  const std::string offered = attribute(gateway::hostname_attribute);
  add(offered.empty() ? agent.hostname : offered);
  if (const auto http = parse_endpoint(attribute(gateway::http_attribute))) add(http->host);
  return hosts;
}

std::string uncertified_hosts(const pki::HolderState& state) {
  const auto facts = net::describe_certificate(state.certificate);
  std::string missing;
  for (const std::string& host : state.requested_hosts()) {
    if (facts && std::ranges::count(facts->names, lower_case(host)) == 0)
      missing += (missing.empty() ? "" : ", ") + host;
  }
  return missing;
}

}  // namespace

void CertifiedHosts::check() {
  if (!agent_.is_registered()) return;  // It does not know its address yet.
  const auto state = holder_.state();
  const bool is_master = state->identity.kind == IdentityKind::master;
  if (!is_master && !pki::is_joined_agent(state->identity)) return;
  const agentlib::CoreOptions& options = AgentParts::core(agent_).options();
  const std::vector<std::string> hosts = advertised_hosts(options, state->hosts);
  if (hosts != state->agent_hosts) {
    complete_.clear();
    pause_ = {};
  } else {
    if (is_master || complete_ == state->certificate || host_.now() < retry_at_) return;
    const std::string missing = uncertified_hosts(*state);
    if (missing.empty()) {
      complete_ = state->certificate;
      pause_ = {};
      return;
    }
    if (pause_ != Duration() && gateway::serves_https(options.attributes)) {
      host_.logger().with_part("node").warning(
          "HTTPS clients cannot verify this agent under some of its hosts", "hosts", missing, "why",
          "masters certify the address from which they see an agent, and names that "
          "they resolve to it, unless another machine of the cluster has them");
    }
  }
  pause_ = std::clamp(2 * pause_, hosts_pause_min, hosts_pause_max);
  retry_at_ = host_.now() + pause_;
  holder_.request_hosts(hosts);
}

}  // namespace cluster::node
