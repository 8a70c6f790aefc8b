#include "adapters/operator_api/master/old_pages.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/old_rows.hpp"
#include "base/task/app_task_id.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/parse.hpp"

namespace cluster::gateway {
namespace {

using AgentState = AgentRecord::State;

std::string parameter(const Parameters& parameters, const std::string& name) {
  const auto found = parameters.find(name);
  return found == parameters.end() ? std::string() : found->second;
}

std::size_t number(const Parameters& parameters, const std::string& name, std::size_t otherwise) {
  const std::string text = parameter(parameters, name);
  std::string_view rest = text;
  return take_number<std::size_t>(rest).value_or(otherwise);
}

void put_agents(JsonWriter& out, const ClusterIndex& cluster, Detail detail,
                const std::string& only = {}) {
  out.key("slaves");
  out.open_array();
  for (const AgentEntry& agent : cluster.agents()) {
    const AgentRecord& record = agent.row->record;
    if (record.state != AgentRecord::State::registered) continue;
    if (only.empty() || mesos_id(record.id) == only) write(out, agent, detail);
  }
  out.close_array();
}

void put_frameworks(JsonWriter& out, const ClusterIndex& cluster, const std::string& only = {}) {
  const auto put_those = [&](std::string_view name, bool is_removed) {
    out.key(name);
    out.open_array();
    for (const FrameworkEntry& framework : cluster.frameworks()) {
      const FrameworkRecord& record = framework.row->record;
      if ((record.state == FrameworkRecord::State::removed) != is_removed) continue;
      if (only.empty() || mesos::names_framework(only, record.id.value())) {
        write(out, cluster, framework, Detail::full);
      }
    }
    out.close_array();
  };
  put_those("frameworks", false);
  put_those("completed_frameworks", true);
  put_empty_array(out, "unregistered_frameworks");
}

void put_master(JsonWriter& out, const MasterFacts& master) {
  const std::string pid = "master@" + to_string(master.http);
  out.field("version", mesos_version);
  out.field("start_time", seconds_of(master.started));
  out.field("elected_time", seconds_of(master.elected));
  out.field("id", master.id);
  out.field("pid", pid);
  out.field("hostname", master.hostname);
  out.field("leader", pid);
  out.key("leader_info");
  out.open_object();
  out.field("id", master.id);
  out.field("pid", pid);
  out.field("port", master.http.port);
  out.field("hostname", master.hostname);
  out.close_object();
  if (!master.cluster.empty()) out.field("cluster", master.cluster);
  out.key("capabilities");
  out.raw(R"(["AGENT_UPDATE","AGENT_DRAINING","QUOTA_V2"])");
  out.key("flags");
  out.open_object();
  for (const auto& [name, value] : master.flags) out.field(name, value);
  out.close_object();
}

void put_agent_counts(JsonWriter& out, const ClusterIndex& cluster) {
  const auto count = [&](auto is_counted) {
    return std::ranges::count_if(cluster.agents(),
                                 [&](const AgentEntry& agent) { return is_counted(*agent.row); });
  };
  out.field("activated_slaves", count(is_active));
  out.field("deactivated_slaves", count([](const wire::AgentRow& row) {
              return row.record.state == AgentState::registered && !is_active(row);
            }));
  out.field("unreachable_slaves", count([](const wire::AgentRow& row) {
              return row.record.state == AgentState::unreachable;
            }));
}

void put_amounts(JsonWriter& out, std::string_view name,
                 const std::map<std::string, Scalar>& amounts) {
  out.key(name);
  out.open_object();
  for (const auto& [resource, amount] : amounts) out.field(resource, amount.to_double());
  out.close_object();
}

}  // namespace

std::string state_page(const ClusterIndex& cluster, const MasterFacts& master) {
  const ClusterView& state = cluster.view().state;
  std::string text;
  // These are the usual sizes. A text that grows by doubling would copy tens of megabytes.
  text.reserve(64 * 1024 + 700 * (state.tasks.size() + state.history.size()) +
               1000 * state.agents.size());
  JsonWriter out(text);
  out.open_object();
  put_master(out, master);
  put_agent_counts(out, cluster);
  put_agents(out, cluster, Detail::full);
  put_empty_array(out, "recovered_slaves");
  put_frameworks(out, cluster);
  put_empty_array(out, "orphan_tasks");
  out.close_object();
  return text;
}

std::string summary_page(const ClusterIndex& cluster, const MasterFacts& master) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field("hostname", master.hostname);
  if (!master.cluster.empty()) out.field("cluster", master.cluster);
  put_agents(out, cluster, Detail::summary);
  out.key("frameworks");
  out.open_array();
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    if (framework.row->record.state == FrameworkRecord::State::removed) continue;
    write(out, cluster, framework, Detail::summary);
  }
  out.close_array();
  out.close_object();
  return text;
}

std::string slaves_page(const ClusterIndex& cluster, const Parameters& parameters) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  put_agents(out, cluster, Detail::full, parameter(parameters, "slave_id"));
  put_empty_array(out, "recovered_slaves");
  out.close_object();
  return text;
}

std::string frameworks_page(const ClusterIndex& cluster, const Parameters& parameters) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  put_frameworks(out, cluster, parameter(parameters, "framework_id"));
  out.close_object();
  return text;
}

std::string tasks_page(const ClusterIndex& cluster, const Parameters& parameters) {
  const std::string framework_id = parameter(parameters, "framework_id");
  const std::string task_id = parameter(parameters, "task_id");
  std::vector<const TaskEntry*> found;
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    const bool is_named = framework_id.empty() ||
                          mesos::names_framework(framework_id, framework.row->record.id.value());
    for (const std::vector<TaskEntry>* tasks : {&framework.tasks, &framework.completed}) {
      for (const TaskEntry& task : *tasks) {
        // The tasks of apps are also found by the cluster's own ids.
        const TaskKey& key = task.record->key;
        if (!is_named && (task_id.empty() || mesos_id(key.framework) != framework_id)) continue;
        const bool is_wanted = task_id.empty() || mesos_id(key.task) == task_id ||
                               (task.record->job && is_id_of_app_task(task_id, key.task));
        if (is_wanted) found.push_back(&task);
      }
    }
  }
  const bool is_ascending = parameter(parameters, "order") == "asc";
  std::ranges::stable_sort(found, [&](const TaskEntry* a, const TaskEntry* b) {
    const WallTime of_a = a->record->launched_at;
    const WallTime of_b = b->record->launched_at;
    return is_ascending ? of_a < of_b : of_b < of_a;
  });
  const std::size_t begin = std::min(number(parameters, "offset", 0), found.size());
  const std::size_t end = begin + std::min(number(parameters, "limit", 100), found.size() - begin);

  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.key("tasks");
  out.open_array();
  for (std::size_t i = begin; i < end; ++i) {
    TaskWriter(out, cluster).write_one(*found[i]);
  }
  out.close_array();
  out.close_object();
  return text;
}

namespace {

using ByRole = std::map<std::string, Resources, std::less<>>;

// Adds to the role and those around it, except to `outer` and those around that.
void add_to_roles(ByRole& sums, std::string_view role, std::string_view outer,
                  const Resources& more) {
  for (; !role.empty(); role = rules::role_around(role)) {
    if (!outer.empty() && rules::is_role_within(outer, role)) return;
    Resources& sum = sums[std::string(role)];
    if (sum.compatible(more)) sum += more;
  }
}

ByRole offered_by_role(const ClusterIndex& cluster) {
  ByRole offered;
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    for (const master::OutstandingOffer* offer : framework.offers) {
      add_to_roles(offered, cluster.role_of(offer->grant.framework), "", offer->total());
    }
  }
  return offered;
}

ByRole reserved_by_role(const ClusterIndex& cluster) {
  ByRole reserved;
  for (const AgentEntry& agent : cluster.agents()) {
    for (const Reservation& one : agent.row->record.reservations) {
      // A reservation within another one counts there already.
      const std::size_t depth = one.holders.size();
      const std::string outer = depth < 2 ? std::string() : one.holders[depth - 2].role;
      add_to_roles(reserved, one.holders.back().role, outer, one.resources);
    }
  }
  return reserved;
}

}  // namespace

std::string roles_page(const ClusterIndex& cluster) {
  ByRole offered = offered_by_role(cluster);
  ByRole reserved = reserved_by_role(cluster);
  std::map<std::string, std::vector<std::string>> frameworks;
  for (const FrameworkEntry& framework : cluster.frameworks()) {
    const FrameworkRecord& record = framework.row->record;
    if (record.state == FrameworkRecord::State::removed) continue;
    frameworks[record.role].push_back(mesos_id(record.id));
    for (const wire::FrameworkRow* role : framework.further_roles) {
      frameworks[role->record.role].push_back(mesos_id(record.id));
    }
  }
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.key("roles");
  out.open_array();
  const wire::AdminBody roles =
      operators::answer(wire::GetRoles{}, cluster.view(), cluster.rights());
  for (const wire::RoleRow& row : roles.get<wire::RoleRows>().rows) {
    out.open_object();
    out.field("name", row.record.name);
    out.field("weight", row.record.weight.to_double());
    put_texts(out, "frameworks", frameworks[row.record.name]);
    put(out, "resources", row.used);
    put(out, "allocated", row.used);
    put(out, "offered", offered[row.record.name]);
    put(out, "reserved", reserved[row.record.name]);
    out.key("quota");
    out.open_object();
    out.field("role", row.record.name);
    put_amounts(out, "guarantee", row.record.guarantee);
    put_amounts(out, "limit", row.record.limit);
    put(out, "consumed", row.used);
    out.close_object();
    out.close_object();
  }
  out.close_array();
  out.close_object();
  return text;
}

std::string weights_page(const ClusterIndex& cluster) {
  std::string text;
  JsonWriter out(text);
  out.open_array();
  for (const auto& [name, role] : cluster.view().state.roles) {
    if (role.weight == Scalar::whole(1) || !cluster.rights().sees_role(name)) continue;
    out.open_object();
    out.field("role", name);
    out.field("weight", role.weight.to_double());
    out.close_object();
  }
  out.close_array();
  return text;
}

}  // namespace cluster::gateway
