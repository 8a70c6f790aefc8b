#include "api/lists/resource_lists.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "api/lists/cells.hpp"
#include "api/lists/lists.hpp"
#include "api/model/agent_resources.hpp"
#include "api/rules/row_digests.hpp"
#include "api/rules/stored_data.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

// Shows the part of an agent's resources that is used.
Cell part_cell(Scalar used, Scalar total) {
  return Cell::real(total.to_double(), used.to_string() + "/" + total.to_string());
}

std::string problem_text(const std::vector<AgentProblem>& problems) {
  std::string text;
  for (const AgentProblem& problem : problems) {
    text += (text.empty() ? "" : "; ") + problem.message;
    if (problem.blocks_launches) text += " (no new tasks)";
  }
  return text;
}

Cell service_cell(const AgentInfo& agent, WallTime now) {
  if (agent.state == AgentPresence::gone) return "-";
  std::string service(word_of(agent.mode));
  if (!agent.maintenance || agent.maintenance->begins <= now) return service;
  const auto until = std::chrono::duration_cast<Duration>(agent.maintenance->begins - now);
  return {service, service + " (drained in " + age_text(until) + ")"};
}

// Shows a part from 0 to 1 as "12.5%".
Cell share_cell(std::optional<double> share) {
  if (!share) return Cell::none();
  return Cell::real(*share, Scalar::from_double(std::round(*share * 1000) / 10).to_string() + "%");
}

}  // namespace

Listing list_of(const std::vector<AgentInfo>& agents, WallTime now) {
  const bool has_attributes =
      std::ranges::any_of(agents, [](const AgentInfo& row) { return !row.attributes.empty(); });
  const bool has_labels =
      std::ranges::any_of(agents, [](const AgentInfo& row) { return !row.labels.empty(); });
  const bool has_reserved =
      std::ranges::any_of(agents, [](const AgentInfo& row) { return !row.reservations.empty(); });
  Listing list({{"id", "AGENT"},
                {"hostname", "HOST"},
                {"endpoint", "ENDPOINT"},
                {"state", "STATE"},
                {"service", "SERVICE"},
                {"maintenance_begins", ""},
                {"maintenance_ends", ""},
                {"tasks", "TASKS"},
                {"cpus_used", ""},
                {"cpus", "CPUS"},
                {"mem_used", ""},
                {"mem", "MEM"},
                {"resources", ""},
                {"since", "SINCE"},
                {"version", "VERSION"},
                {"isolation", "ISOLATION"},
                {"attributes", has_attributes ? "ATTRIBUTES" : ""},
                {"labels", has_labels ? "LABELS" : ""},
                {"reserved", has_reserved ? "RESERVED" : ""},
                {"problem", "PROBLEM"},
                {"subnet", ""}});
  for (const AgentInfo& row : agents) {
    std::map<std::string, std::string> reserved;  // By role.
    for (const auto& [role, part] : sum_by_role(row.reservations, {})) {
      reserved[role] = part.to_string();
    }
    const bool is_away = row.state == AgentPresence::registered && !row.is_connected;
    const MaintenanceWindow window = row.maintenance.value_or(MaintenanceWindow{});
    list.add({row.id.value(),
              row.hostname,
              to_string(row.endpoint),
              is_away ? "disconnected" : std::string(word_of(row.state)),
              service_cell(row, now),
              utc_text(window.begins),
              utc_text(window.ends),
              Cell::number(row.tasks),
              Cell::real(row.used.cpus().to_double()),
              part_cell(row.used.cpus(), row.total.cpus()),
              Cell::real(row.used.mem().to_double()),
              part_cell(row.used.mem(), row.total.mem()),
              row.total.to_string(),
              operators::time_cell(row.since, now),
              row.version,
              row.isolation,
              row.attributes,
              row.labels,
              reserved,
              problem_text(row.problems),
              row.subnet});
  }
  return list;
}

Listing features_of(const std::vector<AgentInfo>& agents) {
  Listing list(
      {{"agent", "AGENT"}, {"feature", "FEATURE"}, {"supported", "SUPPORTED"}, {"why", "WHY NOT"}});
  for (const AgentInfo& row : agents) {
    for (const AgentFeature& one : row.features) {
      const bool is_there = one.missing.empty();
      list.add(
          {row.id.value(), one.name, Cell::truth(is_there, is_there ? "yes" : "no"), one.missing});
    }
  }
  return list;
}

Listing list_of(const std::vector<FrameworkInfo>& frameworks, WallTime now) {
  Listing list({{"id", "FRAMEWORK"},
                {"name", "NAME"},
                {"role", "ROLE"},
                {"state", "STATE"},
                {"tasks", "TASKS"},
                {"resources", "USES"},
                {"since", "SINCE"}});
  for (const FrameworkInfo& row : frameworks) {
    list.add({row.id.value(), row.name, row.role,
              row.is_removed     ? "removed"
              : row.is_connected ? "connected"
                                 : "disconnected",
              Cell::number(row.tasks), row.used.to_string(), operators::time_cell(row.since, now)});
  }
  return list;
}

Listing list_of(const std::vector<RoleInfo>& roles) {
  Listing list({{"name", "ROLE"},
                {"weight", "WEIGHT"},
                {"frameworks", "FRAMEWORKS"},
                {"tasks", "TASKS"},
                {"guarantee", "GUARANTEE"},
                {"limit", "LIMIT"},
                {"used", "USES"},
                {"share", "SHARE"}});
  for (const RoleInfo& row : roles) {
    const Scalar weight = row.weight;
    list.add({row.name, Cell::real(weight.to_double(), weight.to_string()),
              Cell::number(row.frameworks), Cell::number(row.tasks), amounts_text(row.guarantee),
              amounts_text(row.limit), row.used.to_string(), share_cell(row.share)});
  }
  return list;
}

Listing quotas_of(const std::vector<RoleInfo>& roles) {
  const bool has_stored =
      std::ranges::any_of(roles, [](const RoleInfo& row) { return row.stored.has_value(); });
  const bool has_importance = std::ranges::any_of(roles, [](const RoleInfo& row) {
    return row.class_max != TaskClass::standard || row.priority_max;
  });
  Listing list({{"role", "ROLE"},
                {"guarantee", "GUARANTEE"},
                {"limit", "LIMIT"},
                {"class_max", has_importance ? "CLASS MAX" : ""},
                {"priority_max", has_importance ? "PRIORITY MAX" : ""},
                {"used", "USES"},
                {"share", "SHARE"},
                {"stored_bytes", has_stored ? "STORES" : ""}});
  for (const RoleInfo& row : roles) {
    Cell stored = Cell::none();
    if (row.stored) {
      stored = Cell::number(static_cast<std::int64_t>(registry::total_bytes(*row.stored)));
      stored.text = registry::stored_text(*row.stored) +
                    (row.stored->is_enforced ? "" : "; set the limit again to enforce it");
    }
    const bool has_class = row.class_max != TaskClass::standard;
    list.add({row.name, amounts_text(row.guarantee), amounts_text(row.limit),
              has_class ? Cell(std::string(word_of(row.class_max))) : Cell::none(),
              row.priority_max ? operators::number_cell(*row.priority_max) : Cell::none(),
              row.used.to_string(), share_cell(row.share), stored});
  }
  return list;
}

}  // namespace cluster

namespace cluster::operators {
namespace {

static_assert(static_cast<AgentPresence>(last_value(AgentRecord::State())) == AgentPresence::gone);
static_assert(static_cast<AgentMode>(last_value(AgentRecord::Service())) == AgentMode::drained);

// Tables do not show the revision, which is a hash.
AgentInfo without_revision(wire::AgentRow row) {
  AgentRecord& agent = row.record;
  return {.id = std::move(agent.id),
          .hostname = std::move(agent.hostname),
          .endpoint = std::move(agent.endpoint),
          .state = static_cast<AgentPresence>(agent.state),
          .since = agent.since,
          .is_connected = row.connected,
          .mode = static_cast<AgentMode>(agent.service),
          .maintenance = agent.maintenance,
          .total = std::move(agent.total),
          .used = std::move(row.used),
          .tasks = row.tasks,
          .isolation = std::move(agent.isolation),
          .attributes = std::move(agent.attributes),
          .reservations = std::move(agent.reservations),
          .problems = std::move(row.problems),
          .features = std::move(row.features),
          .version = std::move(row.version),
          .certificate = row.certificate,
          .subnet = agent.network.subnet == 0 ? "" : subnet_of(agent.network).text(),
          .labels = std::move(agent.labels)};
}

}  // namespace

AgentInfo info_of(wire::AgentRow row) {
  const std::uint64_t revision = registry::revision_of(row.record);
  AgentInfo agent = without_revision(std::move(row));
  agent.revision = revision;
  return agent;
}

FrameworkInfo info_of(wire::FrameworkRow row) {
  FrameworkRecord& record = row.record;
  FrameworkInfo framework{.id = std::move(record.id),
                          .name = std::move(record.name),
                          .role = std::move(record.role),
                          .is_connected = row.connected,
                          .is_removed = record.state == FrameworkRecord::State::removed,
                          .since = record.since,
                          .tasks = row.tasks,
                          .used = std::move(row.used)};
  if (record.failover_timeout != Duration::max())
    framework.failover_timeout = record.failover_timeout;
  return framework;
}

RoleInfo info_of(wire::RoleRow row) {
  RoleRecord& record = row.record;
  const std::uint64_t revision = registry::revision_of(record);
  RoleInfo role{.name = std::move(record.name),
                .weight = record.weight,
                .guarantee = std::move(record.guarantee),
                .limit = std::move(record.limit),
                .class_max = record.importance.task_class,
                .frameworks = row.frameworks,
                .tasks = row.tasks,
                .used = std::move(row.used),
                .revision = revision,
                .stored = row.stored};
  if (record.importance.has_priority) role.priority_max = record.importance.priority;
  if (row.share >= 0) role.share = row.share;
  return role;
}

Listing list_of(const wire::AgentRows& agents, WallTime now) {
  std::vector<AgentInfo> records;
  records.reserve(agents.rows.size());
  for (const auto& row : agents.rows) records.push_back(without_revision(row));
  return cluster::list_of(records, now);
}

Listing list_of(const wire::FrameworkRows& frameworks, WallTime now) {
  std::vector<FrameworkInfo> records;
  records.reserve(frameworks.rows.size());
  for (const auto& row : frameworks.rows) records.push_back(info_of(row));
  return cluster::list_of(records, now);
}

Listing list_of(const wire::RoleRows& roles) {
  std::vector<RoleInfo> records;
  records.reserve(roles.rows.size());
  for (const auto& row : roles.rows) records.push_back(info_of(row));
  return cluster::list_of(records);
}

}  // namespace cluster::operators
