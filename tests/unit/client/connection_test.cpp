// Tests what all calls of `Client` share: failover, cancellation, closing and guards.
#include <future>

#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

JobSpec idle_service() {
  return value_of(JobSpec::parse("name = 'web'\nkind = 'service'\nshell = 'sleep 600'\n"));
}

Op<Deployment> deploy_and_scale(Client client, JobSpec spec) {
  const auto deployed = co_await client.service_api().deploy(spec);
  if (!deployed) co_return deployed;
  co_return co_await client.service_api().scale("web", 5);
}

Op<Deployment> deploy_and_scale_by_group(Client client, JobSpec spec) {
  const auto deployed = co_await client.with_project("default").service_api().deploy(spec);
  if (!deployed) co_return deployed;
  co_return co_await client.service_api().scale("web", 5);
}

}  // namespace

TEST_CASE("a coroutine can await the calls of temporary groups", "[client]") {
  EmbeddedCluster cluster(1, 0);
  CHECK(value_of(deploy_and_scale_by_group(cluster.connect(), idle_service())).instances == 5U);
}

TEST_CASE("a group outlives its client, and keeps its project", "[client]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();
  value_of(client.project_api().create("shop"));
  const Client::ServiceApi services = cluster.connect().with_project("shop").service_api();

  value_of(services.deploy(idle_service()));

  CHECK(value_of(services.get("web")).name == "shop~web");
  CHECK(error_of(client.service_api().get("web")).code == Errc::not_found);
  CHECK(error_of(services.scale("web", 2, {.expected_revision = 0})).code == Errc::conflict);
}

TEST_CASE("a coroutine can await calls with default options", "[client]") {
  EmbeddedCluster cluster(1, 0);
  CHECK(value_of(deploy_and_scale(cluster.connect(), idle_service())).instances == 5U);
}

TEST_CASE("a client that was given only the leader's address survives its end", "[client]") {
  EmbeddedCluster cluster(3, 0);
  const std::size_t leader = cluster.leader();
  const Client client =
      value_of(Client::connect(cluster.runtime, {.masters = {cluster.endpoints[leader]}}));
  const Deployment first =
      value_of(client.service_api().deploy(idle_service(), {.idempotency_key = "first"}));
  value_of(client.service_api().scale("web", 4));

  cluster.nodes[leader].close();

  CHECK(value_of(client.service_api().deploy(idle_service(), {.idempotency_key = "first"})) ==
        first);
  CHECK(value_of(client.service_api().get("web")).instances == 4);
}

TEST_CASE("an open call ends with its timeout, its cancellation or its client", "[client]") {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  const ClientOptions nobody{.masters = {{.host = "127.0.0.1", .port = free_port()}},
                             .timeout = std::chrono::hours(1)};
  auto client = std::make_unique<Client>(value_of(Client::connect(runtime, nobody)));

  CHECK(error_of(client->with({.timeout = std::chrono::milliseconds(20)}).job_api().list()).code ==
        Errc::timed_out);

  const std::stop_source stop;
  auto cancelled = client->with({.cancel = stop.get_token()}).service_api().scale("web", 1);
  stop.request_stop();
  const auto cancelled_result = error_of(std::move(cancelled));
  CHECK(cancelled_result.code == Errc::cancelled);

  auto of_destroyed_stream = client->monitoring_api().events().next();
  const auto of_destroyed_stream_result = error_of(std::move(of_destroyed_stream));
  CHECK(of_destroyed_stream_result.code == Errc::cancelled);

  auto closed = client->job_api().list();
  client.reset();
  const auto closed_result = error_of(std::move(closed));
  CHECK(closed_result.code == Errc::closed);
}

TEST_CASE("the client of a node ends with the node", "[client]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.nodes[0].client();
  auto without_agents =
      client.service_api().wait(value_of(client.service_api().deploy(idle_service())));

  cluster.nodes[0].close();

  const auto without_agents_result = error_of(std::move(without_agents));
  CHECK(without_agents_result.code == Errc::closed);
  CHECK(error_of(client.job_api().list()).code == Errc::closed);
}

TEST_CASE("a blocking wait in a continuation of a client fails instead of hanging", "[client]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();
  std::promise<Errc> inner;
  client.service_api().deploy(idle_service()).then([&](const Result<Deployment>& deployment) {
    inner.set_value(client.service_api().wait(*deployment).get().error().code);
  });
  CHECK(inner.get_future().get() == Errc::would_deadlock);
}

TEST_CASE("expected revisions also hold through a node's socket", "[client]") {
  EmbeddedCluster cluster(1, 0);
  const Client client =
      value_of(Client::connect(cluster.runtime, {.socket = cluster.folder + "/0"}));
  const ChangeOptions read{
      .expected_revision =
          value_of(client.secret_api().set("password", Bytes("1"), {.expected_revision = 0}))
              .revision};

  value_of(client.secret_api().set("password", Bytes("22"), read));

  CHECK(error_of(client.secret_api().set("password", Bytes("333"), read)).code == Errc::conflict);
  CHECK(error_of(client.secret_api().remove("password", read)).code == Errc::conflict);
  CHECK(value_of(client.secret_api().get("password")).size == 2);
}

TEST_CASE("a client needs an address, and sends no token in plain text", "[client]") {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  CHECK(Client::connect(runtime, {}).error().code == Errc::invalid_argument);
  const Client client =
      value_of(Client::connect(runtime, {.masters = {{.host = "0.0.0.0", .port = free_port()}}}));
  CHECK_THAT(error_of(client.with_token("secret").job_api().list()).context,
             Catch::Contains("plain text"));
}

}  // namespace cluster::test
