#include "master/operator/project_references.hpp"

#include <algorithm>

#include "api/model/project_scope.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::operators {
namespace {

bool is_open_to_project(const ClusterState& state, const std::string& name,
                        const std::string& own) {
  if (is_in_project(own, name)) return true;
  const std::string_view prefix = project_of_name(name);
  const auto other =
      registry::find_project(state.tables(), prefix.empty() ? default_project : prefix);
  return other && std::ranges::any_of(other->allow_from, [&](std::string_view allowed) {
           return allowed == "*" || allowed == (own.empty() ? default_project : own);
         });
}

}  // namespace

void add_reference_needs(RequestNeeds& all, const wire::AdminBody& body,
                         const ClusterState& state) {
  const auto* submit = body.get_if<wire::SubmitJobRequest>();
  const auto* plan = body.get_if<wire::PlanRequest>();
  const auto* deploy = plan && plan->deploy ? &*plan->deploy : body.get_if<wire::DeployRequest>();
  if ((!submit && !deploy) || !registry::enforces_host_privileges(state.tables())) return;
  const JobSpec& job = submit ? submit->job : deploy->job;
  const auto add = [&](const std::string& name) {
    if (!is_open_to_project(state, name, project_of(job)))
      all.needs.push_back({Right::view, registry::object_of_service(state, name)});
  };
  if (deploy) std::ranges::for_each(deploy->settings.depends_on, add);
  for (const StageSpec& stage : job.stages) {
    for (const PlacementRule& rule : stage.settings.placement) {
      if (rule.rule == PlacementOperator::near || rule.rule == PlacementOperator::apart)
        add(rule.value);
    }
  }
}

}  // namespace cluster::operators
