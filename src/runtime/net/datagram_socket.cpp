#include "runtime/net/datagram_socket.hpp"

#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace cluster::net {
namespace {

constexpr std::size_t control_size_max = 128;

// Turns what the system said of a received datagram into what it expects with one that is sent.
std::string control_of(msghdr& received) {
  std::string control;
  const auto add = [&control](int level, int type, const auto& info) {
    control.assign(CMSG_SPACE(sizeof info), '\0');
    cmsghdr header{};
    header.cmsg_len = CMSG_LEN(sizeof info);
    header.cmsg_level = level;
    header.cmsg_type = type;
    std::memcpy(control.data(), &header, sizeof header);
    std::memcpy(control.data() + CMSG_LEN(0), &info, sizeof info);
  };
  for (cmsghdr* one = CMSG_FIRSTHDR(&received); one != nullptr; one = CMSG_NXTHDR(&received, one)) {
    if (one->cmsg_level == IPPROTO_IP && one->cmsg_type == IP_PKTINFO) {
      in_pktinfo info{};
      std::memcpy(&info, CMSG_DATA(one), sizeof info);
      info.ipi_spec_dst = info.ipi_addr;
      info.ipi_ifindex = 0;  // The system finds the way.
      add(IPPROTO_IP, IP_PKTINFO, info);
    } else if (one->cmsg_level == IPPROTO_IPV6 && one->cmsg_type == IPV6_PKTINFO) {
      in6_pktinfo info{};
      std::memcpy(&info, CMSG_DATA(one), sizeof info);
      add(IPPROTO_IPV6, IPV6_PKTINFO, info);
    }
  }
  return control;
}

}  // namespace

Result<Descriptor> open_datagram_socket(const Endpoint& endpoint) {
  auto address = numeric_address(endpoint);
  if (!address) {
    return Error{Errc::invalid_argument, "cannot listen on " + to_string(endpoint) +
                                             ": write an address of this machine, such as "
                                             "127.0.0.1"};
  }
  const int family = address->storage.ss_family;
  Descriptor socket(
      [&] { return ::socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_UDP); });
  const int is_on = 1;
  if (socket.get() >= 0) {
    if (family == AF_INET) {
      ::setsockopt(socket.get(), IPPROTO_IP, IP_PKTINFO, &is_on, sizeof is_on);
    } else {
      ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_RECVPKTINFO, &is_on, sizeof is_on);
    }
    if (::bind(socket.get(), address->data(), address->size) == 0) return socket;
  }
  const int number = errno;
  return Error{number == EADDRINUSE ? Errc::address_in_use
               : number == EACCES   ? Errc::permission
                                    : Errc::failed,
               "cannot listen on " + to_string(endpoint) + " (UDP): " + describe_errno(number)};
}

std::ptrdiff_t receive_datagram(int socket, std::vector<char>& buffer, DatagramRoute& route) {
  alignas(cmsghdr) char control[control_size_max];
  iovec part{.iov_base = buffer.data(), .iov_len = buffer.size()};
  msghdr message{};
  message.msg_name = &route.peer.storage;
  message.msg_namelen = sizeof route.peer.storage;
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  const std::ptrdiff_t size = ::recvmsg(socket, &message, 0);
  if (size < 0) return size;
  route.peer.size = message.msg_namelen;
  route.control = control_of(message);
  return size;
}

void send_datagram(int socket, std::string_view data, const DatagramRoute& route) {
  alignas(cmsghdr) char control[control_size_max];
  std::memcpy(control, route.control.data(), std::min(route.control.size(), sizeof control));
  SocketAddress peer = route.peer;
  iovec part{.iov_base = const_cast<char*>(data.data()), .iov_len = data.size()};
  msghdr message{};
  message.msg_name = peer.data();
  message.msg_namelen = peer.size;
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  if (!route.control.empty()) {
    message.msg_control = control;
    message.msg_controllen = route.control.size();
  }
  static_cast<void>(::sendmsg(socket, &message, MSG_NOSIGNAL));
}

}  // namespace cluster::net
