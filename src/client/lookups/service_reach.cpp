#include "client/lookups/service_reach.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include "api/lists/reach.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/random.hpp"
#include "base/task/check_label.hpp"
#include "base/task/task_needs.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/ingress_routes.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t agents_asked_max = 100;
constexpr Duration names_patience = std::chrono::seconds(3);

// Tasks that want to reach a service.
struct ServiceClient {
  std::string name{};  // As `allow_from` knows them.
  TaskSettings settings{};
  std::set<AgentId> agents{};  // Where they run.
  std::vector<wire::TaskRow> tasks{};
};

std::string client_name_of(const JobSpec& job) {
  return job.name.empty() ? job.id.value() : job.name;
}

Op<ServiceClient> find_service_client(Call call, std::string name) {
  ServiceClient found;
  const auto whole = co_await find_whole_job(call, name);
  if (whole) {
    const JobSpec& job = whole->spec;
    found.name = client_name_of(job);
    found.settings = job.stages.front().settings;
    const wire::SearchTasks tasks_request{.job = job.id, .ended = false};
    const auto tasks = co_await select_tasks(call, tasks_request);
    if (!tasks) co_return tasks.error();
    for (const wire::TaskRow& row : tasks->rows) {
      if (row.agent.empty()) continue;
      found.agents.insert(row.agent);
      found.tasks.push_back(row);
    }
    co_return found;
  }
  if (whole.error().code != Errc::not_found) co_return whole.error();
  const auto task = co_await find_task(call, name);
  if (!task && !is_lookup_miss(task.error())) co_return task.error();
  if (!task || !task->job) {
    co_return Error{Errc::not_found, "--from names no service, job or task of a job: " + name};
  }
  const wire::GetJob answer_request{.job = task->job->job};
  auto answer = co_await call.ask<wire::JobAnswer>(answer_request);
  if (!answer) co_return std::move(answer).error();
  found.name = client_name_of(answer->job.spec);
  found.settings = answer->job.spec.stages[task->job->stage].settings;
  found.agents.insert(task->agent);
  found.tasks.push_back(*task);
  co_return found;
}

// Returns what the masters know about the ways to a service.
Op<operators::ReachFacts> find_reach(Call call, std::string name) {
  const wire::GetServices services_request{.name = name};
  auto services = co_await call.ask<wire::ServiceRows>(services_request);
  if (!services) co_return std::move(services).error();
  operators::ReachFacts facts{.service = name};
  std::string job = name;
  if (!services->rows.empty()) {
    const ServiceRecord& record = services->rows.front().record;
    const std::uint32_t serving =
        record.current != 0 || !record.deployment ? record.current : record.deployment->to;
    const ServiceVersion* version = find_version(record, serving);
    if (version != nullptr) job = version->job;
  }
  const auto whole = co_await find_whole_job(call, job);
  if (!whole) co_return whole.error();
  const JobSpec& spec = whole->spec;
  if (spec.kind != JobKind::service) {
    co_return Error{Errc::invalid_argument, name + " is a batch, which has no clients"};
  }
  facts.network = spec.stages.front().settings.network;
  facts.allow_from = spec.stages.front().settings.allow_from;
  const wire::GetInstances instances_request{.service = name};
  auto instances = co_await call.ask<wire::InstanceRows>(instances_request);
  if (!instances) co_return std::move(instances).error();
  facts.instances = std::move(instances->rows);
  auto routes = co_await list_ingress_routes(call, name);
  if (!routes) co_return std::move(routes).error();
  facts.routes = *std::move(routes);
  if (facts.network.mode != NetworkMode::cluster) co_return facts;
  const std::string own(project_of_name(name).empty() ? default_project : project_of_name(name));
  const auto project = co_await get_project(call, own);
  if (project) facts.allowed_projects = project->allow_from;
  co_return facts;
}

// Adds what agents know. `where`: only these; empty: all.
Op<operators::ReachFacts> with_agents_names(Call call, std::set<AgentId> where,
                                            operators::ReachFacts facts) {
  const wire::GetAgents get{};
  const auto rows = co_await call.ask<wire::AgentRows>(get);
  if (!rows) co_return facts;
  std::vector<const wire::AgentRow*> agents;
  std::vector<Response<wire::NameRows>> responses;
  for (const wire::AgentRow& row : rows->rows) {
    const bool is_meant = where.empty() || where.contains(row.record.id);
    if (!row.connected || !is_meant || agents.size() == agents_asked_max) continue;
    agents.push_back(&row);
    responses.push_back(call.ask_agent<wire::NameRows>(
        {row.record.id, row.record.endpoint}, wire::GetNames{facts.service}, names_patience));
  }
  for (std::size_t i = 0; i < agents.size(); ++i) {
    const wire::AgentRow& agent = *agents[i];
    Response<wire::NameRows> response = std::move(responses[i]);
    auto answer = co_await response;
    // Agents that are unreachable, and those that the user may not ask, say nothing.
    if (!answer) continue;
    // Only root can run tasks as other users.
    facts.agents.push_back({.agent = agent.record.id.value(),
                            .hostname = agent.record.hostname,
                            .rows = std::move(answer->rows),
                            .is_root = unmet_need({"user"}, agent.features).empty(),
                            .why_no_allow_from = unmet_need({"allow_from"}, agent.features),
                            .can_connect = std::ranges::count(agent.features, "network.cluster",
                                                              &AgentFeature::name) > 0});
  }
  co_return facts;
}

struct TestConnection {
  wire::TaskRow task{};
  std::string address{};
  std::string port{};
};

// Prefers a task on a machine without an instance, since more can go wrong there.
std::optional<TestConnection> choose_connection(const ServiceClient& client,
                                                const operators::ReachFacts& facts) {
  const std::uint16_t port = operators::first_tcp_port(facts.network);
  std::optional<TestConnection> chosen;
  for (const wire::TaskRow& task : client.tasks) {
    const auto agent =
        std::ranges::find(facts.agents, task.agent.value(), &operators::NamesOfAgent::agent);
    if (port == 0 || agent == facts.agents.end() || !agent->can_connect) continue;
    const auto name = std::ranges::find(agent->rows, facts.service, &wire::NameRow::service);
    if (name == agent->rows.end() || task.status.state != TaskState::running) continue;
    chosen = TestConnection{.task = task, .address = name->address, .port = std::to_string(port)};
    if (std::ranges::count(facts.instances, agent->agent, &wire::InstanceRow::agent) == 0) break;
  }
  return chosen;
}

// Returns why the connection has failed, or an empty text. Fails if it could not be tried.
Op<std::string> try_connection(Call call, TestConnection test) {
  const admin::AgentTarget agent{test.task.agent, test.task.agent_endpoint};
  const wire::StartExec start{.session = system_random(),
                              .framework = test.task.key.framework,
                              .task = test.task.key.task,
                              .kind = wire::ExecKind::connect,
                              .arguments = {test.port, test.address}};
  auto started = co_await call.ask_agent<wire::Done>(agent, start, names_patience);
  if (!started) co_return std::move(started).error();
  std::string failure;
  for (int reads = 0; reads < 5; ++reads) {
    const wire::ReadExec read{
        .session = start.session, .output = failure.size(), .wait = names_patience};
    auto part = co_await call.ask_agent<wire::ExecOutput>(agent, read, 2 * names_patience);
    if (!part) co_return std::move(part).error();
    failure += std::string_view(part->output.view());
    if (!part->ended) continue;
    const wire::ControlExec close{.session = start.session, .close = true};
    [[maybe_unused]] const auto closed =
        co_await call.ask_agent<wire::Done>(agent, close, names_patience);
    if (part->exit != TaskExit()) co_return Error{Errc::failed, part->problem};
    co_return failure;
  }
  co_return Error{Errc::timed_out, "the agent has not finished it"};
}

// Returns a failed probe between an agent of the client and one of the service, or an empty text.
std::string find_broken_path(const wire::AgentRows& agents, const ServiceClient& client,
                             const operators::ReachFacts& facts) {
  const auto leads = [&](const std::string& from, const std::string& to) {
    return std::ranges::any_of(facts.instances, [&](const wire::InstanceRow& instance) {
      const bool is_from = from.empty()
                               ? client.agents.size() > client.agents.count(AgentId(instance.agent))
                               : client.agents.contains(AgentId(from));
      return is_from && instance.agent != from && (to.empty() || instance.agent == to);
    });
  };
  for (const wire::AgentRow& row : agents.rows) {
    const std::string& id = row.record.id.value();
    for (const AgentProblem& problem : row.problems) {
      // A problem without a peer concerns all other agents.
      if (problem.kind == wire::problem_network &&
          (leads(id, problem.peer) || leads(problem.peer, id)))
        return "on agent " + id + ", " + problem.message;
    }
  }
  return {};
}

Explanation judge_reach(const std::string& from, const ServiceClient& tasks,
                        const operators::ReachFacts& facts) {
  const std::string& service = facts.service;
  std::string why = operators::why_not_allowed(tasks.name, facts);
  if (why.empty()) why = operators::why_isolated(tasks.settings, facts);
  if (!why.empty()) {
    return Explanation{.summary = service + " refuses " + from + ": " + why,
                       .reasons = operators::describe_reach(facts),
                       .changes = {}};
  }
  why = operators::why_without_name(tasks.settings, facts);
  const bool has_ready = std::ranges::any_of(facts.instances, &wire::InstanceRow::is_ready) ||
                         (facts.network.route_unready && !facts.instances.empty());
  if (why.empty() && !has_ready) why = "no instance is ready";
  return Explanation{
      .summary = from + (why.empty() ? " reaches " + service
                                     : " does not reach " + service + " by its name: " + why),
      .reasons = operators::describe_reach(facts),
      .changes = {}};
}

}  // namespace

Op<Explanation> explain_reach(Call call, std::string from, std::string service) {
  auto facts = co_await find_reach(call, service);
  if (!facts) co_return facts.error();
  Result<ServiceClient> tasks = ServiceClient();
  if (!from.empty()) tasks = co_await find_service_client(call, from);
  if (!tasks) co_return tasks.error();
  if (from.empty() || !tasks->agents.empty())
    facts = co_await with_agents_names(call, tasks->agents, *std::move(facts));
  if (auto ended = call.ended()) co_return *ended;
  if (from.empty()) co_return Explanation{.reasons = operators::describe_reach(*facts)};
  Explanation verdict = judge_reach(from, *tasks, *facts);
  if (!verdict.summary.starts_with(from + " reaches ")) co_return verdict;
  if (facts->network.mode == NetworkMode::cluster) {
    const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
    const std::string broken = agents ? find_broken_path(*agents, *tasks, *facts) : "";
    if (!broken.empty()) {
      verdict.summary = from + " does not reach " + facts->service + " reliably: " + broken;
      co_return verdict;
    }
  }
  const auto test = choose_connection(*tasks, *facts);
  Result<std::string> failure = Error{Errc::unsupported,
                                      "that needs a running client on an up-to-date agent, and a "
                                      "TCP port in the service's job file"};
  if (test) failure = co_await try_connection(call, *test);
  if (!failure) {
    verdict.reasons.push_back("no connection was tried: " + failure.error().context);
    co_return verdict;
  }
  const std::string attempt = "a connection from " + test->task.key.task.value() + " on " +
                              test->task.hostname + " to port " + test->port;
  if (failure->empty()) {
    verdict.reasons.push_back(attempt + " succeeded");
    co_return verdict;
  }
  verdict.summary =
      from + " does not reach " + facts->service + ": " + attempt + " failed: " + *failure;
  if (!facts->allow_from.empty() && facts->network.mode != NetworkMode::cluster) {
    verdict.reasons.push_back(
        "allow_from refuses other machines if the network between them changes DSCP; the network "
        "mode \"cluster\" does not depend on DSCP");
  }
  co_return verdict;
}

Op<std::string> inspect_listeners(Call call, wire::TaskRow task, std::string ports) {
  return try_connection(
      std::move(call),
      {.task = std::move(task), .address = listeners_argument, .port = std::move(ports)});
}

}  // namespace cluster::calls
