#include "agentlib/network/proxy/flow_keeper.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "agentlib/network/proxy/conntrack.hpp"

namespace cluster::proxy {
namespace {

bool has_answered(int socket) {
  pollfd file{.fd = socket, .events = POLLOUT, .revents = 0};
  int error = 0;
  socklen_t size = sizeof error;
  return ::poll(&file, 1, 0) == 1 &&
         ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error != EHOSTUNREACH &&
         error != ENETUNREACH && error != ETIMEDOUT;
}

}  // namespace

void FlowKeeper::remove_stale(const std::function<bool(const Flow&)>& is_stale, int netfilter) {
  if (!needs_sweep_) return;
  sweeps_.run([&] {
    needs_sweep_ = false;
    sweep_flows(
        FlowSelection::all,
        [&](const Flow& flow) { return (flow.is_udp || !flow.is_answered) && is_stale(flow); },
        netfilter);
  });
}

const std::set<Target>& FlowKeeper::find_unresponsive(const RouteTable& routes) {
  rounds_.run([&] {
    OutlierDetector::Round round;
    for (const auto& [backend, socket] : std::exchange(probes_, {})) {
      if (!socket || !has_answered(socket->get())) round.failed_probes.insert(backend);
    }
    sweep_flows(FlowSelection::unanswered, [&](const Flow& flow) {
      if (!flow.is_udp && !flow.is_answered && flow.backend != flow.destination) {
        round.unanswered[flow.id] = flow.backend;
      }
      return false;
    });
    const auto is_instance = [&](const Target& backend) { return routes.has_instance(backend); };
    for (const Target& backend : detector_.on_round(round, is_instance)) {
      const auto address = net::numeric_address({backend.address, backend.port});
      if (address) probes_.emplace(backend, net::start_connect(*address));
    }
  });
  return detector_.unresponsive();
}

}  // namespace cluster::proxy
