#include "adapters/operator_api/master/cluster_index.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/convert.hpp"
#include "api/model/service.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::gateway {
namespace {

template <class Rows, class Query>
Rows rows_of(const operators::View& view, const Query& query,
             const registry::CallerRights& rights) {
  return operators::answer(query, view, rights).template get<Rows>();
}

template <class Entries, class Name>
auto* find_entry(Entries& entries, const Name& id) {
  const auto found = std::ranges::lower_bound(
      entries, id, {}, [](const auto& entry) -> const Name& { return entry.row->record.id; });
  const bool is_there = found != entries.end() && found->row->record.id == id;
  return is_there ? &*found : nullptr;
}

auto framework_position(std::vector<wire::FrameworkRow>& rows, const FrameworkId& id) {
  return std::ranges::lower_bound(
      rows, id, {}, [](const auto& one) -> const FrameworkId& { return one.record.id; });
}

}  // namespace

bool ClusterIndex::shows_values_of(const TaskRecord& task) const {
  const FrameworkRecord* framework = view_.state.frameworks.get(task.key.framework);
  return rights_.allows(Right::exec, registry::object_of(view_.state, task.job, framework));
}

ClusterIndex::ClusterIndex(const operators::View& view, registry::CallerRights rights)
    : view_(view),
      rights_(std::move(rights)),
      agent_rows_(rows_of<wire::AgentRows>(view, wire::GetAgents{}, rights_)),
      framework_rows_(rows_of<wire::FrameworkRows>(view, wire::GetFrameworks{}, rights_)) {
  if (!rights_.allows(Right::view, {})) add_jobs_framework();
  add_apps();
  frameworks_.reserve(framework_rows_.rows.size());
  for (const wire::FrameworkRow& row : framework_rows_.rows) {
    if (!is_further_role(row.record.id)) frameworks_.push_back({.row = &row});
  }
  for (const wire::FrameworkRow& row : framework_rows_.rows) {
    if (!is_further_role(row.record.id)) continue;
    if (FrameworkEntry* whole = find(row.record.id)) whole->further_roles.push_back(&row);
  }
  agents_.reserve(agent_rows_.rows.size());
  for (const wire::AgentRow& row : agent_rows_.rows) agents_.push_back({.row = &row});
  add_tasks();
  add_offers();
}

const AgentEntry* ClusterIndex::find(const AgentId& id) const { return find_entry(agents_, id); }
FrameworkEntry* ClusterIndex::find(const FrameworkId& id) {
  return find_entry(frameworks_, is_further_role(id) ? whole_framework(id) : id);
}

const std::string& ClusterIndex::role_of(const FrameworkId& id) const {
  static const std::string unknown;
  const auto& rows = framework_rows_.rows;
  const auto row = std::ranges::lower_bound(
      rows, id, {}, [](const auto& one) -> const FrameworkId& { return one.record.id; });
  return row != rows.end() && row->record.id == id ? row->record.role : unknown;
}

// All teams share the framework of jobs, and each sees its own part of it.
void ClusterIndex::add_jobs_framework() {
  const FrameworkRecord* record = view_.state.frameworks.get(jobs_framework());
  auto& rows = framework_rows_.rows;
  const auto place = framework_position(rows, jobs_framework());
  if (record == nullptr || (place != rows.end() && place->record.id == record->id)) return;
  wire::FrameworkRow row;
  row.record = *record;
  row.connected = std::ranges::binary_search(view_.live.frameworks, record->id);
  const operators::TasksOfView tasks(view_, rights_);
  tasks.each({.waiting = false, .history_max = 0}, [&](const operators::KnownTask& known) {
    const TaskRecord& task = *known.record;
    if (task.job && !is_terminal(task.status.state) && row.used.compatible(*task.resources))
      row.used += *task.resources;
    return true;
  });
  rows.insert(place, std::move(row));
}

// The framework of apps is listed while the cluster has the job of one.
void ClusterIndex::add_apps() {
  auto& rows = framework_rows_.rows;
  const auto jobs = framework_position(rows, jobs_framework());
  if (jobs == rows.end() || jobs->record.id != jobs_framework()) return;
  for (const auto& [id, job] : view_.state.jobs) {
    if (is_app(job.spec))
      apps_.emplace(id, app_version_of(job.spec, view_.state.documents.get(
                                                     document_of_service(job.spec.service))));
  }
  if (apps_.empty()) return;
  wire::FrameworkRow row;
  row.record = apps_framework_of(jobs->record);
  row.connected = jobs->connected;
  rows.insert(framework_position(rows, row.record.id), row);
}

void ClusterIndex::move_to_apps(const TaskEntry& task) {
  if (is_terminal(task.record->status.state)) return;
  Resources& from = framework_position(framework_rows_.rows, jobs_framework())->used;
  Resources& to = framework_position(framework_rows_.rows, marathon::apps_framework())->used;
  const Resources& used = *task.record->resources;
  if (from.compatible(used)) from -= used;
  if (to.compatible(used)) to += used;
}

void ClusterIndex::add_tasks() {
  const operators::TasksOfView tasks(view_, rights_);
  const auto add = [&](const operators::TaskFilter& filter,
                       std::vector<TaskEntry> FrameworkEntry::*list) {
    const FrameworkId* its_framework = nullptr;  // Most tasks have that of the last one.
    const std::string* role = nullptr;
    FrameworkEntry* framework = nullptr;
    tasks.each(filter, [&](const operators::KnownTask& known) {
      // The cluster may have forgotten the framework of a further role, but not the whole one.
      const FrameworkId& id = known.key().framework;
      if (its_framework == nullptr || *its_framework != id) {
        its_framework = &id;
        role = &role_of(id);
        framework = find(id);
      }
      if (framework == nullptr) return true;
      const auto app = known.record->job && id == jobs_framework()
                           ? apps_.find(known.record->job->job)
                           : apps_.end();
      const JobRecord* job =
          known.record->job ? view_.state.jobs.get(known.record->job->job) : nullptr;
      const TaskEntry task{.record = known.record,
                           .role = &role_of_task(*known.record, job, *role),
                           .status = known.status,
                           .steps = &known.steps(),
                           .state = known.state(),
                           .app = app == apps_.end() ? nullptr : &app->second};
      if (task.app != nullptr) move_to_apps(task);
      FrameworkEntry& owner = task.app != nullptr ? *find(marathon::apps_framework()) : *framework;
      count(task, owner);
      (owner.*list).push_back(task);
      return true;
    });
  };
  add({.waiting = false, .history_max = 0}, &FrameworkEntry::tasks);
  add({.waiting = false, .launched = false}, &FrameworkEntry::completed);
}

void ClusterIndex::add_offers() {
  for (const master::OutstandingOffer& offer : view_.offers) {
    FrameworkEntry* framework = find(offer.grant.framework);
    if (framework != nullptr && !role_of(offer.grant.framework).empty()) {
      framework->offers.push_back(&offer);
    }
    AgentEntry* agent = find_entry(agents_, offer.grant.agent);
    const Resources total = offer.total();
    if (agent && agent->offered.compatible(total)) agent->offered += total;
  }
}

void ClusterIndex::count(const TaskEntry& task, FrameworkEntry& framework) {
  const auto state = static_cast<std::size_t>(task.state);
  ++framework.states[state];
  AgentEntry* agent = find_entry(agents_, task.record->agent);
  if (!agent) return;
  ++agent->states[state];
  const FrameworkId& id = framework.row->record.id;
  if (std::ranges::find(agent->frameworks, &id) != agent->frameworks.end()) return;
  agent->frameworks.push_back(&id);
  framework.agents.push_back(&agent->row->record.id);
}

}  // namespace cluster::gateway
