#include "adapters/v1client/executor_settings.hpp"

#include <map>

#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::v1client;

namespace {

Result<ExecutorSettings> read(const std::map<std::string, std::string>& environment) {
  return read_executor_settings([&](const char* name) {
    const auto found = environment.find(name);
    return found == environment.end() ? nullptr : found->second.c_str();
  });
}

}  // namespace

TEST_CASE("an executor reads its settings from the agent's environment", "[v1client][executor]") {
  std::map<std::string, std::string> environment{
      {"MESOS_FRAMEWORK_ID", "f"}, {"MESOS_EXECUTOR_ID", "e"},
      {"MESOS_SLAVE_ID", "a"},     {"MESOS_SLAVE_PID", "slave(1)@10.0.0.1:5051"},
      {"MESOS_CHECKPOINT", "1"},   {"MESOS_RECOVERY_TIMEOUT", "1.5mins"}};
  const auto settings = read(environment);
  REQUIRE(settings.has_value());
  CHECK(settings->agent == Endpoint{"10.0.0.1", 5051});
  CHECK(settings->has_checkpoint);
  CHECK(settings->recovery_timeout == std::chrono::seconds(90));
  CHECK(settings->shutdown_grace_period == std::chrono::seconds(5));

  environment["MESOS_AGENT_ENDPOINT"] = "10.0.0.2:5052";
  CHECK(read(environment)->agent == Endpoint{"10.0.0.2", 5052});

  environment["MESOS_RECOVERY_TIMEOUT"] = "soon";
  CHECK_THAT(read(environment).error().context,
             Catch::Contains("MESOS_RECOVERY_TIMEOUT") && Catch::Contains("5secs"));
  CHECK_THAT(read({{"MESOS_EXECUTOR_ID", "e"}}).error().context,
             Catch::Contains("MESOS_FRAMEWORK_ID") && !Catch::Contains("MESOS_EXECUTOR_ID"));
}

TEST_CASE("an executor uses no TLS at its private endpoint", "[v1client][executor]") {
  const auto settings = read({{"MESOS_FRAMEWORK_ID", "f"},
                              {"MESOS_EXECUTOR_ID", "e"},
                              {"MESOS_SLAVE_ID", "a"},
                              {"MESOS_AGENT_ENDPOINT", "127.0.0.12:5051"},
                              {"MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "secret"},
                              {"CLUSTER_AGENT_SCHEME", "http"},
                              {"LIBPROCESS_SSL_ENABLED", "true"}});

  REQUIRE(settings.has_value());
  CHECK_FALSE(settings->tls.has_value());
  CHECK(settings->token == "secret");
}
