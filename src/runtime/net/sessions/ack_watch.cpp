#include "runtime/net/sessions/ack_watch.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace cluster::net {
namespace {

// The precision of the system's times.
constexpr Duration precision = std::chrono::milliseconds(50);
// A single probe may get lost or be ignored: Linux answers two within half a second only once.
constexpr int silent_probes_min = 2;

}  // namespace

Duration AckWatch::look(Clock::time_point now, const AckFacts& facts) {
  const auto acknowledged_at = now - facts.since_ack;
  if (unanswered_since_ != Clock::time_point::max() &&
      acknowledged_at + precision >= unanswered_since_) {
    rest();
  }
  if (unanswered_since_ == Clock::time_point::max()) {
    if (facts.is_sent && facts.since_sent < facts.since_ack) {
      unanswered_since_ = now - facts.since_sent;
    } else if (!facts.is_sent && facts.probes >= silent_probes_min) {
      unanswered_since_ = now;
    } else {
      return {};
    }
  }
  return std::chrono::floor<Duration>(now - unanswered_since_);
}

std::size_t unacknowledged_bytes(int socket) {
  int bytes = 0;
  return ::ioctl(socket, SIOCOUTQ, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

bool read_ack_facts(int socket, AckFacts& facts) {
  if (unacknowledged_bytes(socket) == 0) return false;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  facts = {.since_sent = std::chrono::milliseconds(info.tcpi_last_data_sent),
           .since_ack = std::chrono::milliseconds(info.tcpi_last_ack_recv),
           .is_sent = info.tcpi_unacked > 0,
           .probes = info.tcpi_probes};
  return true;
}

}  // namespace cluster::net
