// Tests job files that are written as JSON.
#include "api/jobfile/json_job.hpp"

#include "api/jobfile/job_file.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using Catch::Contains;

namespace {

std::string refusal_of_json(std::string_view text) {
  const auto file = jobfile::parse_job_file(text, "job.json");
  REQUIRE_FALSE(file);
  CHECK(file.error().code == Errc::invalid_argument);
  return file.error().context;
}

}  // namespace

TEST_CASE("a job file in JSON means the same as in TOML", "[jobfile][job_file]") {
  const auto json = jobfile::parse_job_file(R"(
{"name": "web", "kind": "service", "instances": 2, "command": ["serve", "a\tb"],
 "env": {"A": "1"}, "cpus": 0.5, "mem": 64, "deployment": {"batches": ["1"]}})",
                                            "job.json");
  const auto toml = jobfile::parse_job_file(R"(
name = "web"
kind = "service"
instances = 2
command = ["serve", "a\tb"]
env = { A = "1" }
cpus = 0.5
mem = 64
deployment = { batches = ["1"] }
)",
                                            "job.toml");
  INFO((json ? "" : json.error().context));
  REQUIRE(json);
  REQUIRE(toml);
  CHECK(json->job.stages == toml->job.stages);
  CHECK(json->service == toml->service);
}

TEST_CASE("every text of JSON arrives, however it is written", "[jobfile][job_file]") {
  const auto file = jobfile::parse_job_file(
      "{\"name\": \"party\", \"shell\": \"echo \\ud83c\\udf89 \xf0\x9f\x8e\x89 \\u007f \x7f \\/\"}",
      "job.json");
  INFO((file ? "" : file.error().context));
  REQUIRE(file);
  CHECK(file->job.stages.front().command.shell ==
        "echo \xf0\x9f\x8e\x89 \xf0\x9f\x8e\x89 \x7f \x7f /");
}

TEST_CASE("a warning about a job file in JSON names no line", "[jobfile][job_file]") {
  const auto file = jobfile::parse_job_file(R"({"kind": "service", "shell": "true"})", "job.json");

  REQUIRE(file);
  REQUIRE(file->warnings.size() == 1);
  CHECK_THAT(file->warnings[0], Contains("job.json: a service without a name"));
}

TEST_CASE("a mistake in a job file in JSON is named by its place or its key",
          "[jobfile][job_file]") {
  CHECK_THAT(refusal_of_json("{\"name\": \"web\",\n \"shell\": tru}"),
             Contains("job.json: line 2, "));
  CHECK_THAT(refusal_of_json(R"({"name": "web", "shell": "true", "instances": "many"})"),
             Contains("job.json: \"instances\": "));
  CHECK_THAT(refusal_of_json(R"({"name": "web", "shell": "true", "instances": null})"),
             Contains("\"instances\" contains null"));
  CHECK_THAT(refusal_of_json(R"({"name": "x"})"), Contains("nothing to run"));
  CHECK_THAT(refusal_of_json(R"({"name": "x", "shel": "true"})"), Contains("shell"));
}
