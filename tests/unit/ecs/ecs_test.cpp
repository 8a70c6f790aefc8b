#include <utility>

#include "adapters/ecs/definition/placement.hpp"
#include "adapters/ecs/descriptions.hpp"
#include "adapters/ecs/expiry.hpp"
#include "adapters/ecs/launch.hpp"
#include "adapters/ecs/signature.hpp"
#include "cluster/text.hpp"
#include "formats/ecs_records/ecs_records.hpp"
#include "tests/catch.hpp"

namespace cluster::ecs {
namespace {

class MemoryRecords final : public hosting::Records {
 public:
  Tags values;

  Result<std::optional<hosting::Record>> get(const std::string&) override {
    return invalid("unused");
  }
  Result<hosting::RecordChanges> changes(const std::string&, std::uint64_t, Duration) override {
    return invalid("unused");
  }
  Result<hosting::RecordList> list(const std::string& prefix) override {
    hosting::RecordList found;
    for (const auto& [key, value] : values) {
      if (key.starts_with(prefix)) found.records.push_back({key, value, 1});
    }
    return found;
  }
  Result<std::uint64_t> write(std::vector<hosting::RecordWrite> writes) override {
    return values.erase(writes.front().key);
  }
};

Json web_definition() {
  return registered_definition(parse_object(R"({"family": "web", "cpu": ".5 vCPU", "memory": "1GB",
    "containerDefinitions": [{"name": "app", "image": "a", "portMappings": [{"containerPort": 80}],
      "environment": [{"name": "A", "value": "1"}]}, {"name": "proxy", "image": "b"}]})"))
      .value();
}

}  // namespace

TEST_CASE("a signature of botocore is valid only for its request, key and time", "[ecs]") {
  const Authorization given =
      parse_authorization(
          "AWS4-HMAC-SHA256 Credential=KEY/20260131/eu-west-1/ecs/aws4_request, "
          "SignedHeaders=host;x-amz-date;x-amz-target, "
          "Signature=ffb01944b626f26806e02f5e1daa696e1615e2be10cd4f4cd29dca923110cd07")
          .value();
  SignedRequest request{
      {{"x-amz-target", "a.B"}, {"host", "localhost:4566"}, {"x-amz-date", "20260131T120000Z"}},
      "{}"};
  const WallTime now = parse_utc_time("2026-01-31T12:04:00Z").value();

  CHECK(verify_signature(request, given, "secret", now));
  CHECK_FALSE(verify_signature(request, given, "other", now));
  CHECK_FALSE(verify_signature(request, given, "secret", now + std::chrono::minutes(2)));
  CHECK_FALSE(verify_signature({request.headers, "{ }"}, given, "secret", now));
  request.headers.emplace_back("x-amz-target", "a.C");
  CHECK_FALSE(verify_signature(request, given, "secret", now));
}

TEST_CASE("a registered definition has defaults and can be registered again", "[ecs]") {
  const Json definition = web_definition();
  CHECK(text_in(definition, "cpu") == "512");
  CHECK(text_in(definition, "memory") == "1024");
  CHECK(printed(registered_definition(definition).value()) == printed(definition));
}

TEST_CASE("expressions become placement rules or are rejected", "[ecs]") {
  using enum PlacementOperator;
  CHECK(parse_expression("(attribute:type=~(t2|t3).*) and ec2InstanceId not_in ['a.1', b] && "
                         "attribute:gpu !exists")
            .value() == std::vector<PlacementRule>{{"type", like, "(t2|t3).*"},
                                                   {"agent", unlike, "a\\.1|b"},
                                                   {"gpu", unlike, ".*"}});
  for (const char* text : {"", "attribute:a in [b] or attribute:c exists", "not(attribute:a == b)",
                           "attribute:a > 1", "attribute:a == b and"})
    CHECK_FALSE(parse_expression(text));
}

TEST_CASE("a task has its overrides, and the exit code of the container that ended it", "[ecs]") {
  const Json request = parse_object(R"({"overrides": {"containerOverrides": [
    {"name": "app", "command": ["x"], "environment": [{"name": "A", "value": "2"}]}]}})");
  Findings findings;
  ObjectReader in(request, "", findings);

  const Launch launch = task_launch(web_definition(), in);
  const TaskInfo ended{.state = TaskState::failed,
                       .exit = TaskExit{.signal = 9},
                       .reason = "container_failed",
                       .message = "the container proxy died of signal 9",
                       .detail = {"container_failed", {{"container", "proxy"}}}};
  const Json containers = list_in(task_json({}, "t", {.info = ended}, launch.task), "containers");

  CHECK(check_findings(findings));
  CHECK(launch.job.stages.front().command.environment.at("A") == "2");
  CHECK(launch.job.stages.front().settings.at_most_once);
  CHECK_FALSE(containers.at(0).contains("exitCode"));
  CHECK(containers.at(1).value("exitCode", 0) == 137);
}

TEST_CASE("a sidecar may wait for the start of the only essential container", "[ecs]") {
  Json definition = parse_object(R"({"family": "f", "memory": "64", "containerDefinitions": [
    {"name": "log", "image": "l", "essential": false,
     "dependsOn": [{"containerName": "app", "condition": "START"}]},
    {"name": "app", "image": "a", "dependsOn": [{"containerName": "init", "condition": "SUCCESS"}]},
    {"name": "init", "image": "i", "essential": false}]})");
  Findings findings;

  const StageSpec stage = convert_definition(definition, "", findings).job.stages.front();

  CHECK(registered_definition(definition));
  CHECK(stage.settings.image == "a");
  CHECK(stage.settings.containers.at(1).name == "log");
  definition["containerDefinitions"][1]["dependsOn"][0]["containerName"] = "log";
  CHECK_FALSE(registered_definition(definition));
}

TEST_CASE("the circuit breaker has the threshold of its configuration", "[ecs]") {
  const auto threshold = [](const char* type, int value) {
    Json request = {{"serviceName", "s"}, {"desiredCount", 9}};
    request["deploymentConfiguration"]["deploymentCircuitBreaker"] = {
        {"enable", true},
        {"resetOnHealthyTask", true},
        {"thresholdConfiguration", {{"type", type}, {"value", value}}}};
    Findings findings;
    ObjectReader in(request, "", findings);
    const Launch launch = service_launch(web_definition(), in);
    CHECK(check_findings(findings));
    return launch.job.service_settings.deployment.failures_max;
  };
  CHECK(threshold("COUNT", 7) == 7);
  CHECK(threshold("BOUNDED_PERCENT", 50) == 5);
  CHECK(threshold("BOUNDED_PERCENT", 10) == 3);
  CHECK(threshold("UNBOUNDED_PERCENT", 10) == 1);
}

TEST_CASE("a page continues after an item that was removed", "[ecs]") {
  const auto next = [](const Json& request, const std::map<std::string, Json>& items) {
    Findings findings;
    ObjectReader in(request, "", findings);
    return page(in, "all", items, {.size = 2}).value();
  };
  const Json first = next(Json::object(), {{"a", 1}, {"b", 2}, {"c", 3}});
  CHECK(printed(next(pick(first, "nextToken"), {{"a", 1}, {"c", 3}})) == R"({"all":[3]})");
}

TEST_CASE("records expire a day after their change, unless their object exists", "[ecs]") {
  MemoryRecords records;
  const Tags kept{{"definition/a 1", R"({"at": 0})"},
                  {"run/new", R"({"at": 7200})"},
                  {"run/used", R"({"at": 0, "tasks": {"a": {}, "live": {}}})"}};
  records.values = kept;
  records.values["run/old"] = R"({"at": 0, "tasks": {"b": {}}})";
  records.values["service/old"] = R"({"at": 0})";

  expire_records(records, WallTime(std::chrono::hours(25)),
                 [](const std::string& key) { return key == "task/live"; });

  CHECK(records.values == kept);
}

TEST_CASE("the main container reports all checks of a task whose record names none", "[ecs]") {
  Json stored = parse_object(R"({"containers": [
    {"name": "app", "native": ""}, {"name": "proxy", "native": "proxy"}]})");
  const TaskInfo failing{.state = TaskState::running,
                         .detail = {"unhealthy", {{"check", "ready"}, {"container", "proxy"}}}};
  const auto health = [&] {
    const Json task = task_json({}, "t", {.info = failing}, stored);
    std::string all = text_in(task, "healthStatus");
    for (const Json& one : list_in(task, "containers")) all += " " + text_in(one, "healthStatus");
    return all;
  };

  CHECK(health() == "UNHEALTHY UNHEALTHY UNKNOWN");
  for (Json& container : stored["containers"]) container["checked"] = true;
  CHECK(health() == "UNHEALTHY UNKNOWN UNHEALTHY");
}

TEST_CASE("a service that was stored without a count says so in an event", "[ecs]") {
  Json service = parse_object(R"({"createdAt": 7, "events": []})");

  add_noted_events(Json::object(), "s", service);
  add_noted_events(parse_object(R"({"lacksCount": true})"), "s", service);

  CHECK(service == parse_object(R"json({"createdAt": 7, "events": [{"id": "s/count", "createdAt": 7,
    "message": "(service s) was created without desiredCount, so with no tasks."}]})json"));
}

TEST_CASE("a stored definition runs although it could not be registered again", "[ecs]") {
  const Json stored = parse_object(R"({"family": "f", "memory": "64", "requiresAttributes": [],
    "runtimePlatform": {"cpuArchitecture": "ARM64"}, "containerDefinitions": [
      {"name": "a", "image": "a", "portMappings": [{"containerPort": 80}]},
      {"name": "b", "image": "b", "portMappings": [{"containerPort": 80}],
       "volumesFrom": [{"sourceContainer": "a"}]}]})");
  const Json request = {{"serviceName", "s"}, {"desiredCount", 1}};
  Findings findings;
  ObjectReader in(request, "", findings);

  for (const Launch& launch : {task_launch(stored, in), service_launch(stored, in)}) {
    CHECK(launch.job.normalized());
    CHECK(launch.job.stages.front().settings.placement.empty());
  }
  CHECK(check_findings(findings));
  CHECK_FALSE(registered_definition(stored));
}

}  // namespace cluster::ecs
