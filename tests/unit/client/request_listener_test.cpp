// Tests how a listener treats a session beyond its share.
#include "master/operator/request_listener.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

#include "cluster/client.hpp"
#include "cluster/runtime.hpp"
#include "tests/unit/client/results.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test {
namespace {

TEST_CASE("a session beyond its share counts once, however often it asks", "[client][shares]") {
  Runtime threads = Runtime::threads({.security = Insecure{}});
  runtime::Host& host = threads.host();
  const Endpoint address{.host = "127.0.0.1", .port = free_port()};
  const auto refuse = [](const Caller&) -> Result<registry::ShareHold> {
    return Error{Errc::permission, "no share"};
  };
  std::optional<operators::RequestListener> listener;
  runtime::run_on_node(host, [&] {
    listener.emplace(host, host.transport().listen(address).value(), nullptr,
                     operators::ListenerLimits(), refuse);
  });
  const Client client = value_of(
      Client::connect(threads, {.masters = {address}, .timeout = std::chrono::minutes(1)}));

  for (int i = 0; i < 20; ++i) CHECK(error_of(client.agent_api().list()).code == Errc::permission);

  std::uint64_t refused = 0;
  runtime::run_on_node(host, [&] {
    refused = listener->counts().sessions_refused;
    listener.reset();
  });
  CHECK(refused == 1);
}

}  // namespace
}  // namespace cluster::test
