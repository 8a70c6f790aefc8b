// Where the tasks of a pod may run.
#include <algorithm>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_pod.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::uint32_t weight_max = 100;

// "topology.kubernetes.io/zone" -> "zone"
std::string attribute_of(std::string_view label) {
  return std::string(label.substr(label.rfind('/') + 1));
}

// A regular expression for exactly these values.
std::string pattern_of(const std::vector<std::string>& values) {
  std::string pattern;
  for (const std::string& value : values) {
    if (!pattern.empty()) pattern += '|';
    for (char c : value) {
      if (c == '.' || c == '+' || c == '*') pattern += '\\';
      pattern += c;
    }
  }
  return pattern;
}

class PlacementReader {
 public:
  explicit PlacementReader(PodContext& pod) : pod_(pod) {}

  void read(FieldReader<pod_fields>& in) {
    for (const auto& [label, value] : in.map("nodeSelector")) {
      add_label({.attribute = attribute_of(label), .value = value},
                pointer(in.place_of("nodeSelector"), label));
    }
    if (const std::string node = in.text("nodeName"); !node.empty()) add({.value = node});
    in.each("topologySpreadConstraints", [&](const Json& item, const std::string& at) {
      FieldReader<spread_fields> one(item, at, pod_.findings);
      if (const Json* selector = one.ObjectReader::take("labelSelector")) {
        const auto labels = read_selector(*selector, one.place_of("labelSelector"), pod_.findings);
        if (!labels || pod_.objects.select(pod_.space(), *labels).size() != 1 ||
            !std::ranges::includes(pod_.workload.labels, *labels))
          one.refuse("labelSelector", "selects other pods, but only those of this workload count");
      }
      accept_default(one, "nodeAffinityPolicy", "Honor");
      const bool is_wish = one.text("whenUnsatisfiable") == "ScheduleAnyway";
      add_label({.attribute = attribute_of(one.text("topologyKey")),
                 .rule = PlacementOperator::spread,
                 .weight = is_wish ? 50u : 0u},
                one.place_of("topologyKey"));
    });
    FieldReader<affinity_fields> rules(in, "affinity");
    read_nodes(rules);
    FieldReader<affinity_rules_fields> together(rules, "podAffinity");
    read_pods(together, false);
    FieldReader<affinity_rules_fields> apart(rules, "podAntiAffinity");
    read_pods(apart, true);
  }

 private:
  void add(PlacementRule rule) { add_once(pod_.stage.settings.placement, std::move(rule)); }

  // Agents have attributes where Kubernetes' nodes have labels.
  void add_label(PlacementRule rule, const std::string& place) {
    const bool is_linux = rule.attribute == "os" && (rule.value == "linux" || rule.value.empty());
    if (is_linux) return;  // All agents are.
    tell_attribute(rule.attribute, place, pod_.findings);
    add(std::move(rule));
  }

  void read_nodes(FieldReader<affinity_fields>& rules) {
    FieldReader<affinity_rules_fields> nodes(rules, "nodeAffinity");
    FieldReader<node_selector_fields> required(nodes,
                                               "requiredDuringSchedulingIgnoredDuringExecution");
    std::size_t terms = 0;
    required.each("nodeSelectorTerms", [&](const Json& item, const std::string& at) {
      if (terms++ > 0) {
        return pod_.findings.push_back(
            {at, "is an alternative to the first term; placement rules hold together"});
      }
      read_term(item, at, 0);
    });
    nodes.each("preferredDuringSchedulingIgnoredDuringExecution",
               [&](const Json& item, const std::string& at) {
                 FieldReader<node_preference_fields> one(item, at, pod_.findings);
                 const std::uint32_t weight = std::max(one.whole("weight", 1, weight_max), 1u);
                 if (const Json* term = one.take("preference")) {
                   read_term(*term, one.place_of("preference"), weight);
                 }
               });
  }

  void read_term(const Json& term, const std::string& place, std::uint32_t weight) {
    FieldReader<node_term_fields> in(term, place, pod_.findings);
    in.each("matchExpressions", [&](const Json& item, const std::string& at) {
      FieldReader<selector_expression_fields> one(item, at, pod_.findings);
      const std::string sign = one.text("operator");
      const std::vector<std::string> values = one.texts("values");
      PlacementRule rule{.attribute = attribute_of(one.text("key")), .weight = weight};
      if (sign == "In" && values.size() == 1) {
        rule.value = values.front();
      } else if (sign == "In" || sign == "NotIn") {
        rule.rule = sign == "In" ? PlacementOperator::like : PlacementOperator::unlike;
        rule.value = pattern_of(values);
      } else if (sign == "Exists" || sign == "DoesNotExist") {
        rule.rule = sign == "Exists" ? PlacementOperator::like : PlacementOperator::unlike;
        rule.value = ".*";
      } else {
        return one.refuse("operator", "is " + sign + ", for which there is no placement rule");
      }
      add_label(std::move(rule), at);
    });
  }

  void read_pods(FieldReader<affinity_rules_fields>& rules, bool is_apart) {
    rules.each("requiredDuringSchedulingIgnoredDuringExecution",
               [&](const Json& item, const std::string& at) { read_pod(item, at, is_apart, 0); });
    rules.each("preferredDuringSchedulingIgnoredDuringExecution",
               [&](const Json& item, const std::string& at) {
                 FieldReader<pod_preference_fields> one(item, at, pod_.findings);
                 const std::uint32_t weight = std::max(one.whole("weight", 1, weight_max), 1u);
                 if (const Json* term = one.take("podAffinityTerm")) {
                   read_pod(*term, one.place_of("podAffinityTerm"), is_apart, weight);
                 }
               });
  }

  void read_pod(const Json& term, const std::string& place, bool is_apart, std::uint32_t weight) {
    FieldReader<pod_term_fields> in(term, place, pod_.findings);
    const std::string attribute = attribute_of(in.text("topologyKey", "hostname"));
    const Json* selector = in.take("labelSelector");
    const auto labels = selector == nullptr
                            ? std::optional<Texts>()
                            : read_selector(*selector, in.place_of("labelSelector"), pod_.findings);
    if (!labels) return in.refuse("labelSelector", "selects pods by more than labels with a value");
    const bool is_own = std::ranges::all_of(*labels, [&](const auto& label) {
      const auto own = pod_.workload.labels.find(label.first);
      return own != pod_.workload.labels.end() && own->second == label.second;
    });
    if (attribute != "hostname") tell_attribute(attribute, place, pod_.findings);
    if (is_own) {
      return add({.attribute = attribute,
                  .rule = is_apart ? PlacementOperator::unique : PlacementOperator::same,
                  .weight = weight});
    }
    const std::vector<std::size_t> others = pod_.objects.select(pod_.space(), *labels);
    if (others.empty()) {
      return in.refuse("labelSelector",
                       "selects nothing that is in these files; write a placement "
                       "rule with the name of the service");
    }
    for (const std::size_t other : others) {
      add({.attribute = attribute,
           .rule = is_apart ? PlacementOperator::apart : PlacementOperator::near,
           .value = pod_.objects.name_of(other),
           .weight = weight});
    }
  }

  PodContext& pod_;
};

}  // namespace

void read_placement(FieldReader<pod_fields>& in, PodContext& pod) { PlacementReader(pod).read(in); }

}  // namespace cluster::importing::kubernetes
