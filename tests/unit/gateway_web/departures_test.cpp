// Tests the queries of HTTP clients that leave while the query thread is busy.
#include <future>

#include "master/operator/service.hpp"
#include "node/gateway/web/api.hpp"
#include "tests/unit/node/guarded_master.hpp"

namespace cluster::gateway {
namespace {

// Serves the web API without a server.
struct SocketlessGateway final : Gateway {
  Result<void> open(runtime::Host&, const Endpoint&) override { return {}; }
  Endpoint endpoint() const override { return {}; }
  Metrics metrics() const override { return {}; }
  void serve(const MasterParts& given) override {
    parts.emplace(given);
    api.emplace(given, WebSettings(), [] { return LeaderNews(); });
  }
  void on_report(const TaskKey&, const TaskStatus&) override {}
  void leave() override { api.reset(); }
  void close() override {}

  std::optional<MasterParts> parts;
  std::optional<WebApi> api;
};

struct WatchedReply final : HttpReply {
  void respond(HttpResponse given) override { response.set_value(std::move(given)); }
  std::shared_ptr<HttpStream> stream(HttpResponse) override { return nullptr; }
  std::shared_ptr<HttpStream> raw_stream(HttpResponse) override { return nullptr; }
  void on_closed(std::function<void()> given) override { observer.set_value(std::move(given)); }

  std::promise<HttpResponse> response;
  std::promise<std::function<void()>> observer;
};

template <class T>
T promised_value(std::promise<T>& promise) {
  std::future<T> future = promise.get_future();
  REQUIRE(future.wait_for(test::permissions_patience) == std::future_status::ready);
  return future.get();
}

}  // namespace

TEST_CASE("a page is computed only for a client that still waits", "[gateway][web][costs]") {
  const auto gateway = std::make_shared<SocketlessGateway>();
  std::promise<bool> is_busy;
  test::GuardedMaster master(gateway);
  REQUIRE(master.ask("admin", wire::GetAgents{}));  // Only a leader answers this.
  std::promise<void> resume;
  gateway->parts->host.post([&, resumed = resume.get_future().share()] {
    gateway->parts->operators.read([&, resumed](const operators::View* view) {
      is_busy.set_value(view != nullptr);
      if (view != nullptr) resumed.wait();
    });
  });
  REQUIRE(promised_value(is_busy));
  const auto get = [&](const std::string& page, bool is_library = true) {
    const std::string path = "/cluster/v1/" + page;
    HttpRequest request{.method = "GET", .path = path, .target = path, .names = {"admin"}};
    if (is_library) request.headers = {{"user-agent", "a library"}};
    auto reply = std::make_shared<WatchedReply>();
    gateway->parts->host.post([gateway, request, reply] { gateway->api->handle(request, reply); });
    return reply;
  };

  const Time began = gateway->parts->host.now();
  const auto typed = get("tasks", false);
  const std::vector leaving{get("tasks"), get("overview"), get("services"), get("why/none")};
  const auto staying = get("tasks");
  for (const auto& reply : leaving) {
    promised_value(reply->observer)();
    CHECK(gateway->parts->host.now() - began >= DepartureWatch::grace);
  }
  resume.set_value();

  for (const auto& reply : leaving)
    CHECK_THAT(promised_value(reply->response).body, Catch::Contains("the query was abandoned"));
  CHECK(promised_value(staying->response).status == 200);
  CHECK(promised_value(typed->response).status == 200);
  CHECK(typed->observer.get_future().wait_for(Duration()) == std::future_status::timeout);
}

}  // namespace cluster::gateway
