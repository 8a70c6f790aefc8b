#include "services/service_reach.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "base/task/task_needs.hpp"
#include "job_finder.hpp"
#include "operator/queries/reach.hpp"
#include "tasks/agent_questions.hpp"
#include "tasks/task_finder.hpp"

namespace cluster::app {
namespace {

constexpr std::size_t agents_asked_max = 100;
constexpr Duration names_patience = std::chrono::seconds(3);

// Tasks that want to reach a service.
struct ServiceClient {
  std::string name{};  // As `allow_from` knows them.
  TaskSettings settings{};
  std::set<AgentId> agents{};  // Where they run.
};

std::string client_name_of(const JobSpec& job) {
  return job.name.empty() ? job.id.value() : job.name;
}

Result<ServiceClient> find_service_client(CliClient& client, const std::string& name) {
  auto tasks = client.ask<wire::TaskRows>(wire::GetTasks{.ended = false, .limit = 100'000});
  if (!tasks) return std::move(tasks).error();
  ServiceClient found;
  if (const auto whole = find_whole_job(client, name)) {
    const JobSpec& job = whole->spec;
    found.name = client_name_of(job);
    found.settings = job.stages.front().settings;
    for (const wire::TaskRow& row : tasks->rows) {
      if (row.job && row.job->job == job.id && !row.agent.empty()) found.agents.insert(row.agent);
    }
    return found;
  }
  const auto task = find_task(client, name);
  if (!task || !task->job) {
    return Error{Errc::not_found, "--from names no service, job or task of a job: " + name};
  }
  auto answer = client.ask<wire::JobAnswer>(wire::GetJob{.job = task->job->job});
  if (!answer) return std::move(answer).error();
  found.name = client_name_of(answer->job.spec);
  found.settings = answer->job.spec.stages.at(task->job->stage).settings;
  found.agents.insert(task->agent);
  return found;
}

// Returns what the masters know about the ways to a service.
Result<operators::ReachFacts> find_reach(CliClient& client, const std::string& name) {
  auto services = client.ask<wire::ServiceRows>(wire::GetServices{.name = name});
  if (!services) return std::move(services).error();
  operators::ReachFacts facts{.service = name};
  std::string job = name;
  if (!services->rows.empty()) {
    const ServiceRecord& record = services->rows.front().record;
    const std::uint32_t serving =
        record.current != 0 || !record.deployment ? record.current : record.deployment->to;
    const ServiceVersion* version = find_version(record, serving);
    if (version != nullptr) job = version->job;
    if (const ExposeSettings* expose = exposure_of(record)) facts.expose = *expose;
  }
  const auto whole = find_whole_job(client, job);
  if (!whole) return whole.error();
  const JobSpec& spec = whole->spec;
  if (spec.kind != JobKind::service) {
    return Error{Errc::invalid_argument, name + " is a batch, which has no clients"};
  }
  facts.network = spec.stages.front().settings.network;
  facts.allow_from = spec.stages.front().settings.allow_from;
  auto instances = client.ask<wire::InstanceRows>(wire::GetInstances{.service = name});
  if (!instances) return std::move(instances).error();
  facts.instances = std::move(instances->rows);
  return facts;
}

// Adds what agents know. `where`: only these; empty: all.
void add_names(CliClient& client, const std::set<AgentId>& where, operators::ReachFacts& facts) {
  auto rows = client.ask<wire::AgentRows>(wire::GetAgents{});
  if (!rows) return;
  std::vector<AgentRecord> agents;
  std::map<AgentId, std::vector<AgentFeature>> features;
  for (wire::AgentRow& row : rows->rows) {
    const bool is_meant = where.empty() || where.contains(row.record.id);
    if (row.connected && is_meant && agents.size() < agents_asked_max) {
      features[row.record.id] = std::move(row.features);
      agents.push_back(std::move(row.record));
    }
  }
  // Agents of an earlier version, and those that the user may not ask, say nothing.
  for (auto& [agent, answer] : ask_each<wire::NameRows>(
           client, std::move(agents), wire::GetNames{facts.service}, names_patience)) {
    if (!answer) continue;
    // Only root can run tasks as other users.
    facts.agents.push_back({.agent = agent.id.value(),
                            .hostname = agent.hostname,
                            .rows = std::move(answer->rows),
                            .is_root = unmet_need({"user"}, features[agent.id]).empty(),
                            .why_no_allow_from = unmet_need({"allow_from"}, features[agent.id])});
  }
}

}  // namespace

std::vector<std::string> ask_reach(CliClient& client, const std::string& service) {
  auto facts = find_reach(client, service);
  if (!facts) return {};
  add_names(client, {}, *facts);
  return operators::describe_reach(*facts);
}

Result<wire::Explanation> explain_reach(CliClient& client, const std::string& from,
                                        const std::string& service) {
  auto facts = find_reach(client, service);
  if (!facts) return std::move(facts).error();
  auto tasks = find_service_client(client, from);
  if (!tasks) return std::move(tasks).error();
  if (!tasks->agents.empty()) add_names(client, tasks->agents, *facts);
  if (const std::string why = operators::why_not_allowed(tasks->name, *facts); !why.empty()) {
    return wire::Explanation{.summary = service + " refuses " + from + ": " + why,
                             .reasons = operators::describe_reach(*facts),
                             .changes = {}};
  }
  std::string why = operators::why_without_name(tasks->settings, *facts);
  const bool has_ready = std::ranges::any_of(facts->instances, &wire::InstanceRow::is_ready);
  if (why.empty() && !has_ready) why = "no instance is ready";
  return wire::Explanation{
      .summary = from + (why.empty() ? " reaches " + service
                                     : " does not reach " + service + " by its name: " + why),
      .reasons = operators::describe_reach(*facts),
      .changes = {}};
}

}  // namespace cluster::app
