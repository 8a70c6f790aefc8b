#include "node/gateway/forwarding/master_origins.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "api/wire/access_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "client/start.hpp"
#include "cluster/text.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration origin_status_timeout = std::chrono::seconds(2);

// The loopback address of another machine would lead to some program of this one.
std::optional<HttpOrigin> origin_in(const wire::MasterStatus& status) {
  const auto http = parse_endpoint(status.http);
  const auto self = std::ranges::find(status.members, status.self, &wire::MasterRow::id);
  if (!http || self == status.members.end()) return std::nullopt;
  if (is_loopback(*http) && !is_loopback(self->endpoint) &&
      local_host_towards(self->endpoint) != self->endpoint.host)
    return std::nullopt;
  return HttpOrigin{.endpoint = *http, .is_https = status.is_https};
}

Op<std::vector<HttpOrigin>> master_origins_call(calls::Call call, bool with_followers) {
  // Only the leader responds to this, and the next request goes to the same master.
  const wire::CheckAccess check{};
  const auto led = co_await call.ask<void>(check);
  if (!led) co_return led.error();
  const wire::GetStatus request;
  auto leader = co_await call.ask<wire::MasterStatus>(request);
  if (!leader) co_return leader.error();
  const std::vector<wire::MasterRow> members = leader->members;
  const auto named = std::ranges::find(members, leader->leader, &wire::MasterRow::id);
  if (named != members.end() && named->id != leader->self) {
    leader =
        co_await call.ask_at<wire::MasterStatus>(named->endpoint, request, origin_status_timeout);
    if (!leader) co_return leader.error();
  }
  const auto first = origin_in(*leader);
  if (!first)
    co_return Error{
        Errc::not_found,
        "the leading master serves no HTTP to this machine; start the masters with --http"};
  std::vector<HttpOrigin> origins(1, *first);
  for (const wire::MasterRow& member : members) {
    if (!with_followers || member.id == leader->self) continue;
    const auto status =
        co_await call.ask_at<wire::MasterStatus>(member.endpoint, request, origin_status_timeout);
    if (const auto origin = status ? origin_in(*status) : std::nullopt) origins.push_back(*origin);
  }
  co_return origins;
}

}  // namespace

Op<std::vector<HttpOrigin>> find_master_origins(const Client& client, bool with_followers) {
  return calls::start(client, master_origins_call, with_followers);
}

std::string local_host_towards(const Endpoint& peer) {
  const auto address = net::numeric_address(peer);
  if (!address) return {};
  // Connecting a datagram socket selects the route, and sends nothing.
  const int socket = ::socket(address->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (socket < 0) return {};
  std::string host;
  if (::connect(socket, address->data(), address->size) == 0)
    host = net::local_endpoint(socket).host;
  ::close(socket);
  return host;
}

}  // namespace cluster::gateway
