#include "node/gateway/web/lists/overview.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "api/lists/lists.hpp"
#include "base/certificate_expiry.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "master/state/access_objects.hpp"
#include "node/gateway/web/lists/row_json.hpp"
#include "node/gateway/web/lists/service_health.hpp"
#include "node/gateway/web/lists/task_list.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t problems_shown = 100;
constexpr std::size_t services_shown = 8;

struct Problem {
  std::string_view kind;
  std::string id;
  std::string message;
  bool blocks = false;
};

using Counts = std::map<std::string_view, std::uint64_t>;

void write_counts(JsonWriter& out, std::string_view name, const Counts& counts) {
  out.key(name);
  out.open_object();
  for (const auto& [state, count] : counts) out.field(state, count);
  out.close_object();
}

using Agents = std::vector<operators::AgentOfView>;

Counts count_agents(const Agents& agents) {
  std::uint64_t total = 0, connected = 0, draining = 0;
  for (const operators::AgentOfView& agent : agents) {
    if (agent.record->state == AgentRecord::State::gone) continue;
    ++total;
    if (agent.is_connected) ++connected;
    if (agent.record->service != AgentRecord::Service::active) ++draining;
  }
  return {{"total", total},
          {"connected", connected},
          {"draining", draining},
          {"lost", total - connected}};
}

void write_resources(JsonWriter& out, const Agents& agents) {
  struct Amount {
    double total = 0;
    double used = 0;
  };
  std::map<std::string_view, Amount> amounts;
  for (const operators::AgentOfView& agent : agents) {
    if (!agent.is_connected) continue;
    for (const auto& [name, value] : agent.record->total.values()) {
      const auto* scalar = std::get_if<Scalar>(&value);
      if (scalar == nullptr) continue;
      Amount& amount = amounts[name];
      amount.total += scalar->to_double();
      amount.used += agent.held->amount(name).to_double();
    }
  }
  out.key("resources");
  out.open_array();
  for (const auto& [name, amount] : amounts) {
    out.open_object();
    out.field("name", name);
    out.field("total", amount.total);
    out.field("used", amount.used);
    out.close_object();
  }
  out.close_array();
}

void write_masters(JsonWriter& out, const wire::MasterStatus& status) {
  out.key("masters");
  out.open_array();
  for (const wire::MasterRow& master : status.members) {
    out.open_object();
    out.field("id", master.id.value());
    out.field("endpoint", to_string(master.endpoint));
    out.field("reachable", master.reachable);
    out.field("leads", master.id == status.leader);
    out.close_object();
  }
  out.close_array();
}

// Adds the problems of services, and writes their numbers and the worst of them.
void write_services(JsonWriter& out, wire::ServiceRows services, std::vector<Problem>& problems) {
  std::vector<std::pair<ServiceHealth, wire::ServiceRow*>> sorted;
  std::map<ServiceHealth, std::uint64_t> counts;
  for (wire::ServiceRow& row : services.rows) {
    ServiceReport report = report_on(row);
    ++counts[report.health];
    sorted.emplace_back(report.health, &row);
    if (report.problem.empty()) continue;
    problems.push_back({"service", row.record.name, std::move(report.problem), true});
  }
  std::ranges::stable_sort(sorted, {}, &std::pair<ServiceHealth, wire::ServiceRow*>::first);
  wire::ServiceRows worst;
  for (const auto& [health, row] : sorted) {
    if (worst.rows.size() < services_shown) worst.rows.push_back(std::move(*row));
  }
  write_counts(out, "services",
               {{"total", services.rows.size()},
                {"broken", counts[ServiceHealth::broken]},
                {"troubled", counts[ServiceHealth::troubled]},
                {"deploying", counts[ServiceHealth::deploying]}});
  out.key("worst_services");
  out.open_array();
  const operators::Listing list = operators::list_of(worst, WallTime());
  for (std::size_t i = 0; i < list.size(); ++i) out.raw(list.json_row(i));
  out.close_array();
}

void add_certificate_problems(const operators::View& view, const wire::MasterStatus& masters,
                              std::vector<Problem>& problems) {
  const auto check = [&](std::string_view kind, const std::string& id, const auto& expiry) {
    if (!expiry || !expiry->is_due) return;
    problems.push_back(
        {kind, id, expiry_text(*expiry, view.live.at), expiry->expires_at <= view.live.at});
  };
  for (const wire::MasterRow& master : masters.members)
    check("master", std::to_string(master.id.value()), master.certificate);
  for (const auto& [id, process] : view.live.processes)
    check("agent", id.value(), process.certificate);
}

// The worst come first.
void write_problems(JsonWriter& out, std::vector<Problem> problems) {
  std::ranges::stable_sort(problems, std::ranges::greater(), &Problem::blocks);
  out.field("problems_total", problems.size());
  problems.resize(std::min(problems.size(), problems_shown));
  out.key("problems");
  out.open_array();
  for (const Problem& problem : problems) {
    out.open_object();
    out.field("kind", problem.kind);
    out.field("id", problem.id);
    out.field("message", problem.message);
    out.field("blocks", problem.blocks);
    out.close_object();
  }
  out.close_array();
}

}  // namespace

std::string overview_json(const operators::View& view, const wire::MasterStatus& masters,
                          const registry::CallerRights& rights) {
  const operators::AgentsOfView all_agents(view);
  const Agents& agents = all_agents.all();
  std::string text;
  JsonWriter out(text);
  out.open_object();
  std::vector<Problem> problems;
  write_services(out, operators::answer(wire::GetServices{}, view, rights).get<wire::ServiceRows>(),
                 problems);
  for (const wire::MasterRow& master : masters.members) {
    if (master.reachable) continue;
    problems.push_back({"master", std::to_string(master.id.value()), "not reachable", true});
  }
  for (const operators::AgentOfView& agent : agents) {
    const std::string& id = agent.record->id.value();
    const bool is_gone = agent.record->state == AgentRecord::State::gone;
    if (!agent.is_connected && !is_gone) {
      problems.push_back({"agent", id, "not connected", true});
    }
    if (agent.problems == nullptr) continue;
    for (const wire::AgentProblem& one : *agent.problems) {
      problems.push_back({"agent", id, one.message, one.blocks_launches});
    }
  }
  add_certificate_problems(view, masters, problems);

  Counts frameworks = {{"total", 0}, {"connected", 0}};
  for (const auto& [id, framework] : view.state.frameworks) {
    const bool is_removed = framework.state == FrameworkRecord::State::removed;
    if (is_removed || !rights.allows(Right::view, registry::object_of(framework))) continue;
    ++frameworks["total"];
    if (std::ranges::binary_search(view.live.frameworks, id)) ++frameworks["connected"];
  }
  Counts jobs = {{"active", 0}, {"stopping", 0}, {"succeeded", 0}, {"failed", 0}, {"stopped", 0}};
  std::vector<const JobRecord*> failed;
  for (const auto& [id, job] : view.state.jobs) {
    if (!rights.allows(Right::view, registry::object_of(job.spec))) continue;
    ++jobs[to_string(job.state)];
    if (job.state == JobState::failed) failed.push_back(&job);
  }
  std::ranges::sort(failed, std::ranges::greater(), &JobRecord::ended_at);
  for (const JobRecord* job : failed) {
    problems.push_back({"job", job->spec.id.value(), job->message});
  }
  Counts tasks;
  std::string_view state;
  std::uint64_t* count = nullptr;  // That of `state`; most tasks have the state of the last one.
  operators::TasksOfView(view, rights).each({}, [&](const operators::KnownTask& task) {
    // A task that had to make room for others has not failed.
    const bool is_evicted =
        task.status->state == TaskState::failed && task.status->reason == "evicted";
    const std::string_view its = is_evicted ? "evicted" : state_of(task);
    if (its.data() != state.data()) {
      state = its;
      count = &tasks[its];
    }
    ++*count;
    return true;
  });

  out.field("position", view.state.applied.value());
  write_counts(out, "agents", count_agents(agents));
  write_counts(out, "frameworks", frameworks);
  write_counts(out, "jobs", jobs);
  write_counts(out, "tasks", tasks);
  write_resources(out, agents);
  write_masters(out, masters);
  write_problems(out, std::move(problems));
  out.close_object();
  return text;
}

}  // namespace cluster::gateway
