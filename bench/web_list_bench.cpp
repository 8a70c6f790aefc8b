// Measures what an open page of the web UI costs a master: the processor time of one answer, with
// many agents and tasks.
//
//   web_list_bench [AGENTS] [TASKS]      (10000 100000)
//
// Prints one JSON line for each figure.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <string>

#include "api/model/format.hpp"
#include "node/gateway/web/lists/lists.hpp"
#include "node/gateway/web/lists/overview.hpp"

using namespace cluster;

namespace {

AgentId agent_of(std::uint32_t i) { return AgentId("agent-" + std::to_string(100'000 + i)); }

constexpr std::uint32_t services = 100;
constexpr WallTime begin{std::chrono::hours(1)};

void apply(ClusterState& state, const ClusterCommand& command) {
  for (const ClusterEvent& event : state.apply(state.applied().next(), command)) {
    if (event.kind != ClusterEvent::Kind::refused) continue;
    std::fprintf(stderr, "refused: %s\n", event.message.c_str());
    std::exit(1);
  }
}

// Adds a service with one version, whose instances run.
void add_service(ClusterState& state, const std::string& name, std::uint32_t instances,
                 std::uint32_t agents) {
  const Resources resources = *Resources::parse("cpus:0.5;mem:128");
  StageSpec stage{.name = "main", .instances = instances, .resources = resources};
  stage.command.argv = {"true"};
  const JobId job(name + ".1");
  const ServiceRecord service{.name = name,
                              .instances = instances,
                              .current = 1,
                              .versions = {{.number = 1, .job = job.value()}}};
  apply(state, SetDocument{.name = document_of_service(name),
                           .value = Bytes(to_json(service)),
                           .jobs = {{.id = job,
                                     .name = name,
                                     .kind = JobKind::service,
                                     .stages = {stage},
                                     .service = name,
                                     .version = 1}},
                           .at = begin});
  apply(state, SetInstances{.job = job, .ranges = {{.count = instances}}, .at = begin});
  for (std::uint32_t i = 0; i < instances; ++i) {
    const TaskId task(job.value() + ".main." + std::to_string(i) + ".1");
    apply(state, LaunchTask{{.key = {jobs_framework(), task},
                             .agent = agent_of(i % agents),
                             .name = "main",
                             .resources = resources,
                             .job = JobRef{.job = job, .stage = 0, .index = i, .attempt = 1}}});
  }
}

// Half of the tasks are instances of services.
void fill(ClusterState& state, std::uint32_t agents, std::uint32_t tasks) {
  apply(state, RaiseFormat{.format = registry::format_newest()});
  const Resources machine = *Resources::parse("cpus:64;mem:262144;disk:1000000");
  for (std::uint32_t i = 0; i < agents; ++i) {
    apply(state, RegisterAgent{{.id = agent_of(i),
                                .hostname = "host-" + std::to_string(i),
                                .endpoint = {"10.0.0.1", 6000},
                                .total = machine}});
  }
  const FrameworkId framework("f");
  apply(state, RegisterFramework{{.id = framework, .name = "marathon"}});
  const Resources resources = *Resources::parse("cpus:0.5;mem:128");
  for (std::uint32_t i = 0; i < tasks / 2; ++i) {
    apply(state, LaunchTask{{.key = {framework, TaskId("web." + std::to_string(i))},
                             .agent = agent_of(i % agents),
                             .name = "web",
                             .resources = resources}});
  }
  apply(state, RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
  for (std::uint32_t i = 0; i < services; ++i) {
    add_service(state, "service-" + std::to_string(i), tasks / 2 / services, agents);
  }
}

double processor_seconds() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

// Reports the best of five runs.
void measure(const char* name, const std::function<std::size_t()>& work) {
  double best = 1e9;
  std::size_t bytes = 0;
  for (int i = 0; i < 5; ++i) {
    const double begun = processor_seconds();
    bytes = work();
    best = std::min(best, processor_seconds() - begun);
  }
  std::printf("{\"name\":\"%s\",\"cpu_ms\":%.2f,\"bytes\":%zu}\n", name, best * 1e3, bytes);
}

}  // namespace

int main(int argc, char** argv) {
  const auto number = [&](int i, std::uint32_t otherwise) {
    return argc > i ? static_cast<std::uint32_t>(std::atoi(argv[i])) : otherwise;
  };
  ClusterState state;
  fill(state, number(1, 10'000), number(2, 100'000));
  measure("master_thread", [&] { return state.view().tasks.size(); });

  const operators::View view{.state = state.view()};
  const registry::CallerRights rights = registry::CallerRights::everything();
  const auto list = [&](const char* name, std::map<std::string, std::string> parameters) {
    return gateway::list_page(name, parameters, view, rights)->size();
  };
  measure("tasks", [&] { return list("tasks", {}); });
  measure("tasks_search", [&] { return list("tasks", {{"search", "99999"}}); });
  measure("tasks_search_host", [&] { return list("tasks", {{"search", "host-4711"}}); });
  measure("tasks_sort", [&] { return list("tasks", {{"sort", "id"}, {"order", "desc"}}); });
  measure("services", [&] { return list("services", {}); });
  measure("agents", [&] { return list("agents", {}); });
  measure("agents_map", [&] {
    return list("agents", {{"fields", "id,state,cpus,cpus_used,tasks"}, {"limit", "20000"}});
  });
  measure("overview", [&] { return gateway::overview_json(view, {}, rights).size(); });
}
