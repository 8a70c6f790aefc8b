#include "client/lookups/feature_objects.hpp"
#include <algorithm>
#include <iterator>
#include <utility>
#include "api/lists/job_lists.hpp"
#include "api/model/project_scope.hpp"
#include "api/rules/scheduled_job.hpp"
#include "api/wire/pool_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/lookups/missing_feature.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {

Op<wire::ServiceRows> select_services(Call call, wire::GetServices request) {
  request.paged = true;
  auto all = co_await call.ask<wire::ServiceRows>(request);
  request.volumes = false;  // The first page has all of them.
  while (all && !all->next.empty()) {
    request.first = all->next;
    auto page = co_await call.ask<wire::ServiceRows>(request);
    if (!page) co_return page;
    std::ranges::move(page->rows, std::back_inserter(all->rows));
    all->next = page->next;
  }
  co_return all;
}

Op<wire::ServiceRow> get_service_row(Call call, std::string name) {
  if (name.empty()) co_return Error{Errc::invalid_argument, "the service's name is empty"};
  const wire::GetServices get{.name = name};
  auto found = co_await call.ask<wire::ServiceRows>(get);
  if (!found) co_return found.error();
  if (found->rows.empty()) co_return reasons::not_found("service", name);
  co_return std::move(found->rows.front());
}

Op<ScheduleInfo> get_schedule(Call call, std::string name) {
  if (name.empty()) co_return Error{Errc::invalid_argument, "the schedule's name is empty"};
  const wire::GetSchedules get{.name = name};
  const auto found = co_await call.ask<wire::ScheduleRows>(get);
  if (!found) co_return found.error();
  if (found->rows.empty()) co_return reasons::not_found("schedule", name);
  co_return schedule_with_spec(found->rows.front());
}

Op<ProjectInfo> get_project(Call call, std::string name) {
  const wire::GetProjects all;
  auto projects = co_await list_projects(call, all);
  if (!projects) co_return projects.error();
  const auto found = std::ranges::find(*projects, name, &ProjectInfo::name);
  if (found == projects->end()) co_return reasons::not_found("project", name);
  co_return std::move(*found);
}

Op<std::string> get_project_role(Call call, std::string name) {
  const auto project = co_await get_project(call, name);
  if (project && project->role != "*") co_return project->role;
  if (project || (name == default_project && is_feature_missing(project.error())))
    co_return std::string();
  co_return project.error();
}

Op<std::vector<ProjectInfo>> list_projects(Call call, wire::GetProjects request) {
  auto projects = co_await call.ask<wire::ProjectRows>(request);
  if (!projects) co_return projects.error();
  co_return std::move(projects->rows);
}

Op<std::vector<PoolInfo>> list_pools(Call call, std::string name) {
  const wire::GetPools request{.name = name};
  auto pools = co_await call.ask<wire::PoolRows>(request);
  if (!pools) co_return pools.error();
  co_return std::move(pools->rows);
}

ScheduleInfo schedule_with_spec(const wire::ScheduleRow& row) {
  ScheduleInfo info = operators::info_of(row);
  if (auto spec = schedules::job_of(row.record)) {
    spec->id = {};
    spec->schedule = row.record.settings;
    spec->service_settings.notes = row.record.notes;
    info.spec = unqualified(*std::move(spec));
  }
  return info;
}

}  // namespace cluster::calls
