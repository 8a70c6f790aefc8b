#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

Converted aurora_job(const std::string& job, const std::string& task) {
  return convert(R"({"name": "a", "role": "www", "environment": "prod", )" + job +
                 R"("task": {"resources": {"cpu": 0.5, "ram": 67108864}, )" + task + "}}");
}

}  // namespace

TEST_CASE("a service of Aurora keeps its ports, constraints, updates and checks",
          "[import][aurora]") {
  const Converted result = aurora_job(
      R"("service": true, "instances": 10, "tier": "preferred",
    "constraints": {"host": "limit:1", "rack": "!a,b"}, "lifecycle": {},
    "announce": {"portmap": {"health": "admin", "tls": "443"}},
    "container": {"image": {"name": "web", "tag": "2"}},
    "update_config": {"watch_secs": 5, "update_strategy": {"batch_sizes": [1, 3]}},
    "health_check_config": {"max_consecutive_failures": 2},)",
      R"("processes": [{"name": "p", "cmdline": "x {{thermos.ports[http]}} {{thermos.ports[tls]}}"}])");

  const TaskSettings& settings = result.only().settings;
  CHECK(result.only().command.argv == Lines{"bash", "-c", "x $(PORT_HTTP) 443"});
  CHECK(settings.image == "web:2");
  CHECK(settings.task_class == TaskClass::production);
  CHECK(settings.placement ==
        std::vector<PlacementRule>{{"hostname", PlacementOperator::at_most, "1"},
                                   {"rack", PlacementOperator::unlike, "a|b"}});
  CHECK(settings.network.ports.at(settings.checks.at(0).port_index).name == "admin");
  CHECK(settings.checks.at(0).failures_max == 3);
  const DeploymentSettings& deployment = result.file("www-prod-a").service.deployment;
  CHECK(deployment.batches == Lines{"1", "4", "7"});
  CHECK(deployment.healthy_min == 70);
}

TEST_CASE("a cron job of Aurora replaces its earlier run", "[import][aurora]") {
  const Converted result =
      aurora_job(R"("cron_schedule": "*/5 * * * MON-FRI", "max_task_failures": 4,)",
                 R"("processes": [{"name": "p", "cmdline": "x"}])");
  CHECK(result.file("www-prod-a").schedule.overlap == RunOverlap::replace);
  CHECK(result.only().attempts_max == 4);
  CHECK(result.losses().empty());
}

TEST_CASE("impossible orders of Aurora's processes are errors", "[import][aurora]") {
  const auto ordered = [](const std::string& order) {
    return aurora_job("",
                      R"("processes": [{"name": "a", "cmdline": "x"}, {"name": "b", "cmdline": "x"},
      {"name": "d", "cmdline": "x", "daemon": true}], "constraints": [{"order": [)" +
                          order + "]}]");
  };
  CHECK(ordered(R"("a", "b", "a")").says("have a cycle"));
  CHECK(ordered(R"("d", "a")").says("is a daemon"));
  CHECK(ordered(R"("a", "c")").says("not among the processes"));
}

TEST_CASE("an .aurora file is not run unless that is asked for", "[import][aurora]") {
  const Imported imported = import_files({.files = {{.name = "a.aurora", .bytes = "jobs = []"}}});
  CHECK_THAT(imported.errors.at(0).what, Catch::Contains("--run-aurora"));
}

}  // namespace cluster::importing
