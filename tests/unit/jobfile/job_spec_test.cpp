#include "cluster/job_spec.hpp"

#include "api/jobfile/job_id.hpp"
#include "tests/catch.hpp"

namespace cluster::jobfile {

TEST_CASE("a new job's id keeps what ids allow of its name", "[jobfile]") {
  CHECK(new_job_id("web").value().starts_with("web-"));
  CHECK(new_job_id("my web/app!").value().starts_with("my-web-app-"));
  CHECK(new_job_id("").value().starts_with("job-"));
  CHECK(new_job_id("x") != new_job_id("x"));
}

TEST_CASE("a spec in code has the defaults of a job file", "[jobfile]") {
  const JobSpec built{.name = "sum",
                      .stages = {{.command = {.shell = "true"}, .settings = {.array = "1-5"}}},
                      .settings = {.deadline = "06:00", .on_failure = "echo failed"},
                      .schedule = {.time_zone = "Europe/Berlin"}};
  const JobSpec parsed =
      JobSpec::parse(
          "name = 'sum'\nshell = 'true'\narray = '1-5'\n"
          "deadline = '06:00'\ntime_zone = 'Europe/Berlin'\non_failure = 'echo failed'")
          .value();

  CHECK(built.normalized().value() == parsed);
  CHECK(parsed.normalized().value() == parsed);
  CHECK(JobSpec::parse(built.to_toml()).value() == parsed);
  CHECK(parsed.stages.at(0).instances == 5);
  // Neither is fixed before a submission.
  CHECK(parsed.id.empty());
  CHECK(parsed.settings.deadline == "06:00");
}

TEST_CASE("a parsed spec has its parameters, warnings and service settings", "[jobfile]") {
  const JobSpec spec = JobSpec::parse(
                           "name = 'web'\nkind = 'service'\nshell = 'echo {{x}}'\n"
                           "moves_max = 3\n[parameters]\nx = {}",
                           {.parameters = {{"x", "a;b"}}, .file_name = "web.toml"})
                           .value();

  CHECK(spec.stages.at(0).command.shell == "echo a;b");
  CHECK(spec.service_settings.moves_max == 3);
  CHECK_THAT(spec.warnings.at(0), Catch::StartsWith("web.toml:3:"));
}

TEST_CASE("a wrong spec in code is refused with the reason", "[jobfile]") {
  const auto refusal = [](const JobSpec& spec) { return spec.normalized().error().context; };
  const StageSpec stage{.command = {.shell = "true"}};
  CHECK_THAT(refusal({.settings = {.on_failure = "true"}}), Catch::Contains("no stage"));
  CHECK_THAT(refusal({.stages = {stage, stage}}), Catch::Contains("name of stage 1"));
  CHECK_THAT(refusal({.stages = {stage}, .service_settings = {.moves_max = 2}}),
             Catch::Contains("kind service"));
  CHECK_THAT(refusal({.stages = {{.commands = {stage.command}, .instances = 3}}}),
             Catch::Contains("instances is 3"));
  CHECK_THAT(refusal({.stages = {stage}, .schedule = {.times = "often"}}),
             Catch::Contains("5 fields"));
}

}  // namespace cluster::jobfile
