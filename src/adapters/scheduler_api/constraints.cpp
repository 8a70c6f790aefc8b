#include "adapters/scheduler_api/constraints.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "adapters/operator_api/convert.hpp"
#include "base/text/text_pattern.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

using mesos::scheduler::AttributeConstraint;
using Predicate = AttributeConstraint::Predicate;

}  // namespace

struct OfferFilter::Constraint {
  explicit Constraint(const AttributeConstraint& its) : constraint(its) {
    const Predicate& predicate = constraint.predicate();
    if (predicate.has_text_matches()) pattern.emplace(predicate.text_matches().regex());
    if (predicate.has_text_not_matches()) pattern.emplace(predicate.text_not_matches().regex());
  }

  // Returns nothing if the agent has no such attribute. There are no regions and zones.
  std::optional<std::string> value_of(const wire::Offer& offer) const {
    const auto& selector = constraint.selector();
    if (!selector.has_attribute_name()) {
      const bool is_hostname =
          selector.pseudoattribute_type() == AttributeConstraint::Selector::HOSTNAME;
      return is_hostname ? std::optional(reachable_hostname(offer.hostname, offer.attributes))
                         : std::nullopt;
    }
    const auto attribute = offer.attributes.find(selector.attribute_name());
    return attribute == offer.attributes.end() ? std::nullopt : std::optional(attribute->second);
  }

  bool allows(const wire::Offer& offer) const {
    const std::optional<std::string> value = value_of(offer);
    const Predicate& predicate = constraint.predicate();
    switch (predicate.predicate_case()) {
      case Predicate::kExists: return value.has_value();
      case Predicate::kNotExists: return !value;
      case Predicate::kTextEquals: return value == predicate.text_equals().value();
      case Predicate::kTextNotEquals: return value != predicate.text_not_equals().value();
      case Predicate::kTextMatches: return value && pattern->matches(*value);
      case Predicate::kTextNotMatches: return !value || !pattern->matches(*value);
      case Predicate::PREDICATE_NOT_SET: break;
    }
    return true;  // A newer version may know it.
  }

  const AttributeConstraint constraint;
  std::optional<TextPattern> pattern{};
};

Result<OfferFilter> OfferFilter::make(const mesos::scheduler::OfferConstraints& constraints,
                                      const std::string& role) {
  OfferFilter filter;
  const auto of_role = constraints.role_constraints().find(role);
  if (of_role == constraints.role_constraints().end()) return filter;
  for (const auto& group : of_role->second.groups()) {
    Group& added = filter.groups_.emplace_back();
    for (const auto& one : group.attribute_constraints()) {
      auto constraint = std::make_shared<const Constraint>(one);
      if (constraint->pattern && !constraint->pattern->problem().empty()) {
        return Error{Errc::invalid_argument,
                     "Offer constraints have an invalid regular expression: " +
                         one.predicate().ShortDebugString()};
      }
      added.push_back(std::move(constraint));
    }
  }
  return filter;
}

bool OfferFilter::allows(const wire::Offer& offer) const {
  return groups_.empty() || std::ranges::any_of(groups_, [&](const Group& group) {
           return std::ranges::all_of(group, [&](const auto& one) { return one->allows(offer); });
         });
}

}  // namespace cluster::gateway
