#include "node/gateway/web/lists/overview.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

#include "api/lists/lists.hpp"
#include "api/rules/schedule_health.hpp"
#include "base/certificate_expiry.hpp"
#include "master/history/trouble.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "master/operator/queries/view_counts.hpp"
#include "master/state/access_objects.hpp"
#include "node/gateway/web/lists/service_health.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct OverviewResponse {
  using Counts = std::map<std::string_view, std::uint64_t>;
  struct Problem {
    std::string_view kind;
    std::string id;
    std::string message;
    bool blocks = false;
    std::string name{};  // The host name of an agent; otherwise the id.
  };
  struct Amount {
    std::string_view name;
    double total = 0;
    double used = 0;
    double measured = 0;  // See `ResourceUtilization` for these three.
    double reclaimable = 0;
    double reclaimed = 0;
  };
  struct Master : wire::MasterRow {
    bool leads;
  };

  std::uint64_t position = 0;
  Counts services, agents, frameworks, jobs, tasks;
  std::vector<RawJson> worst_services;
  std::vector<Amount> resources;
  std::vector<Master> masters;
  std::size_t problems_total = 0;
  std::vector<Problem> problems;
};

namespace {

constexpr std::size_t problems_shown = 100;
constexpr std::size_t services_shown = 8;

using Problem = OverviewResponse::Problem;
using Counts = OverviewResponse::Counts;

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

std::vector<OverviewResponse::Amount> total_resources(const Agents& agents) {
  using Amount = OverviewResponse::Amount;
  std::map<std::string_view, Amount> amounts;
  for (const operators::AgentOfView& agent : agents) {
    if (!agent.is_connected) continue;
    const ResourceUtilization use = agent.utilization();
    for (const auto& [name, value] : agent.record->total.values()) {
      const auto* scalar = std::get_if<Scalar>(&value);
      if (scalar == nullptr) continue;
      Amount& amount = amounts[name];
      amount.total += scalar->to_double();
      amount.used += agent.reserved(name).to_double();
      amount.name = name;
      amount.measured += use.measured.scalar(name).to_double();
      amount.reclaimable += use.reclaimable.scalar(name).to_double();
      amount.reclaimed += use.reclaimed.scalar(name).to_double();
    }
  }
  std::vector<Amount> totals;
  for (const auto& [name, amount] : amounts) totals.push_back(amount);
  return totals;
}

// Adds the numbers of services, their problems and the worst of them.
void summarize_services(const operators::View& view, const registry::CallerRights& rights,
                        OverviewResponse& overview) {
  const bool sees_all = rights.allows(Right::view, {});
  const auto services = documents::services.all(view.state);
  const std::vector<wire::VersionCount> none;
  std::vector<std::pair<ServiceHealth, std::size_t>> sorted;
  std::map<ServiceHealth, std::uint64_t> counts;
  for (std::size_t i = 0; i < services.size(); ++i) {
    const ServiceRecord& service = *services[i];
    if (!sees_all && !rights.allows(Right::view, registry::object_of(view.state, service)))
      continue;
    const auto known = view.services.find(service.name);
    ServiceReport report = report_on(service, known == view.services.end() ? none : known->second,
                                     trouble::crash_loop_of(view.state, service));
    ++counts[report.health];
    sorted.emplace_back(report.health, i);
    if (report.problem.empty()) continue;
    overview.problems.push_back({"service", service.name, std::move(report.problem), true});
  }
  std::ranges::sort(sorted);
  wire::ServiceRows worst;
  for (std::size_t i = 0; i < sorted.size() && i < services_shown; ++i) {
    const wire::GetServices get{.name = services[sorted[i].second]->name};
    auto found = operators::answer(get, view, rights).get<wire::ServiceRows>();
    std::ranges::move(found.rows, std::back_inserter(worst.rows));
  }
  overview.services = {{"total", sorted.size()},
                       {"broken", counts[ServiceHealth::broken]},
                       {"troubled", counts[ServiceHealth::troubled]},
                       {"deploying", counts[ServiceHealth::deploying]}};
  const operators::Listing list = operators::list_of(worst, WallTime());
  for (std::size_t i = 0; i < list.size(); ++i)
    overview.worst_services.push_back({list.json_row(i)});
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

void add_schedule_problems(const operators::View& view, const registry::CallerRights& rights,
                           std::vector<Problem>& problems) {
  for (const auto& record : documents::schedules.all(view.state)) {
    std::string problem = schedules::health_of(*record, view.state.jobs).problem;
    if (!problem.empty() && rights.allows(Right::view, registry::object_of(*record)))
      problems.push_back({"schedule", record->name, std::move(problem)});
  }
}

const FieldTable<OverviewResponse::Amount>& resource_total_table() {
  using Row = OverviewResponse::Amount;
  static const auto& table = *new FieldTable<Row>(
      "ResourceTotal", "One resource of the connected agents. `used` is what tasks have reserved.",
      {{"name", &Row::name},
       {"total", &Row::total},
       {"used", &Row::used},
       {"measured", &Row::measured},
       {"reclaimable", &Row::reclaimable},
       {"reclaimed", &Row::reclaimed}});
  return table;
}

const FieldTable<OverviewResponse::Master>& master_summary_table() {
  using Row = OverviewResponse::Master;
  static const auto& table =
      *new FieldTable<Row>("MasterSummary", "A master, as the leader sees it.",
                           {{"id", [](const Row& row) { return row.id.value(); }},
                            {"endpoint", &Row::endpoint},
                            {"reachable", &Row::reachable},
                            {"leads", &Row::leads}});
  return table;
}

const FieldTable<Problem>& overview_problem_table() {
  using Row = Problem;
  static const auto& table = *new FieldTable<Row>(
      "OverviewProblem", "A problem of a service, master, agent, schedule or job.",
      {{"kind", &Row::kind},
       {"id", &Row::id},
       {"name", &Row::name},
       {"message", &Row::message},
       {"blocks", &Row::blocks}});
  return table;
}

}  // namespace

const FieldTable<OverviewResponse>& overview_table() {
  using Row = OverviewResponse;
  static const auto& table =
      *new FieldTable<Row>("Overview", "Counts by state, and what needs attention first.",
                           {{"services", &Row::services},
                            {"worst_services", &Row::worst_services, SchemaType{"[ServiceRow]"}},
                            {"position", &Row::position},
                            {"agents", &Row::agents},
                            {"frameworks", &Row::frameworks},
                            {"jobs", &Row::jobs},
                            {"tasks", &Row::tasks},
                            {"resources", &Row::resources, resource_total_table()},
                            {"masters", &Row::masters, master_summary_table()},
                            {"problems_total", &Row::problems_total},
                            {"problems", &Row::problems, overview_problem_table()}});
  return table;
}

std::string overview_json(const operators::View& view, const wire::MasterStatus& masters,
                          const registry::CallerRights& rights) {
  const operators::AgentsOfView all_agents(view, rights);
  const Agents& agents = all_agents.all();
  OverviewResponse overview;
  std::vector<Problem>& problems = overview.problems;
  summarize_services(view, rights, overview);
  for (const wire::MasterRow& master : masters.members) {
    overview.masters.push_back({master, master.id == masters.leader});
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
  add_schedule_problems(view, rights, problems);

  Counts frameworks = {{"total", 0}, {"connected", 0}};
  for (const auto& [id, framework] : view.state.frameworks) {
    const bool is_removed = framework.state == FrameworkRecord::State::removed;
    if (is_removed || !rights.allows(Right::view, registry::object_of(framework))) continue;
    ++frameworks["total"];
    if (std::ranges::binary_search(view.live.frameworks, id)) ++frameworks["connected"];
  }
  Counts jobs = {{"active", 0}, {"stopping", 0}, {"succeeded", 0}, {"failed", 0}, {"stopped", 0}};
  operators::JobTally tally = operators::tally_jobs(view, rights);
  for (const auto& [state, count] : tally.stored) jobs[state] = count;
  std::ranges::sort(tally.failed, std::ranges::greater(), &JobRecord::ended_at);
  for (const JobRecord* job : tally.failed) {
    problems.push_back({"job", job->spec.id.value(), job->message});
  }
  Counts tasks = operators::count_launched_tasks(view, rights);
  if (tally.waiting_tasks > 0) tasks["waiting"] = tally.waiting_tasks;

  overview.position = view.state.applied.value();
  overview.agents = count_agents(agents);
  overview.frameworks = std::move(frameworks);
  overview.jobs = std::move(jobs);
  overview.tasks = std::move(tasks);
  overview.resources = total_resources(agents);
  // The worst problems come first.
  std::ranges::stable_sort(problems, std::ranges::greater(), &Problem::blocks);
  overview.problems_total = problems.size();
  problems.resize(std::min(problems.size(), problems_shown));
  for (Problem& problem : problems) {
    const AgentRecord* agent =
        problem.kind == "agent" ? view.state.agents.get(AgentId(problem.id)) : nullptr;
    problem.name = agent == nullptr ? problem.id : agent->hostname;
  }
  return overview_table().short_json(overview);
}

}  // namespace cluster::gateway
