// link: cluster::chronos
// runs: 20000
// Whatever a client sends to Chronos' API is planned or refused without harm, and a job that is
// accepted can be created.
//
// The first line of an input is the path, the rest the body.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "adapters/chronos/changes.hpp"
#include "adapters/chronos/reading.hpp"
#include "base/check.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  const std::size_t end = std::min(text.find('\n'), text.size());
  const std::string path = "/v1/scheduler/" + text.substr(0, end);
  const std::string body = text.substr(end);
  static const ClusterState state;
  for (const char* method : {"POST", "PUT", "DELETE"}) {
    const gateway::HttpRequest request{.method = method, .path = path, .body = body};
    const chronos::RequestPath read = chronos::read_path(path);
    static_cast<void>(chronos::schedule_of_request(request, read));
    const chronos::Plan plan =
        chronos::plan_request(state, request, read, WallTime(std::chrono::hours(500'000)));
    if (const auto* response = std::get_if<gateway::HttpResponse>(&plan)) {
      CLUSTER_CHECK(response->status >= 400 && !response->body.empty(), "a refusal says why");
      continue;
    }
    const auto& requests = std::get<chronos::Changes>(plan).requests;
    CLUSTER_CHECK(!requests.empty(), "without schedules, only new ones are accepted");
  }
  const auto note = json::parse_json(body);
  ScheduleRecord record{.name = "a", .notes = {{chronos::job_note, body}}};
  static_cast<void>(chronos::job_of_schedule(record));
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"job/a b\n", "task/kill/a\n", "dependency\n{\"name\": \"a\", \"parents\": [\"b\"]}",
          R"(iso8601
{"name": "a b", "command": "c", "schedule": "R5/2026-01-01T00:00:00.000+01:00/P1DT2H",
 "scheduleTimeZone": "UTC", "container": {"type": "docker", "image": "d", "network": "USER",
 "networkName": "e", "parameters": [{"key": "env", "value": "F=1"}]}, "cpus": "0.5", "retries": 3,
 "constraints": [["g", "LIKE", "h.*"]], "fetch": [{"uri": "http://i/j.tar", "extract": true}],
 "environmentVariables": [{"name": "K", "value": true}], "disabled": true})"};
}
