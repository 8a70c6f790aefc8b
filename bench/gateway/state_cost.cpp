#include "bench/gateway/state_cost.hpp"

#include <google/protobuf/arena.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <string>

#include "adapters/mesos/arena.hpp"
#include "adapters/mesos/codec.hpp"
#include "adapters/operator_api/master/master_messages.hpp"
#include "adapters/operator_api/master/old_pages.hpp"
#include "api/model/format.hpp"
#include "api/wire/spec_codec.hpp"

using namespace cluster;

namespace bench {
namespace {

AgentId agent_of(std::uint32_t i) { return AgentId("agent-" + std::to_string(100'000 + i)); }

Bytes task_spec_of(const std::string& id, const AgentId& agent, const Resources& resources) {
  mesos::TaskInfo info;
  info.set_name("web");
  info.mutable_task_id()->set_value(id);
  info.mutable_agent_id()->set_value(agent.value());
  info.mutable_command()->set_value("exec /usr/bin/server --port $PORT0");
  for (const char* key : {"team", "version"}) {
    mesos::Label& label = *info.mutable_labels()->add_labels();
    label.set_key(key);
    label.set_value("some value");
  }
  info.mutable_discovery()->set_visibility(mesos::DiscoveryInfo::CLUSTER);
  info.mutable_discovery()->set_name("web");
  TaskSpec spec{.id = TaskId(id), .name = "web", .resources = resources};
  spec.command.shell = info.command().value();
  spec.data = Bytes(info.SerializeAsString());
  return wire::encode(spec);
}

void fill(ClusterState& state, std::uint32_t agents, std::uint32_t tasks) {
  const auto apply = [&](const ClusterCommand& command) {
    for (const ClusterEvent& event : state.apply(state.applied().next(), command)) {
      if (event.kind != ClusterEvent::Kind::refused) continue;
      std::fprintf(stderr, "refused: %s\n", event.message.c_str());
      std::exit(1);
    }
  };
  apply(RaiseFormat{.format = registry::format_newest()});
  const Resources machine =
      *Resources::parse("cpus:64;mem:262144;disk:1000000;ports:[31000-32000]");
  for (std::uint32_t i = 0; i < agents; ++i) {
    apply(RegisterAgent{{.id = agent_of(i),
                         .hostname = "host-" + std::to_string(i),
                         .endpoint = {"10.0.0.1", 6000},
                         .total = machine}});
  }
  apply(RegisterFramework{{.id = FrameworkId("f"), .name = "marathon"}});
  const Resources resources = *Resources::parse("cpus:0.5;mem:128;ports:[31000-31000]");
  for (std::uint32_t i = 0; i < tasks; ++i) {
    const std::string id = "web." + std::to_string(i);
    apply(LaunchTask{{.key = {FrameworkId("f"), TaskId(id)},
                      .agent = agent_of(i % agents),
                      .name = "web",
                      .resources = resources,
                      .spec = task_spec_of(id, agent_of(i % agents), resources)}});
  }
}

double processor_seconds() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

// Reports the best of three runs.
void measure(const char* name, const std::function<std::size_t()>& work) {
  double best = 1e9;
  std::size_t bytes = 0;
  for (int i = 0; i < 3; ++i) {
    const double begun = processor_seconds();
    bytes = work();
    best = std::min(best, processor_seconds() - begun);
  }
  std::printf("{\"bench\":\"gateway_state\",\"part\":\"%s\",\"cpu_s\":%.4f,\"bytes\":%zu}\n", name,
              best, bytes);
}

}  // namespace

void measure_state(std::uint32_t agents, std::uint32_t tasks) {
  ClusterState state;
  fill(state, agents, tasks);
  const gateway::MasterFacts master{.id = "bench", .http = {"10.0.0.1", 5050}};

  measure("master_thread", [&] { return state.view().tasks.size(); });
  const operators::View view{.state = state.view()};
  measure("state", [&] { return state_page(gateway::ClusterIndex(view), master).size(); });
  measure("state_summary",
          [&] { return summary_page(gateway::ClusterIndex(view), master).size(); });
  for (mesos::Format format : {mesos::Format::json, mesos::Format::protobuf}) {
    const bool is_json = format == mesos::Format::json;
    measure(is_json ? "get_state_json" : "get_state_protobuf", [&] {
      google::protobuf::Arena arena;
      auto& response = cluster::mesos::create_in<gateway::MasterResponse>(arena);
      write(gateway::ClusterIndex(view), *response.mutable_get_state());
      return mesos::encode(response, format).size();
    });
  }
}

}  // namespace bench
