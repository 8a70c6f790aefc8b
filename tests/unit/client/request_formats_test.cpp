// Older masters close the connection on a request that they do not know.
#include <atomic>

#include "api/wire/member_messages.hpp"
#include "client/connection.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {

TEST_CASE("a client holds a request back until the masters know it", "[client][descriptors]") {
  Runtime threads = Runtime::threads({.security = Insecure{}});
  std::atomic<std::uint32_t> format = 9;
  const Interceptor masters = [&](const admin::Envelope& request, calls::Backend&) {
    if (!request.body.is<wire::GetStatus>())
      return Op<wire::AdminBody>::ready(Error{Errc::failed, "it has arrived"});
    return Op<wire::AdminBody>::ready(wire::AdminBody(
        wire::MasterStatus{.format = format, .now = WallTime(std::chrono::hours(1))}));
  };
  const Client client = ClientAccess::make(std::make_shared<calls::Connection>(
      threads.host(), ClientOptions{.timeout = std::chrono::milliseconds(1)},
      [&](runtime::Host& host) {
        return std::make_unique<InterceptingBackend>(host, std::vector<Endpoint>(), std::nullopt,
                                                     masters);
      }));

  CHECK(error_of(client.agents()).code == Errc::failed);
  CHECK(value_of(client.pools()).empty());
  CHECK(error_of(client.event_history()).code == Errc::unsupported);
  CHECK(error_of(client.remove_pool("a")).code == Errc::unsupported);

  format = 10;
  CHECK(error_of(client.pools()).code == Errc::failed);
  CHECK(error_of(client.event_history()).code == Errc::failed);
  CHECK(error_of(client.remove_pool("a")).code == Errc::failed);
  CHECK(error_of(client.host_privileges()).code == Errc::unsupported);

  format = 11;
  CHECK(error_of(client.host_privileges()).code == Errc::failed);
}

}  // namespace cluster::test
