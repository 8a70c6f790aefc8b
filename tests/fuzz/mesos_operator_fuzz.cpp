// link: cluster::operator_api
// runs: 3000
// No request of a Mesos tool and no stored task harms the process: paths, forms, calls in both
// formats, compressed bodies, and specs whose data is anything.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "adapters/operator_api/agent/executor_messages.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "adapters/operator_api/compressed_body.hpp"
#include "adapters/operator_api/master/master_changes.hpp"
#include "adapters/operator_api/page_response.hpp"
#include "adapters/operator_api/paths.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "agentlib/executor/executor_tokens.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "master/operator/requests/maintenance_rules.hpp"

namespace {

using namespace cluster;

void read_path(std::string_view text) {
  static constexpr std::array<std::string_view, 2> endpoints = {"/state", "/files/read"};
  const std::string_view found = gateway::find_endpoint(text, "/master", endpoints);
  CLUSTER_CHECK(found.empty() || text.find(found) != std::string_view::npos,
                "an endpoint is a part of the path");
  gateway::HttpRequest request;
  request.parameters["jsonp"] = std::string(text);
  static_cast<void>(gateway::page_response(request, "{}"));
}

template <class Call>
bool read_request(std::string_view body, mesos::Format format, Call& call) {
  const gateway::HttpRequest request{
      .method = "POST",
      .headers = {{"content-type", std::string(mesos::media_type(format))}},
      .body = std::string(body)};
  return !gateway::read_call(request, call) && gateway::problem_of_parts(call).empty();
}

void store_maintenance(const ClusterState& state, const wire::AdminBody& request) {
  const auto* change = request.get_if<wire::ChangeMaintenance>();
  if (change == nullptr) return;
  const auto windows = operators::windows_after(state, *change, WallTime());
  if (!windows) return;
  const auto stored = parse_maintenance_schedule(to_json(MaintenanceSchedule{.windows = *windows}));
  CLUSTER_CHECK(stored && stored->newer.empty(), "a valid schedule can be stored");
}

void read_calls(std::string_view body, mesos::Format format) {
  static const ClusterState state;
  mesos::master::Call of_master;
  if (read_request(body, format, of_master)) {
    const gateway::Changes changes = gateway::changes_of(of_master, state);
    CLUSTER_CHECK(changes.status < 400 || !changes.problem.empty(), "a refusal says why");
    for (const wire::AdminBody& one : changes.requests) store_maintenance(state, one);
  }
  mesos::executor::Call of_executor;
  if (!read_request(body, format, of_executor)) return;
  const TaskKey executor{FrameworkId("f"), TaskId("e")};
  static_cast<void>(gateway::subscription_of(executor, of_executor, {}));
  const mesos::TaskStatus& status = of_executor.update().status();
  if (gateway::problem_of_update(of_executor, status).empty()) {
    CLUSTER_CHECK(gateway::update_of(of_executor, status, {}).id.size() == 16, "it has a UUID");
  }
}

void read_compressed(std::string_view bytes) {
  gateway::HttpRequest request{.headers = {{"content-encoding", "gzip"}},
                               .body = std::string(bytes)};
  const auto refused = gateway::decompress_body(request);
  CLUSTER_CHECK(refused ? refused->status >= 400 : request.headers.empty(),
                "a body is read once, or refused");
}

void read_specs(std::string_view bytes) {
  static_cast<void>(gateway::read_submitted({}, Bytes(bytes)));
  TaskSpec spec{.id = TaskId("t")};
  spec.data = Bytes(bytes);
  spec.settings.is_executor = bytes.size() % 2 == 0;
  const auto submitted = gateway::read_submitted({FrameworkId("f"), spec.id}, wire::encode(spec));
  CLUSTER_CHECK(submitted.executor.has_value() == spec.settings.is_executor,
                "an executor is recognised whatever its data is");
}

void read_executor_token(std::string_view text) {
  const TaskKey named = agentlib::executor_in_token("cluster_executor." + std::string(text));
  CLUSTER_CHECK(
      agentlib::executor_in_token(agentlib::make_executor_token(named, "secret")) == named,
      "a token names its executor");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  read_path(input);
  read_calls(input, mesos::Format::json);
  read_calls(input, mesos::Format::protobuf);
  read_specs(input);
  static_cast<void>(parse_maintenance_schedule(input));
  read_executor_token(input);
  read_compressed(input);
  return 0;
}
