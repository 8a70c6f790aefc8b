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

// Adds what the other policies of the workload allow.
NetworkPolicy with_other_rules(NetworkPolicy policy, const std::vector<NetworkPolicy>& all,
                               const Workload& workload) {
  for (const NetworkPolicy& other : all) {
    if (!other.selector || other.object->space != workload.object->space ||
        !may_select(other, workload))
      continue;
    policy.ingress.insert(policy.ingress.end(), other.ingress.begin(), other.ingress.end());
    policy.egress.insert(policy.egress.end(), other.egress.begin(), other.egress.end());
  }
  return policy;
}

bool opens_all_ports(const std::vector<OpenRule>& rules) {
  return std::ranges::any_of(rules, [](const OpenRule& rule) { return rule.empty(); });
}

// Says what the policy forbids, apart from ports that the pods do not declare. Empty: nothing.
std::string restriction_of(const NetworkPolicy& policy, const Workload& workload) {
  const auto is_open = [&](const PodPort& port) {
    return std::ranges::any_of(policy.ingress,
                               [&](const OpenRule& rule) { return opens_port(rule, port); });
  };
  if (policy.limits_ingress &&
      (policy.ingress.empty() || !std::ranges::all_of(workload.ports, is_open)))
    return "all tasks of the project could connect to " + workload.job_name + "; write allow_from";
  if (policy.limits_egress && !opens_all_ports(policy.egress))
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
    bool closes_other_ports = false;
    for (const Workload& workload : objects.workloads()) {
      if (!lost.empty() || !may_select(policy, workload)) continue;
      const NetworkPolicy merged = with_other_rules(policy, policies, workload);
      lost = restriction_of(merged, workload);
      closes_other_ports |= merged.limits_ingress && !opens_all_ports(merged.ingress);
    }
    const std::string place = pointer(policy.object->place, "kind");
    Findings& findings = *policy.object->findings;
    if (!lost.empty()) {
      findings.push_back(
          fatal_finding(place, "is NetworkPolicy, which was not converted: " + lost));
    } else if (closes_other_ports) {
      findings.push_back({place,
                          "is a NetworkPolicy that admits everybody to the pods' declared ports; "
                          "their other ports stay open to the project too"});
    } else {
      findings.push_back({place, "is a NetworkPolicy that restricts none of these pods", false});
    }
  }
}

}  // namespace cluster::importing::kubernetes
