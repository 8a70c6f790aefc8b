#include "agentlib/network/proxy/network/network_prober.hpp"

#include <arpa/inet.h>
#include <netinet/ip_icmp.h>
#include <sys/socket.h>

// This header needs `timespec` from those above.
#include <linux/errqueue.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <condition_variable>
#include <cstring>
#include <utility>

#include "agentlib/network/proxy/network/link_plan.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"

namespace cluster::proxy {
namespace {

constexpr std::uint16_t probe_port = 33434;  // It is reserved for traceroute, so no task uses it.
constexpr std::uint32_t probe_header_size = 28;              // IP and UDP.
constexpr std::chrono::milliseconds probe_start_delay{300};  // Peers add their routes meanwhile.
constexpr std::chrono::milliseconds probe_poll_interval{100};
constexpr int probe_polls_max = 15;

sockaddr_in probe_address(std::uint32_t address, std::uint16_t port) {
  return {
      .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(address)}, .sin_zero = {}};
}

// Each packet begins with its size, which the ICMP error quotes. A new socket for each probe keeps
// late answers out of the next round.
agentlib::OwnedFile send_probe(const SubnetAddress& own, NetworkProbe& probe) {
  agentlib::OwnedFile socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const auto set = [&](int option, int value) {
    return ::setsockopt(socket.get(), IPPROTO_IP, option, &value, sizeof value) == 0;
  };
  const sockaddr_in from = probe_address(probe_source(own), 0);
  const sockaddr_in to = probe_address(probe.address, probe_port);
  bool is_sent = socket && set(IP_RECVERR, 1) && set(IP_MTU_DISCOVER, IP_PMTUDISC_PROBE) &&
                 ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&from), sizeof from) == 0 &&
                 ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0;
  for (const std::uint32_t size : probe.sizes) {
    std::vector<char> payload(std::max(size, small_probe_size) - probe_header_size);
    std::memcpy(payload.data(), &size, sizeof size);
    const auto send = [&] {
      return ::send(socket.get(), payload.data(), payload.size(), 0) >= 0 || errno == EMSGSIZE ||
             errno == ENOBUFS;
    };
    // The answer to an earlier packet fails one call.
    if (is_sent && !send()) is_sent = send();
  }
  if (!is_sent) probe.answer = ProbeAnswer::unsent;
  return socket;
}

void read_probe_answers(int socket, const SubnetAddress& own, NetworkProbe& probe) {
  struct IcmpError {
    sock_extended_err error;
    sockaddr_in sender;
  };
  for (std::size_t i = 0; i < 2 * probe.sizes.size(); ++i) {
    std::uint32_t size = probe.sizes.front();  // A router may quote no payload.
    iovec quoted{&size, sizeof size};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(IcmpError))> control{};
    msghdr message{};
    message.msg_iov = &quoted;
    message.msg_iovlen = 1;
    message.msg_control = control.data();
    message.msg_controllen = control.size();
    if (::recvmsg(socket, &message, MSG_ERRQUEUE) < 0) return;
    IcmpError icmp{};
    std::memcpy(&icmp, control.data() + CMSG_LEN(0), sizeof icmp);
    const std::uint32_t sender = ntohl(icmp.sender.sin_addr.s_addr);
    if (icmp.error.ee_origin != SO_EE_ORIGIN_ICMP || icmp.error.ee_type != ICMP_DEST_UNREACH ||
        own.overlaps({.address = sender}) || std::ranges::count(probe.sizes, size) == 0)
      continue;
    probe.answered_size = std::max(probe.answered_size, size);
    if (sender == probe.address || icmp.error.ee_code == ICMP_FRAG_NEEDED) {
      probe.answer = ProbeAnswer::arrived;
    } else {
      probe.answer =
          icmp.error.ee_code == ICMP_HOST_UNREACH ? ProbeAnswer::no_host : ProbeAnswer::rejected;
    }
  }
}

// Returns false if it was interrupted.
bool pause_probing(std::chrono::steady_clock::time_point end, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_until(lock, stop, end, [] { return false; });
  return !stop.stop_requested();
}

void exchange_probes(const SubnetAddress& own, std::vector<NetworkProbe>& probes,
                     const std::stop_token& stop) {
  std::vector<agentlib::OwnedFile> sockets;
  for (NetworkProbe& probe : probes) sockets.push_back(send_probe(own, probe));
  for (int poll = 0; poll < probe_polls_max; ++poll) {
    if (!pause_probing(std::chrono::steady_clock::now() + probe_poll_interval, stop)) return;
    for (std::size_t i = 0; i < probes.size(); ++i)
      read_probe_answers(sockets[i].get(), own, probes[i]);
    if (std::ranges::count(probes, ProbeAnswer::none, &NetworkProbe::answer) == 0) return;
  }
}

}  // namespace

NetworkProber::NetworkProber(Observer observer) : observer_(std::move(observer)) {}

void NetworkProber::set_targets(ProbeTargets targets) {
  const std::lock_guard lock(mutex_);
  targets_ = std::move(targets);
  if (thread_.joinable() || (targets_.peers.empty() && targets_.problem.empty())) return;
  report_.is_pending = true;
  thread_ = agentlib::start_worker([this](const std::stop_token& stop) { run(stop); });
}

ProbeReport NetworkProber::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

void NetworkProber::run(const std::stop_token& stop) {
  ProbePlan plan;
  for (auto next = std::chrono::steady_clock::now() + probe_start_delay;
       pause_probing(next, stop);) {
    std::unique_lock lock(mutex_);
    const SubnetAddress own = subnet_of(targets_.own);
    std::vector<NetworkProbe> probes = plan.begin_round(targets_);
    lock.unlock();
    next = std::chrono::steady_clock::now() + probe_interval;
    exchange_probes(own, probes, stop);
    if (stop.stop_requested()) return;
    plan.end_round(probes);
    const ProbeReport found = plan.report();
    if (observer_ && found.problems != report().problems) observer_(found.problems);
    lock.lock();
    report_ = found;
  }
}

}  // namespace cluster::proxy
