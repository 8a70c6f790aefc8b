// Tests the options of `cluster run` that are settings of its task.
#include "jobs/run_settings.hpp"

#include "tests/catch.hpp"

using namespace cluster;
using cluster::app::job_settings_of;
using cluster::app::settings_of;

TEST_CASE("the option --set takes lists and tables as JSON and as in job files",
          "[app][run_settings]") {
  const std::vector<VolumeMount> expected{
      {.kind = VolumeKind::tmpfs, .target = "/t", .size_max = 1000}};
  for (const char* value : {R"(volumes=[{"kind":"tmpfs","target":"t","size_max":1000}])",
                            R"(volumes=[{ kind = "tmpfs", target = 't', size_max = 1000 }])"}) {
    auto settings = settings_of({{.option = "--set", .path = "", .value = value}});
    REQUIRE(settings);
    CHECK(settings->volumes == expected);
  }
  auto wrong = settings_of({{.option = "--set", .path = "", .value = "volumes=[{kind=}]"}});
  REQUIRE_FALSE(wrong);
  CHECK(wrong.error().context ==
        R"(--set volumes=[{kind=}]: volumes: write a list, not "[{kind=}]")");
}

TEST_CASE("the option --set also takes the settings of batches", "[app][run_settings]") {
  const std::vector<cluster::app::SettingOption> options{{"--set", "", "inputs=['a', 'b']"},
                                                         {"--set", "", "job_time_max=2h"},
                                                         {"--set", "", "run_if.check=yes"}};
  CHECK(settings_of(options).value() ==
        TaskSettings{.run_if = {{"check", "yes"}}, .inputs = {"a", "b"}});
  CHECK(job_settings_of(options).value() == JobSettings{.job_time_max = std::chrono::hours(2)});
  const auto wrong = job_settings_of({{"--set", "", "job_time_max=long"}});
  REQUIRE_FALSE(wrong);
  CHECK(wrong.error().context.starts_with("--set job_time_max=long: job_time_max: write"));
}

TEST_CASE("a task gets a network of its own if it maps ports of its own", "[app][run_settings]") {
  const auto mode_with = [](const std::vector<cluster::app::SettingOption>& options) {
    return settings_of(options).value().network.mode;
  };
  const cluster::app::SettingOption port{"--port", "network.ports", "http=80", true};
  CHECK(mode_with({port}) == NetworkMode::cluster);
  CHECK(mode_with({port, {"--network", "network.mode", "host"}}) == NetworkMode::host);
  CHECK(mode_with({{"--set", "", "network.ports=[{ name = 'http' }]"}}) == NetworkMode::host);
  CHECK(mode_with({}) == NetworkMode::host);
}
