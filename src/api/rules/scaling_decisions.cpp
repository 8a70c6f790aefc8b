#include "api/rules/scaling_decisions.hpp"

#include <cstddef>
#include <utility>

namespace cluster::services {
namespace {

constexpr std::size_t decisions_kept = 50;

}  // namespace

void scale(ServiceRecord& service, std::uint32_t instances, std::string why, WallTime at,
           ScalingCause cause) {
  if (is_deploying(service)) service.deployment->instances_before = instances;
  if (instances == service.instances) return;
  add_decision(service, {.at = at,
                         .from = service.instances,
                         .to = instances,
                         .why = std::move(why),
                         .cause = cause});
  service.instances = instances;
}

void add_decision(ServiceRecord& service, ScalingDecision decision) {
  service.decisions.push_back(std::move(decision));
  if (service.decisions.size() > decisions_kept) service.decisions.erase(service.decisions.begin());
}

}  // namespace cluster::services
