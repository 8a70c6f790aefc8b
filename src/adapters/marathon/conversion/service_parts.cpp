// The fields that apps and pods have in common.
#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <optional>
#include <utility>

#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "adapters/marathon/path_id.hpp"
#include "base/task/secret_name.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"

namespace cluster::marathon {
namespace {

constexpr Duration forever = std::chrono::hours(24 * 365);  // The longest time of a setting.

struct KnownOperator {
  std::string_view name;
  PlacementOperator rule;
  bool needs_value;
};
constexpr std::array<KnownOperator, 7> known_operators = {{
    {"UNIQUE", PlacementOperator::unique, false},
    {"CLUSTER", PlacementOperator::same, false},
    {"GROUP_BY", PlacementOperator::spread, false},
    {"LIKE", PlacementOperator::like, true},
    {"UNLIKE", PlacementOperator::unlike, true},
    {"MAX_PER", PlacementOperator::at_most, true},
    {"IS", PlacementOperator::is, true},
}};

// ["rack_id", "LIKE", "rack-[1-3]"], "rack_id:LIKE:rack-[1-3]", or the object form of pods.
std::array<std::string, 3> parts_of_constraint(const Json& constraint) {
  std::array<std::string, 3> parts;
  if (constraint.is_array()) {
    for (std::size_t i = 0; i < std::min(parts.size(), constraint.size()); ++i) {
      parts[i] = plain_text(constraint[i]);
    }
  } else if (constraint.is_string()) {
    std::string_view rest = constraint.get_ref<const std::string&>();
    for (std::size_t i = 0; i < parts.size() && !rest.empty(); ++i) {
      const std::size_t end =
          i + 1 == parts.size() ? rest.size() : std::min(rest.find(':'), rest.size());
      parts[i] = rest.substr(0, end);
      rest.remove_prefix(std::min(end + 1, rest.size()));
    }
  } else if (constraint.is_object()) {
    constexpr std::array names = {"fieldName", "operator", "value"};
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (constraint.contains(names[i])) parts[i] = plain_text(constraint[names[i]]);
    }
  }
  return parts;
}

std::string variable_name(std::string_view text) {
  std::string name;
  for (char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = std::isalnum(byte) != 0 || c == '_';
    if (is_plain) {
      name += static_cast<char>(std::toupper(byte));
    } else if (!name.ends_with('_')) {
      name += '_';
    }
  }
  return name;
}

std::uint32_t percentage(ObjectReader& strategy, std::string_view name) {
  const double part = strategy.number(name, 1);
  if (part < 0 || part > 1) strategy.refuse(name, "is a number from 0 to 1");
  return static_cast<std::uint32_t>(std::lround(std::clamp(part, 0.0, 1.0) * 100));
}

}  // namespace

std::string marathon_number(double value) {
  std::string text = Scalar::from_double(value).to_string();
  return text.find('.') == text.npos ? text + ".0" : text;
}

void read_secrets(ObjectReader& in, Conversion& to) {
  const Json* secrets = in.take("secrets");
  if (secrets == nullptr) return;
  if (!secrets->is_object()) return in.fatal("secrets", "is an object");
  for (const auto& [name, secret] : secrets->items()) {
    FieldReader<secret_fields> one(secret, pointer(in.place_of("secrets"), name), to.findings);
    std::string source = one.text("source");
    while (source.starts_with('/')) source.erase(0, 1);
    const std::string problem = rules::problem_of_secret_name("", source);
    if (!problem.empty()) one.refuse("source", problem.substr(1));
    to.secrets[name] = std::move(source);
  }
}

void read_constraints(ObjectReader& in, Conversion& to) {
  in.each("constraints", [&](const Json& item, const std::string& place) {
    auto [field, name, value] = parts_of_constraint(item);
    const auto known = std::ranges::find(known_operators, name, &KnownOperator::name);
    if (field.empty() || known == known_operators.end()) {
      to.findings.push_back(fatal_finding(
          place,
          "is no constraint; write [\"hostname\", \"UNIQUE\"], or another of CLUSTER, "
          "GROUP_BY, LIKE, UNLIKE, MAX_PER and IS"));
      return;
    }
    if (known->needs_value && value.empty()) {
      to.findings.push_back(fatal_finding(place, "needs a value after " + name));
      return;
    }
    if (field.starts_with('@')) field.erase(0, 1);  // "@hostname", "@region", "@zone"
    PlacementRule rule{.attribute = field, .rule = known->rule, .value = value};
    if (name == "CLUSTER" && !value.empty()) rule.rule = PlacementOperator::is;
    // The number of groups is not needed to divide the instances among them.
    if (name == "GROUP_BY" || name == "UNIQUE") rule.value.clear();
    to.stage.settings.placement.push_back(std::move(rule));
  });
}

void read_backoff(ObjectReader& in) {
  constexpr std::array<std::pair<std::string_view, double>, 3> fields = {
      {{"backoffSeconds", 1}, {"backoffFactor", 1.15}, {"maxLaunchDelaySeconds", 300}}};
  for (const auto& [name, otherwise] : fields) {
    if (in.number(name, otherwise) == otherwise) continue;
    in.note(name,
            "has no effect: an instance that ended quickly starts again after 0.2 s, and after "
            "twice as long each further time, up to 10 s");
  }
}

void read_upgrade(ObjectReader& in, std::string_view field, Conversion& to) {
  const Json* object = in.take(field);
  if (object == nullptr) return;
  FieldReader<upgrade_fields> strategy(*object, in.place_of(field), to.findings);
  to.settings.deployment.healthy_min = percentage(strategy, "minimumHealthCapacity");
  to.settings.deployment.extra_max = percentage(strategy, "maximumOverCapacity");
}

void read_unreachable(ObjectReader& in, Conversion& to) {
  const Json* strategy = in.take("unreachableStrategy");
  if (strategy == nullptr) return;
  Duration& most = to.stage.settings.unreachable_max;
  if (*strategy == "disabled") {
    most = forever;
    return;
  }
  FieldReader<unreachable_fields> times(*strategy, in.place_of("unreachableStrategy"), to.findings);
  const Duration old = times.seconds("unreachableInactiveAfterSeconds", 0);
  most = std::max(old, times.seconds("inactiveAfterSeconds", 0));
}

void read_roles(ObjectReader& in, ObjectReader& placement, Conversion& to) {
  constexpr const char* field = "acceptedResourceRoles";
  std::vector<std::string> accepted = placement.texts(field);
  const bool accepts_any = accepted.empty();
  const bool accepts_unreserved = std::erase(accepted, "*") > 0;
  std::string role = in.text("role", "*");
  const bool is_named = role != "*" && !role.empty();
  if (!is_named && accepted.empty()) return;
  // Marathon's own role is the default, and no other can be accepted. In DC/OS it is slave_public.
  if (!is_named) role = accepted.front();
  if (std::string problem = rules::problem_of_role(role); !problem.empty())
    return (is_named ? in : placement).fatal(is_named ? "role" : field, "is invalid: " + problem);
  for (const std::string& other : accepted) {
    if (other != role)
      placement.fatal(field, "has " + other + ", but may have only \"*\" and the role " + role);
  }
  TaskSettings& settings = to.stage.settings;
  settings.role = std::move(role);
  if (accepted.empty() && !accepts_any) return;
  settings.reserved =
      accepts_any || accepts_unreserved ? ReservedResources::prefer : ReservedResources::only;
}

void read_dependencies(ObjectReader& in, const std::string& id, Conversion& to) {
  for (const std::string& other : in.texts("dependencies")) {
    const std::string whole = absolute_id(other, group_of(id));
    if (std::string problem = problem_of_id(whole); !problem.empty()) {
      in.fatal("dependencies", "has " + problem);
      continue;
    }
    to.settings.depends_on.push_back(service_of(whole));
  }
}

void resolve_groups(const std::string& service, const std::set<std::string>& services,
                    std::vector<std::string>& depends_on) {
  std::set<std::string> resolved;
  for (const std::string& name : depends_on) {
    const std::string begin = name + "_";
    auto inner = services.lower_bound(begin);
    const bool is_group =
        !services.contains(name) && inner != services.end() && inner->starts_with(begin);
    if (!is_group) resolved.insert(name);
    for (; is_group && inner != services.end() && inner->starts_with(begin); ++inner) {
      if (*inner != service) resolved.insert(*inner);
    }
  }
  depends_on.assign(resolved.begin(), resolved.end());
}

void read_environment(ObjectReader& in, std::string_view field,
                      std::map<std::string, std::string>& environment, Conversion& to) {
  const Json* variables = in.take(field);
  if (variables == nullptr) return;
  if (!variables->is_object()) return in.fatal(field, "is an object");
  for (const auto& [name, value] : variables->items()) {
    const std::string place = pointer(in.place_of(field), name);
    if (!value.is_object()) {
      if (value.is_array()) to.findings.push_back(fatal_finding(place, "is a text"));
      if (!value.is_structured() && !value.is_null()) environment[name] = plain_text(value);
      continue;
    }
    FieldReader<secret_reference_fields> reference(value, place, to.findings);
    const auto secret = to.secrets.find(reference.text("secret"));
    if (secret == to.secrets.end()) {
      reference.fatal("secret", "names no entry of secrets");
    } else if (constexpr std::size_t size_max = 1024; secret->second.size() > size_max) {
      reference.fatal("secret", "has a source that is too long");  // Each variable would copy it.
    } else {
      to.stage.settings.secrets.push_back({.name = secret->second, .variable = name});
    }
  }
}

void read_stop_delay(ObjectReader& in, const std::map<std::string, std::string>& labels,
                     Conversion& to) {
  const auto label = labels.find(stop_delay_label);
  if (label == labels.end()) return;
  const auto delay = parse_duration(label->second);
  if (!delay)
    return in.refuse("labels", "has no duration in " + label->first + "; write it as in \"10s\"");
  to.stage.settings.stop_delay = *delay;
}

void add_label_variables(const std::map<std::string, std::string>& labels,
                         std::map<std::string, std::string>& environment) {
  constexpr std::size_t length_max = 512;  // Marathon leaves out longer ones, too.
  std::string names;
  for (const auto& [name, value] : labels) {
    if (name.size() > length_max || value.size() > length_max) continue;
    const std::string variable = variable_name(name);
    names += (names.empty() ? "" : " ") + variable;
    environment["MARATHON_APP_LABEL_" + variable] = value;
  }
  environment["MARATHON_APP_LABELS"] = names;
}

}  // namespace cluster::marathon
