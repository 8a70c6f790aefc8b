// A cluster's state that changes as the planner's simulation says, and questions about it.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "master/controllers/services/plans/plan.hpp"
#include "master/controllers/services/plans/simulation.hpp"
#include "master/planner/explanation.hpp"
#include "tests/catch.hpp"

namespace cluster::planner {

using std::chrono::seconds;

inline Resources some(std::string_view text) { return Resources::parse(text).value(); }

inline JobSpec service_job(const std::string& name, std::uint32_t instances,
                           std::string_view need = "cpus:1;mem:100") {
  StageSpec stage{.name = "main", .instances = instances, .resources = some(need)};
  stage.command.shell = "serve";
  return {.id = JobId(name), .name = name, .kind = JobKind::service, .stages = {stage}};
}

struct PlannerWorld {
  PlannerWorld() {
    apply(state.raise_to_served());
    apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
  }

  void apply(const ClusterCommand& command) {
    position = position.next();
    for (const ClusterEvent& event : state.apply(position, command)) {
      INFO(event.message);
      REQUIRE(event.kind != ClusterEvent::Kind::refused);
    }
  }

  void add(const std::string& id, std::string_view total = "cpus:4;mem:1000",
           std::map<std::string, std::string> attributes = {}) {
    apply(RegisterAgent{{.id = AgentId(id),
                         .hostname = "host-" + id,
                         .total = some(total),
                         .attributes = std::move(attributes)}});
    live.agents.push_back(AgentId(id));
  }

  // Lets the simulated cluster run, and goes on from its state.
  void run(const std::function<void(Simulation&)>& change = {}) {
    Simulation simulation(state.view(), live, now);
    if (change) change(simulation);
    simulation.run();
    state = simulation.state();
    position = state.applied();
  }
  void submit(const JobSpec& job) {
    REQUIRE(problem_of(job).empty());
    now += seconds(1);
    apply(SubmitJob{job, now});
    run();
  }
  void deploy(const JobSpec& job, const ServiceSettings& settings = {}) {
    const auto known = services::find_service(state, job.name);
    const auto changed =
        services::deploy(state, known ? &known->record : nullptr,
                         {.job = job, .settings = settings}, {.by = "alice", .at = now});
    REQUIRE(changed);
    apply(SetDocument{.name = document_of_service(job.name),
                      .value = Bytes(to_json(changed->record)),
                      .replaces = known ? known->revision : 0,
                      .jobs = changed->jobs,
                      .at = now});
    run();
  }

  Result<wire::Explanation> why(const std::string& name, const registry::CallerRights& rights =
                                                             registry::CallerRights::everything()) {
    // The next leader's job scheduler says which tasks wait.
    jobs::JobCore core(state, Time(std::chrono::hours(1)), now, Logger());
    const std::vector<wire::TaskRow> waiting = core.pending(Time(std::chrono::hours(1))).rows;
    const ClusterView view = state.view();
    return explain({view, live, waiting, rights}, name);
  }
  wire::Explanation because(const std::string& name) {
    auto answer = why(name);
    if (!answer) FAIL(answer.error().context);
    return *std::move(answer);
  }

  Result<wire::PlanAnswer> plan(
      const wire::PlanRequest& request,
      const registry::CallerRights& rights = registry::CallerRights::everything()) {
    return planner::plan(state.view(), live, request, rights);
  }
  // Returns the rights of somebody who may do everything with this job or service, and nothing
  // else.
  registry::CallerRights rights_for(const std::string& job) {
    apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
    apply(SetGrant{{.principal = "bob", .job = job, .rights = {"admin"}}});
    return registry::AccessControl(state).rights_of({.name = "bob"});
  }
  // Returns the steps as "move web.main.0.2 a->b".
  std::vector<std::string> steps(const wire::PlanRequest& request) {
    auto answer = plan(request);
    if (!answer) FAIL(answer.error().context);
    summary = answer->summary;
    std::vector<std::string> lines;
    for (const wire::PlannedStep& step : answer->steps) {
      std::string line = step.action + " " + step.task;
      if (!step.from.empty() || !step.to.empty()) line += " " + step.from + "->" + step.to;
      lines.push_back(std::move(line));
    }
    return lines;
  }

  ClusterState state;
  Position position;
  master::LiveView live;
  WallTime now{std::chrono::hours(24 * 365 * 50)};
  std::string summary;
};

}  // namespace cluster::planner
