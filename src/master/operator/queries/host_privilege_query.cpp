#include "master/operator/queries/host_privilege_query.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/wire/spec_codec.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::operators {
namespace {

std::vector<PrivilegedWorkload> privileged_workloads(const ClusterView& state,
                                                     const registry::CallerRights& rights) {
  std::map<std::pair<std::string, std::string>, std::set<std::string>> found;
  const auto add = [&](const char* kind, const std::string& name, const auto& spec) {
    for (std::string& one : host_privileges_of(spec)) found[{name, kind}].insert(std::move(one));
  };
  const auto is_visible = [&](const auto& record) {
    return rights.allows(Right::view, registry::object_of(record));
  };
  for (const auto& [id, job] : state.jobs) {
    if (job.state != JobState::active || !is_visible(job.spec)) continue;
    if (job.spec.service.empty()) {
      add("job", id.value(), job.spec);
    } else if (std::ranges::any_of(job.tasks.front(), is_wanted)) {
      add("service", job.spec.service, job.spec);
    }
  }
  for (const auto& schedule : documents::schedules.all(state)) {
    if (is_visible(*schedule))
      add("schedule", schedule->name, registry::scheduled_job_of(*schedule));
  }
  for (const auto& [key, task] : state.tasks) {
    const FrameworkRecord* framework = task.job ? nullptr : state.frameworks.get(key.framework);
    if (framework == nullptr || !is_visible(*framework)) continue;
    if (const auto spec = wire::decode_task_spec(task.own_spec().view()))
      add("framework", key.framework.value(), spec->settings);
  }
  std::vector<PrivilegedWorkload> rows;
  for (const auto& [key, all] : found)
    rows.push_back({.kind = key.second, .name = key.first, .privileges = {all.begin(), all.end()}});
  return rows;
}

bool grant_includes(const GrantRecord* grant, Right right) {
  return grant != nullptr && std::ranges::any_of(grant->rights, [&](const std::string& name) {
           return rights_named(name).has(right);
         });
}

}  // namespace

wire::HostPrivilegeRows host_privilege_rows(const View& view,
                                            const registry::CallerRights& rights) {
  HostPrivilegeReport report{.workloads = privileged_workloads(view.state, rights)};
  const bool sees_all = rights.allows(Right::permissions, {});
  for (const auto& [id, grant] : view.state.grants) {
    if (!sees_all && !registry::AccessControl::concerns(grant, rights.caller())) continue;
    const bool runs_code = grant_includes(&grant, Right::run) ||
                           grant_includes(&grant, Right::exec) ||
                           grant_includes(&grant, Right::framework);
    const GrantRecord* cluster_wide = view.state.grants.get(grant.principal);
    if (runs_code && !grant_includes(&grant, Right::host) &&
        !grant_includes(cluster_wide, Right::host))
      report.grants.push_back(id);
  }
  return {std::move(report)};
}

}  // namespace cluster::operators
