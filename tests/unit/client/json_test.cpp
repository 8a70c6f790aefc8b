// The records and methods of `Client` as JSON.
#include "cluster/client/json.hpp"

#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {

TEST_CASE("a spec survives JSON with every kind of value", "[client][json]") {
  JobSpec spec{.id = JobId("a-1"), .name = "\"ä\"\n", .kind = JobKind::service};
  StageSpec& stage = spec.stages.emplace_back();
  stage.instances = 0;
  stage.kill_grace = Duration(1'000'001);
  stage.command.environment = {{"a\"{", "{"}, {"b", ""}};
  stage.resources = value_of(Resources::parse("cpus:0.001;ports:[1-2,5-5];racks:{a,b}"));
  stage.settings.task_class = TaskClass::best_effort;
  stage.settings.limits["core"].hard = UINT64_MAX;
  stage.settings.newer["future"] = "[1]";
  spec.service_settings.deployment.healthy_for = Duration();
  spec.service_settings.scaling.rules.emplace_back().steps.push_back({.from = 0.1, .change = -2});

  const std::string json = record_to_json(spec);

  CHECK_THAT(json, Catch::Contains(R"({"cpus":0.001,"ports":"[1-2,5-5]","racks":"{a,b}"})") &&
                       Catch::Contains(R"("kill_grace":1.000001,)") &&
                       Catch::Contains(R"("task_class":"best-effort")") &&
                       Catch::Contains(R"("expose":null)"));
  CHECK((value_of(record_from_json<JobSpec>(json)) == spec));
  CHECK((value_of(record_from_json<JobSpec>(record_to_json(spec, 2))) == spec));
}

TEST_CASE("binary output is base64 in JSON", "[client][json]") {
  const ExecResult result{.output = Bytes(ByteView("\0\xff", 2))};
  const std::string json = R"({"output":"AP8=","error":"","exit":{"code":0,"signal":0}})";

  CHECK(record_to_json(std::vector{result, result}) == "[" + json + "," + json + "]");
  CHECK(value_of(record_from_json<ExecResult>(json)).output.view() == result.output.view());
}

TEST_CASE("readers of JSON accept values as people write them", "[client][json]") {
  const auto options = value_of(record_from_json<LogsOptions>(
      R"({"follow":"true","tail":"7","since":"1970-01-01T00:00:02Z","agent_timeout":"1m30s"})"));

  CHECK((options.follow && options.standard_output && options.tail == 7U));
  CHECK(options.since.time_since_epoch().count() == 2000);
  CHECK(options.agent_timeout.count() == 90'000'000);
}

TEST_CASE("calls by name say what is wrong with their arguments", "[client][json]") {
  EmbeddedCluster embedded(1, 0);
  const Client client = embedded.connect();
  const char* const cases[][3] = {
      {"scael", "{}", "did you mean scale?"},
      {"logs", R"({"name":"a"})", "returns a stream"},
      {"scale", "[]", "as a JSON object"},
      {"scale", "{", "not JSON"},
      {"scale", R"({"name":"a"})", R"(needs the argument "instances")"},
      {"scale", R"({"name":"a","instances":null})", "instances: write a whole number"},
      {"scale", R"({"name":"a","instances":4294967296})", "instances: write a whole number"},
      {"scale", R"({"name":"a","instances":1,"froce":true})", R"(no argument "froce")"},
      {"set_secret", R"({"name":"a","value":"?"})", "value: write bytes in base64"},
      {"submit", R"({"spec":{"stages":[{"comand":{}}]}})", "spec.stages[0].comand: there is no"},
      {"submit", R"({"spec":{"stages":[{"kill_grace":1e30}]}})", "from 0 to 100 years"},
      {"submit", R"({"spec":{"stages":[{"resources":{"cpus":-1}}]}})", "write resources"}};

  for (const auto& [method, arguments, problem] : cases) {
    CHECK_THAT(error_of(call_json(client, method, arguments)).context, Catch::Contains(problem));
  }
  CHECK(value_of(call_json(client, "services", "")) == "[]");
}

TEST_CASE("the description has the headers' parameters, defaults and comments", "[client][json]") {
  const ApiDescription& api = api_description();
  const ApiMethod& scale = *api.find("scale");

  CHECK((scale.is_change && !scale.is_stream && api.find("logs")->is_stream));
  CHECK((scale.parameters.at(1).name == "instances" && scale.parameters.at(1).is_required));
  CHECK_FALSE(scale.parameters.at(2).is_required);
  CHECK(scale.result == R"({"$ref":"#/components/schemas/Deployment"})");
  CHECK_THAT(api.schemas.at("StageSpec"),
             Catch::Contains(R"("default":5,"description":"In seconds.")") &&
                 !Catch::Contains(R"("required")"));
  CHECK_THAT(api.schemas.at("ServiceInfo"), Catch::Contains(R"("required":["name",)"));
}

}  // namespace cluster::test
