#include "base/files/client_socket.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <string>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// As the kernel prints it in /proc/net/tcp, or as a mapped address in /proc/net/tcp6.
std::string kernel_text_of(const sockaddr_in& end, bool is_mapped) {
  char prefix[32] = "";
  if (is_mapped) std::snprintf(prefix, sizeof prefix, "%016X%08X", 0u, htonl(0xffff));
  char text[16];
  std::snprintf(text, sizeof text, "%08X:%04X", end.sin_addr.s_addr, ntohs(end.sin_port));
  return std::string(" ") + prefix + text;
}

std::optional<ClientSocket> find_socket_between(const sockaddr_in& peer, const sockaddr_in& own) {
  // The kernel may skip a line while other sockets come and go.
  for (const bool is_mapped : {false, true, false, true, false, true}) {
    const std::string table =
        read_file(is_mapped ? "/proc/net/tcp6" : "/proc/net/tcp").value_or("");
    const std::string ends = kernel_text_of(peer, is_mapped) + kernel_text_of(own, is_mapped);
    const std::size_t at = table.find(ends);
    ClientSocket found;
    if (at != table.npos &&
        std::sscanf(table.substr(at + ends.size(), 200).c_str(), "%*s %*s %*s %*s %u %*s %lu",
                    &found.user, &found.inode) == 2 &&
        found.inode != 0)
      return found;
  }
  return std::nullopt;
}

}  // namespace

std::optional<ClientSocket> find_client_socket(int connection) {
  sockaddr_in own{};
  sockaddr_in peer{};
  socklen_t size = sizeof own;
  if (::getsockname(connection, reinterpret_cast<sockaddr*>(&own), &size) != 0 ||
      ::getpeername(connection, reinterpret_cast<sockaddr*>(&peer), &size) != 0)
    return std::nullopt;
  return find_socket_between(peer, own);
}

bool is_own_client(const Endpoint& client, const Endpoint& server) {
  const auto convert = [](const Endpoint& from, sockaddr_in& to) {
    to.sin_port = htons(from.port);
    return ::inet_pton(AF_INET, from.host.c_str(), &to.sin_addr) == 1;
  };
  sockaddr_in own{};
  sockaddr_in peer{};
  if (!convert(client, peer) || !convert(server, own)) return false;
  const auto found = find_socket_between(peer, own);
  return found && found->user == ::geteuid();
}

}  // namespace cluster::agentlib
