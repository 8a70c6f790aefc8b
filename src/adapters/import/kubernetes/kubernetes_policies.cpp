#include "adapters/import/kubernetes/kubernetes_policies.hpp"

#include <algorithm>

#include "cluster/text.hpp"

namespace cluster::importing::kubernetes {
namespace {

struct PolicyPort {
  std::string protocol;
  std::string port;  // A name or a number. Empty: all.
  std::uint32_t last = 0;
};

// The ports of a rule that admits every peer. Empty: all.
using OpenRule = std::vector<PolicyPort>;

struct NetworkPolicy {
  const Object* object = nullptr;
  std::optional<Texts> selector = Texts();  // None: it may select any pod.
  bool limits_ingress = true;
  bool limits_egress = false;
  std::vector<OpenRule> ingress{};
  std::vector<OpenRule> egress{};
};

std::vector<OpenRule> read_open_rules(ObjectReader& spec, const char* direction, const char* side) {
  const Json everybody = {{"ipBlock", {{"cidr", "0.0.0.0/0"}}}};
  std::vector<OpenRule> rules;
  spec.each(direction, [&](const Json& item, const std::string& at) {
    ObjectReader rule(item, at, spec.findings());
    const Json* peers = rule.take(side);
    if (peers != nullptr && !peers->empty() && std::ranges::count(*peers, everybody) == 0) return;
    OpenRule& ports = rules.emplace_back();
    rule.each("ports", [&](const Json& entry, const std::string& place) {
      ObjectReader in(entry, place, spec.findings());
      ports.push_back(
          {in.text("protocol", "TCP"), in.text("port"), in.whole("endPort", 0, UINT16_MAX)});
    });
    rule.finish();
  });
  return rules;
}

NetworkPolicy read_network_policy(const Object& object) {
  ObjectReader in(*object.value, object.place, *object.findings);
  ObjectReader spec(in, "spec");
  NetworkPolicy policy{.object = &object,
                       .ingress = read_open_rules(spec, "ingress", "from"),
                       .egress = read_open_rules(spec, "egress", "to")};
  if (const Json* selector = spec.take("podSelector"))
    policy.selector = read_selector(*selector, spec.place_of("podSelector"), *object.findings);
  const std::vector<std::string> types = spec.texts("policyTypes");
  policy.limits_ingress = types.empty() || std::ranges::count(types, "Ingress") > 0;
  policy.limits_egress = types.empty() ? spec.has("egress") && !spec.take("egress")->empty()
                                       : std::ranges::count(types, "Egress") > 0;
  if (!policy.limits_ingress) policy.ingress.clear();
  if (!policy.limits_egress) policy.egress.clear();
  return policy;
}

bool may_select(const NetworkPolicy& policy, const Workload& workload) {
  // `helm template` names the namespace only in some objects of a chart.
  const std::string& space = policy.object->space;
  const std::string& other = workload.object->space;
  return (space == other || space == "default" || other == "default") && workload.is_converted &&
         (!policy.selector || std::ranges::includes(workload.labels, *policy.selector));
}

bool opens_port(const OpenRule& rule, const PodPort& port) {
  return rule.empty() || std::ranges::any_of(rule, [&](const PolicyPort& one) {
           if (one.protocol != (port.protocol == "udp" ? "UDP" : "TCP")) return false;
           const auto first = parse_whole_number(one.port, 0, UINT16_MAX);
           if (!first) return one.port.empty() || one.port == port.name;
           return *first == port.port || (*first < port.port && port.port <= one.last);
         });
}

// Says what the policy forbids and no other one allows. Empty: nothing.
std::string restriction_of(NetworkPolicy policy, const std::vector<NetworkPolicy>& all,
                           const Workload& workload) {
  for (const NetworkPolicy& other : all) {
    if (!other.selector || other.object->space != workload.object->space ||
        !may_select(other, workload))
      continue;
    policy.ingress.insert(policy.ingress.end(), other.ingress.begin(), other.ingress.end());
    policy.egress.insert(policy.egress.end(), other.egress.begin(), other.egress.end());
  }
  const auto is_open = [&](const PodPort& port) {
    return std::ranges::any_of(policy.ingress,
                               [&](const OpenRule& rule) { return opens_port(rule, port); });
  };
  if (policy.limits_ingress &&
      (policy.ingress.empty() || !std::ranges::all_of(workload.ports, is_open)))
    return "all tasks of the project could connect to " + workload.job_name + "; write allow_from";
  if (policy.limits_egress &&
      std::ranges::none_of(policy.egress, [](const OpenRule& rule) { return rule.empty(); }))
    return workload.job_name + " could connect to any address; write network.internal";
  return {};
}

}  // namespace

void check_network_policies(Objects& objects) {
  std::vector<NetworkPolicy> policies;
  for (const Object& object : objects.all()) {
    if (object.kind == "NetworkPolicy") policies.push_back(read_network_policy(object));
  }
  for (const NetworkPolicy& policy : policies) {
    std::string lost;
    for (const Workload& workload : objects.workloads()) {
      if (lost.empty() && may_select(policy, workload))
        lost = restriction_of(policy, policies, workload);
    }
    const std::string place = pointer(policy.object->place, "kind");
    policy.object->findings->push_back(
        lost.empty()
            ? Finding{place, "is a NetworkPolicy that restricts no declared port of these pods",
                      false}
            : fatal_finding(place, "is NetworkPolicy, which was not converted: " + lost));
  }
}

}  // namespace cluster::importing::kubernetes
