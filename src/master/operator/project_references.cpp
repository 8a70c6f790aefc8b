#include "master/operator/project_references.hpp"

#include <algorithm>

#include "api/model/project_scope.hpp"
#include "api/model/service.hpp"
#include "master/operator/started_jobs.hpp"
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

void add_references_of(RequestNeeds& all, const StartedJob& started, const ClusterState& state) {
  const JobSpec& job = started.job;
  const auto add = [&](const std::string& name) {
    if (!is_open_to_project(state, name, project_of(job)))
      all.needs.push_back({Right::view, registry::object_of_service(state, name)});
  };
  if (started.settings != nullptr) std::ranges::for_each(started.settings->depends_on, add);
  for (const StageSpec& stage : job.stages) {
    for (const PlacementRule& rule : stage.settings.placement) {
      if (rule.rule == PlacementOperator::near || rule.rule == PlacementOperator::apart)
        add(rule.value);
    }
  }
}

}  // namespace

void add_reference_needs(RequestNeeds& all, const wire::AdminBody& body, const ClusterState& state,
                         const RequestTable& table) {
  if (!registry::is_shared_cluster(state)) return;
  for_each_started_job(body, state, table, [&](const StartedJob& started) {
    if (started.origin == StartedJob::Origin::given) add_references_of(all, started, state);
  });
}

}  // namespace cluster::operators
