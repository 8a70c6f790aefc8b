// Tests how a client treats masters of other releases.
#include <atomic>

#include "api/wire/member_messages.hpp"
#include "client/connection.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

// Responds to `GetStatus` with `status`, and to other requests with `errors`, one after another.
struct ScriptedMaster {
  Client connect(Duration timeout) {
    const Interceptor respond = [this](const admin::Envelope& request, calls::Backend&) {
      if (request.body.is<wire::GetStatus>()) {
        ++status_requests;
        return Op<wire::AdminBody>::ready(wire::AdminBody(status));
      }
      const std::size_t number = arrived++;
      return Op<wire::AdminBody>::ready(
          number < errors.size() ? errors[number] : Error{Errc::failed, "it has arrived"});
    };
    const auto connection = std::make_shared<calls::Connection>(
        threads.host(), ClientOptions{.timeout = timeout}, [&](runtime::Host& host) {
          return std::make_unique<InterceptingBackend>(
              host, std::vector<Endpoint>{{"127.0.0.1", 1}}, std::nullopt, respond);
        });
    connection->must_check_release() = true;
    return ClientAccess::make(connection);
  }

  wire::MasterStatus status{
      .version = "1.1.0", .format = 4, .now = WallTime(std::chrono::hours(1))};
  std::vector<Error> errors;
  std::atomic<std::size_t> arrived = 0;
  std::atomic<std::size_t> status_requests = 0;
  Runtime threads = Runtime::threads({.security = Insecure{}});
};

TEST_CASE("a client sends nothing to a master that is older than 1.1.0", "[client][descriptors]") {
  ScriptedMaster master;
  const wire::MasterStatus upgraded =
      std::exchange(master.status, {.version = "1.0.0", .format = 11});
  const Client client = master.connect(std::chrono::minutes(1));

  for (const Error& error :
       {error_of(client.agent_api().list()), error_of(client.pool_api().remove("a"))}) {
    CHECK(error.code == Errc::unsupported);
    CHECK_THAT(error.context, Catch::Contains("(version 1.0.0) is older than release 1.1.0") &&
                                  Catch::Contains("to 1.1.0 first, or stop all masters"));
  }
  CHECK(master.arrived == 0);

  master.status = upgraded;
  CHECK(error_of(client.agent_api().list()).context == "it has arrived");
}

TEST_CASE("the diagnosis of a master that is older than 1.1.0 names only that",
          "[client][doctor]") {
  ScriptedMaster master;
  master.status = {.version = "1.0.0", .format = 11};

  const Error error = error_of(master.connect(std::chrono::minutes(1)).monitoring_api().diagnose());

  CHECK(error.code == Errc::unsupported);
  CHECK_THAT(error.context, Catch::Contains("(version 1.0.0) is older than release 1.1.0"));
}

TEST_CASE("a client repeats a request until a new leader has raised the format",
          "[client][descriptors]") {
  ScriptedMaster master;
  master.errors = {wire::old_format_error()};
  const Client client = master.connect(std::chrono::minutes(1));

  const bool is_change = GENERATE(false, true);
  const Error error =
      is_change ? error_of(client.secret_api().remove("a")) : error_of(client.agent_api().list());

  CHECK(error.context == "it has arrived");
  CHECK(master.arrived == 2);
}

TEST_CASE("a client holds a request back until the masters know it", "[client][descriptors]") {
  ScriptedMaster master;
  master.status.format = 12;
  const Client client = master.connect(std::chrono::milliseconds(1));
  JobSpec spec = value_of(JobSpec::parse("name = 'web'\nkind = 'service'\nshell = 'true'"));
  spec.service_settings.deployment.in_place = true;

  CHECK(error_of(client.job_api().plan(spec)).code == Errc::unsupported);
  CHECK(master.arrived == 0);

  master.status.format = 13;
  CHECK(error_of(client.job_api().plan(spec)).context == "it has arrived");
}

TEST_CASE("one status tells a client the masters' release and format", "[client][descriptors]") {
  ScriptedMaster master;
  master.status.format = 13;
  const Client client = master.connect(std::chrono::minutes(1));
  JobSpec spec = value_of(JobSpec::parse("name = 'web'\nkind = 'service'\nshell = 'true'"));
  spec.service_settings.deployment.in_place = true;

  CHECK(error_of(client.job_api().plan(spec)).context == "it has arrived");

  CHECK(master.status_requests == 1);
}

}  // namespace
}  // namespace cluster::test
