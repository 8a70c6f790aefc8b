// Tests the calls of `Client` beside more tasks than one response has.
#include <atomic>

#include "api/wire/member_messages.hpp"
#include "api/wire/search_messages.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

Op<wire::AdminBody> send_and_weigh(admin::Envelope request, calls::Backend* network,
                                   std::atomic<std::size_t>* bytes) {
  Op<wire::AdminBody> sent = network->send(request);
  auto response = co_await sent;
  if (!response) co_return response;
  const wire::AdminMessage message{.body = *response};
  *bytes += wire::encode(message).size();
  co_return response;
}

TEST_CASE("a long queue hides no tasks, and is sent only to who lists it", "[client][costs]") {
  EmbeddedCluster cluster;
  const Client admin = cluster.connect();
  value_of(admin.job_api().wait(value_of(
      admin.job_api().submit({.name = "web", .stages = {{.command = {.shell = "true"}}}}))));
  StageSpec stage{.instances = 10'000};
  stage.command.shell = "true";
  stage.resources.set("cpus", Scalar::whole(100));
  for (const char* name : {"one", "two"})
    value_of(admin.job_api().submit({.name = name, .stages = {stage}}));
  value_of(admin.project_api().create("shop"));
  stage.instances = 3;
  value_of(admin.with_project("shop").job_api().submit({.name = "late", .stages = {stage}}));
  std::atomic<std::size_t> bytes = 0;
  const Client client =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        return send_and_weigh(std::move(request), &network, &bytes);
      });

  using Counts = std::map<std::string, std::uint64_t>;
  CHECK(value_of(client.monitoring_api().status()).tasks ==
        Counts{{"finished", 1}, {"waiting", 20'003}});
  CHECK(value_of(client.with_project("shop").monitoring_api().status()).tasks ==
        Counts{{"waiting", 3}});
  CHECK(value_of(client.task_api().get("web")).info.state == TaskState::finished);
  CHECK(value_of(client.task_api().list({.job = "web"})).size() == 1);
  CHECK(error_of(client.task_api().get("none")).code == Errc::not_found);
  value_of(client.task_api().logs("web").next());
  CHECK(value_of(client.with_project("shop").task_api().list()).size() == 3);
  CHECK(bytes < 50'000);

  const std::vector<TaskInfo> all = value_of(client.task_api().list({.allow_missing = true}));
  REQUIRE(all.size() == 10'001);
  CHECK(all.back().state == TaskState::finished);
  const Error cut = error_of(client.task_api().list());
  CHECK(cut.code == Errc::truncated);
  CHECK_THAT(cut.context, Catch::Contains("only 10000 of 20003 waiting tasks"));
  CHECK(value_of(client.monitoring_api().demand()).waiting.at(0).count == 20'003);
}

TEST_CASE("the pages of one list of tasks share one listing of the queue", "[client][costs]") {
  EmbeddedCluster cluster;
  const Client admin = cluster.connect();
  StageSpec stage{.instances = 3000};
  stage.command.shell = "true";
  stage.resources.set("cpus", Scalar::whole(100));
  for (const char* name : {"a", "b", "c"})
    value_of(admin.job_api().submit({.name = name, .stages = {stage}}));
  REQUIRE(value_of(admin.task_api().list()).size() == 9000);
  stage.instances = 1;
  value_of(admin.job_api().submit({.name = "late", .stages = {stage}}));
  const Client continuing =
      intercepted_client(cluster, [](admin::Envelope request, calls::Backend& network) {
        if (request.body.is<wire::SearchTasks>())
          request.body.get<wire::SearchTasks>().after = TaskKey{jobs_framework(), TaskId("c")};
        return network.send(std::move(request));
      });

  CHECK(value_of(continuing.task_api().list()).size() == 3000);
  CHECK(value_of(admin.task_api().list()).size() == 9001);
}

TEST_CASE("a list has all ended tasks unless the caller limits them", "[client]") {
  EmbeddedCluster cluster;
  const Client admin = cluster.connect();
  std::atomic<std::uint32_t> limit = 0;
  const Client client =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        if (const auto* search = request.body.get_if<wire::SearchTasks>()) limit = search->limit;
        return network.send(std::move(request));
      });

  value_of(client.task_api().list());
  CHECK(limit >= 20'000);  // The masters remember so many.
  value_of(client.task_api().list({.ended_max = 5}));
  CHECK(limit == 5);
}

TEST_CASE("a slow page of tasks is not reported as a missing leader", "[client]") {
  std::atomic<int> notices = 0;
  EmbeddedCluster cluster;
  Promise<wire::AdminBody> page;
  value_of(cluster.connect().volume_api().list_restores());  // This waits for a leader.
  const Interceptor hold = [&](admin::Envelope request, calls::Backend& network) {
    return request.body.is<wire::SearchTasks>() ? page.op() : network.send(std::move(request));
  };
  const Client client = ClientAccess::make(std::make_shared<calls::Connection>(
      cluster.runtime.host(), ClientOptions{.on_waiting = [&] { ++notices; }},
      [&](runtime::Host& host) {
        return std::make_unique<InterceptingBackend>(host, cluster.endpoints, std::nullopt, hold);
      }));
  value_of(client.monitoring_api().status());
  notices = 0;

  const Client hurried = client.with({.timeout = std::chrono::milliseconds(1500)});

  CHECK(error_of(hurried.task_api().list()).code == Errc::timed_out);
  CHECK(notices == 0);
}

}  // namespace
}  // namespace cluster::test
