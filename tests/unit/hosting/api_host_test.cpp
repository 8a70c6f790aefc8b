// Tests an embedded master that hosts an API of the test.
#include "adapters/hosting/api_host.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <utility>

#include "adapters/hosting/project_access.hpp"
#include "adapters/v1client/tcp_channel.hpp"
#include "api/wire/admin_messages.hpp"
#include "runtime/net/port_beacon.hpp"
#include "tests/catch.hpp"
#include "tests/unit/node/guarded_master.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::hosting {
namespace {

using namespace std::chrono_literals;

// Lends one request to the test, and returns when it is stopped.
struct LendingApi final : OptionalApi {
  void handle(Exchange& exchange, const Scope& scope) override {
    std::promise<void> stopped;
    const std::stop_callback on_stop(scope.stop, [&] { stopped.set_value(); });
    lent.set_value({&exchange, &scope});
    if (work) work(exchange, scope);
    stopped.get_future().wait();
    ended.set_value();
  }
  http::HttpResponse error_response(int status, const Error&) const override {
    return {.status = status};
  }

  std::function<void(Exchange&, const Scope&)> work;
  std::promise<std::pair<Exchange*, const Scope*>> lent;
  std::promise<void> ended;
};

struct OpenRequest {
  explicit OpenRequest(std::function<void(Exchange&, const Scope&)> work = {}) {
    auto api = std::make_unique<LendingApi>();
    api->work = std::move(work);
    auto lent = api->lent.get_future();
    ended = api->ended.get_future();
    OptionalApis optional;
    optional["docker"] = std::move(api);
    std::vector<std::unique_ptr<gateway::HttpApi>> apis;
    apis.push_back(make_api_host(std::move(optional)));
    master.emplace(gateway::make_gateway({.listen = {"127.0.0.1", 0}}, std::move(apis)));
    port = test::free_port();
    REQUIRE(master->ask_when_able("admin", wire::SetApiRequest{.name = "docker", .port = port}));
    REQUIRE(master->ask("admin", wire::GetStatus()));
    REQUIRE(
        master->ask("admin", wire::SetGrantRequest{{.principal = "bob", .rights = {"operator"}}}));
    const wire::MakeTokenRequest make{
        .principal = "bob", .groups = {}, .lifetime = 1h, .description = {}};
    const std::string token = master->ask("admin", make).value().get<wire::TokenAnswer>().token;
    client = v1client::open_tcp({"127.0.0.1", port}, deadline, interrupt).value();
    REQUIRE(
        client->send("GET / HTTP/1.1\r\nAuthorization: Bearer " + token + "\r\n\r\n", deadline));
    REQUIRE(lent.wait_until(deadline) == std::future_status::ready);
    std::tie(exchange, scope) = lent.get();
  }

  const v1client::Deadline deadline = std::chrono::steady_clock::now() + 60s;
  std::optional<test::GuardedMaster> master;
  std::uint16_t port = 0;
  v1client::Interrupt interrupt;
  std::unique_ptr<v1client::Channel> client;
  std::future<void> ended;
  Exchange* exchange = nullptr;
  const Scope* scope = nullptr;
};

TEST_CASE("records are compared, listed in full and watched", "[hosting]") {
  OpenRequest open;
  Records& records = open.scope->records;
  const std::uint64_t start = records.list("").value().revision;

  const std::uint64_t first = records.put("a/1", "1", 0).value();
  CHECK(records.write({{"a/2", "2"}, {"a/1", "3", 0}}).error().code == Errc::conflict);
  CHECK_FALSE(records.get("a/2").value());
  CHECK(records.get("a/1").value()->revision == first);
  CHECK(records.remove("a/1", first));
  const RecordChanges news = records.changes("a/", start, 10s).value();
  REQUIRE(news.changes.size() == 2);
  CHECK(news.changes[1].before == "1");
  CHECK_FALSE(news.changes[1].after);
  CHECK(records.changes("a/", news.revision, 1ms).value().changes.empty());

  for (const char* key : {"b/1", "b/2", "b/3"})
    CHECK(records.put(key, std::string(record_size_max, '1')));
  CHECK(records.list("").value().records.size() == 3);
  CHECK(records.put("c", std::string(record_size_max + 1, '1')).error().code == Errc::too_large);

  REQUIRE(open.master->ask("admin", wire::RemoveGrantRequest{"bob"}));
  CHECK(records.get("b/1").error().code == Errc::permission);
  CHECK(open.scope->client.job_api().list().get().error().code == Errc::permission);
}

TEST_CASE("a stream waits for its reader, and ends when that leaves", "[hosting]") {
  std::atomic<std::size_t> written = 0;
  OpenRequest open([&](Exchange& exchange, const Scope&) {
    exchange.begin_stream({});
    for (const std::string part(1 << 20, 'x'); exchange.write(part);) written += part.size();
  });

  std::array<char, 4096> buffer{};
  for (std::size_t read = 0; read < 100u << 20;) {
    const std::size_t size = open.client->receive(buffer, open.deadline).value();
    if (size == 0 || written > read + (64u << 20)) FAIL("the writer has not waited");
    read += size;
  }
  open.client.reset();

  CHECK(open.ended.wait_until(open.deadline) == std::future_status::ready);
}

TEST_CASE("closing a node ends the calls of its handlers", "[hosting]") {
  OpenRequest open([](Exchange&, const Scope& scope) {
    const std::stop_source never;
    auto events = scope.client.with({.cancel = never.get_token()}).monitoring_api().events();
    while (events.next().get()) continue;
  });

  open.master.reset();

  CHECK(open.ended.wait_for(0s) == std::future_status::ready);
}

TEST_CASE("disabling an API ends its streams, and wakes those who wait for its port", "[hosting]") {
  OpenRequest open([](Exchange& exchange, const Scope& scope) {
    exchange.begin_stream({});
    while (exchange.write("x") && scope.records.put("a", "1")) continue;
  });
  std::promise<void> release;
  const auto released = release.get_future();
  const net::PortWatch watch({"127.0.0.1", open.port}, [&] { release.set_value(); });
  REQUIRE(watch.has_beacon());
  CHECK(released.wait_for(0s) == std::future_status::timeout);

  REQUIRE(open.master->ask("admin", wire::SetApiRequest{.name = "docker"}));

  CHECK(open.ended.wait_until(open.deadline) == std::future_status::ready);
  CHECK(released.wait_until(open.deadline) == std::future_status::ready);
}

TEST_CASE("a cleanup starts nothing, and stays in its project", "[hosting]") {
  CHECK(is_clean_up(wire::StopJobRequest{JobId("shop~a")}, "shop"));
  CHECK_FALSE(is_clean_up(wire::StopJobRequest{JobId("shop~a")}, "default"));
  CHECK_FALSE(is_clean_up(wire::ChangeServiceRequest{.name = "shop~a", .number = 9}, "shop"));
  const wire::ChangeServiceRequest forget{
      .name = {}, .action = wire::ServiceAction::forget_volume, .volume = {.volume = "shop~data"}};
  CHECK(is_clean_up(forget, "shop"));
  CHECK_FALSE(is_clean_up(forget, "default"));
  CHECK_FALSE(is_clean_up(wire::SubmitJobRequest(), "default"));
  CHECK_FALSE(is_clean_up(wire::SetGrantRequest(), "default"));
}

}  // namespace
}  // namespace cluster::hosting
