#include "base/files/free_port.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "base/files/owned_file.hpp"

namespace cluster::proxy {
namespace {

int try_port(const std::string& address, std::uint16_t port, int type) {
  sockaddr_in old_place{};
  old_place.sin_family = AF_INET;
  old_place.sin_port = htons(port);
  sockaddr_in6 new_place{};
  new_place.sin6_family = AF_INET6;
  new_place.sin6_port = htons(port);
  const bool is_old = ::inet_pton(AF_INET, address.c_str(), &old_place.sin_addr) == 1;
  if (!is_old && ::inet_pton(AF_INET6, address.c_str(), &new_place.sin6_addr) != 1) return EINVAL;
  const agentlib::OwnedFile socket(::socket(is_old ? AF_INET : AF_INET6, type | SOCK_CLOEXEC, 0));
  const int yes = 1;
  if (type == SOCK_STREAM) ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  const auto* place = is_old ? reinterpret_cast<const sockaddr*>(&old_place)
                             : reinterpret_cast<const sockaddr*>(&new_place);
  const bool is_bound =
      ::bind(socket.get(), place, is_old ? sizeof old_place : sizeof new_place) == 0 &&
      (type != SOCK_STREAM || ::listen(socket.get(), 1) == 0);
  return is_bound ? 0 : errno;
}

}  // namespace

int why_not_free(const std::string& address, std::uint16_t port) {
  return try_port(address, port, SOCK_STREAM);
}

int why_udp_not_free(const std::string& address, std::uint16_t port) {
  return try_port(address, port, SOCK_DGRAM);
}

std::string listen_problem(int error, std::uint16_t port) {
  const std::string number = std::to_string(port);
  if (error == EADDRINUSE) return "another program listens at port " + number;
  if (error == EACCES) {
    return "ports below 1024 are for root; `sysctl net.ipv4.ip_unprivileged_port_start=" + number +
           "` changes that";
  }
  return std::strerror(error);
}

}  // namespace cluster::proxy
